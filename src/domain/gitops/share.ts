/** A count or a percentage of targets: `3` or `"10%"`. */
export type Share = { count: number } | { percent: number };

const PERCENT = /^(\d{1,3}(?:\.\d{1,3})?)%$/;
const COUNT = /^\d{1,7}$/;

/** Parses a non-negative integer or a percentage from 0 to 100. Undefined for anything else. */
export function parseShare(value: string | number): Share | undefined {
  if (typeof value === "number") return Number.isSafeInteger(value) && value >= 0 ? { count: value } : undefined;
  if (COUNT.test(value)) return { count: Number(value) };
  const percent = Number(PERCENT.exec(value)?.[1] ?? Number.NaN);
  return percent >= 0 && percent <= 100 ? { percent } : undefined;
}

/** Parses a value that validation has accepted. Any other value is a bug in the caller, and throws. */
export function shareOf(value: string | number): Share {
  const share = parseShare(value);
  if (share === undefined) throw new TypeError(`not a count or share: ${value}`);
  return share;
}

/** The share of `total`, rounded up and clamped to between 1 and `total`. 0 if `total` is 0. */
export function takeUp(share: Share, total: number): number {
  if (total <= 0) return 0;
  const wanted = "count" in share ? share.count : Math.ceil(exactPercent(share.percent, total));
  return Math.min(total, Math.max(1, wanted));
}

/** How many failures of `total` a threshold allows: rounded down. */
export function allowDown(share: Share, total: number): number {
  return "count" in share ? share.count : Math.floor(exactPercent(share.percent, total));
}

/** Computes in thousandths of a percent, the finest allowed, so that 7% of 100 is 7 and not 7.000000000000001. */
const exactPercent = (percent: number, total: number): number => (Math.round(percent * 1000) * total) / 100_000;
