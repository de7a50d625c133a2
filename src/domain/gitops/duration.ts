/** Durations in Git, configuration files and options: Go syntax (`90s`, `1h30m`, `250ms`), plus days of 24 hours (`7d`). */
const UNITS_MS: Record<string, number> = {
  d: 86_400_000,
  h: 3_600_000,
  m: 60_000,
  s: 1_000,
  ms: 1,
  us: 0.001,
  µs: 0.001,
  ns: 0.000_001,
};
const PART = /(\d+(?:\.\d+)?|\.\d+)(ms|us|µs|ns|d|h|m|s)/gy;
/** Longer than any rollout may be planned for, short enough for every timer and timestamp. */
const MAX_MS = 366 * 24 * 3_600_000;

/** Returns whole milliseconds, or undefined if `text` is malformed, negative or longer than `maxMs`. */
export function parseDuration(text: string, maxMs = MAX_MS): number | undefined {
  if (text === "0") return 0;
  let ms = 0;
  let end = 0;
  for (const part of text.matchAll(PART)) {
    ms += Number(part[1]) * (UNITS_MS[part[2] ?? ""] ?? Number.NaN);
    end = part.index + part[0].length;
  }
  if (end === 0 || end !== text.length || !(ms <= maxMs)) return undefined;
  return Math.round(ms);
}

/** Milliseconds of a duration that validation has accepted. Any other text is a bug in the caller, and throws. */
export function durationMs(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined) throw new TypeError(`not a duration: ${text}`);
  return ms;
}
