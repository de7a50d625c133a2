/** The tests that all rules share: when a measure is more than noise, and when its trouble is over. */
import type { Recovery } from "../finding.ts";
import { covers, PERIODS, totalsOf, type Ledger, type Totals, type Window } from "../ledger.ts";
import type { CountTest, Gauge, Measure, Notes, Observed, Test } from "./rule.ts";
import type { Scene } from "./scene.ts";

/** A row of the table at one site. */
export type Probe = Gauge & CountTest & { windowMs: number };

export const probesOf = (rows: readonly Test[], scene: Scene): Probe[] =>
  rows.flatMap((row) =>
    row.over === "wait" ? [] : row.gauges(scene).map((it) => ({ windowMs: scene.policy.windowMs, ...row, ...it })),
  );

/** `open`: it looks bad, but items may be on their way. `empty`: there is too little traffic to tell. */
type Reading = "good" | "bad" | "open" | "empty";
/** `firm` has lasted. `broken` is bad as a whole, but one normal period excuses what may be uneven traffic. */
export type Outcome = Observed & Notes & { is: "good" | "open" | "broken" | "bad" | "firm"; windowMs: number };

/** Sparse traffic is read over longer windows. */
const SCALES = [1, 2, 4, 8, 16, 32];

export const isSum = ({ over }: Pick<Probe, "over">): boolean => over === "sum" || over === "final";

/** How far `value` is on the bad side of `mark`. */
const beyond = ({ result }: Probe, value: number, mark: number): number =>
  result === "grown" ? value - mark : mark - value;

function compare(probe: Probe, { measured, limit, range }: Measure, chance = 0, underway = 0): Reading {
  const gaps = (range ?? [measured]).map((it) => beyond(probe, it, limit));
  if (Math.max(...gaps) <= chance) return "good";
  return Math.min(...gaps) > chance + underway ? "bad" : "open";
}

/** Reads a short period, however few items it has. */
export function readPeriod(probe: Probe, period: Totals): Reading {
  const measure = probe.measure(period);
  const reading = measure === undefined ? "empty" : compare(probe, measure);
  return reading === "good" && measure?.measured === 0 && probe.least !== undefined ? "empty" : reading;
}

/** Reads a whole window or sum, and allows for chance and delay. */
export function read(probe: Probe, total: Totals, measure = probe.measure(total)): Reading {
  if (measure === undefined || !covers(total.ms, probe.afterMs ?? 0)) return "empty";
  const { offered, measured, chance, underway, items = Math.abs(offered - measured) } = measure;
  const reading = compare(probe, measure, chance, underway);
  return (reading === "good" ? measured : items) >= (probe.least ?? 0) ? reading : "empty";
}

function observe(probe: Probe, { total, periods }: Omit<Window, "isFull">, windowMs: number): Outcome | undefined {
  const measure = probe.measure(total);
  const is = measure === undefined ? "empty" : read(probe, total, measure);
  if (measure === undefined || is === "empty") return undefined;
  if (is === "good") return { is, measure, total, periods, latest: total, windowMs };
  const observed = { is, measure, total, periods, latest: joined(periods.slice(1 - PERIODS)), windowMs };
  return { ...observed, ...probe.explain?.(observed) };
}

const joined = (periods: readonly Totals[]): Totals => totalsOf(periods.flatMap((it) => it.samples));

export function runProbe(probe: Probe, ledger: Ledger): Outcome | undefined {
  if (!isSum(probe)) {
    const found = testWindows(probe, ledger);
    if (found?.is === "bad" || found?.is === "firm" || ledger.total.ms >= (probe.proofMs ?? 0)) return found;
    const early = observe({ ...probe, afterMs: 0 }, ledger.window(probe.windowMs), probe.windowMs);
    return early && { ...early, is: "open" };
  }
  const outcome = observe(probe, { total: ledger.total, periods: [ledger.total] }, 0);
  return outcome?.is === "bad" ? { ...outcome, is: "firm" } : outcome;
}

/**
 * Trouble is firm when the window is bad as a whole, none of its three periods is good, and enough items came before
 * the last period. Data that is only on its way through a batch therefore never looks lost.
 */
function testWindows(probe: Probe, ledger: Ledger): Outcome | undefined {
  let first: Outcome | undefined;
  for (const scale of SCALES) {
    const window = ledger.window(probe.windowMs * scale, probe.warmUpMs);
    if (window.periods.length === 0 || (probe.over === "long" && !window.isFull)) break;
    const outcome = observeWindow(probe, window, probe.windowMs * scale);
    if (outcome?.is === "good") return first ?? outcome;
    if (outcome?.is === "bad") {
      const readings = window.periods.map((it) => readPeriod(probe, it));
      if (readings.includes("good"))
        return first ?? (probe.effect === "hold" || probe.over === "long" ? { ...outcome, is: "broken" } : outcome);
      const hasLasted =
        window.isFull && isMostly("bad", readings) && read(probe, joined(window.periods.slice(0, -1))) === "bad";
      if (hasLasted && outcome.caveat !== "traffic" && (outcome.mayBeBuffered !== true || scale > 1))
        return { ...outcome, is: "firm" };
      first ??= outcome;
    }
    if (!window.isFull) break;
  }
  return first;
}

/** The end of the first period that shows the outcome. */
export const startOf = (probe: Probe, { is, periods, total }: Outcome): number =>
  (periods.find((it) => is === "good" || readPeriod(probe, it) === "bad") ?? total).endMs;

const isMostly = (reading: Reading, all: readonly Reading[]): boolean =>
  all.filter((it) => it === reading).length >= PERIODS - 1;

/** At the idle report interval, one report is longer than the window, and the two before it would hide new trouble. */
function observeWindow(probe: Probe, window: Window, windowMs: number): Outcome | undefined {
  const [outcome, last = window.total] = [observe(probe, window, windowMs), window.periods.at(-1)];
  if (outcome?.is === "bad" || !covers(last.ms, probe.windowMs) || read(probe, last) !== "bad") return outcome;
  return observe(probe, { ...window, total: last }, windowMs);
}

/** At least half of the gap must close, so that noise around the limit ends no loss. */
export function recoveryFrom(
  probe: Probe,
  { is, measure, total, periods, windowMs }: Outcome,
  earlier?: Recovery,
): Recovery {
  const { measured, limit, expected, intended = expected } = measure;
  const gap = beyond(probe, measured, intended) / beyond(probe, limit, intended);
  return {
    afterMs: total.endMs,
    windowMs: Math.max(is === "firm" ? windowMs : probe.windowMs, earlier?.windowMs ?? 0),
    periods: Math.max(periods.filter((it) => readPeriod(probe, it) === "bad").length, earlier?.periods ?? 1),
    tolerance: gap > 1 ? Math.min(earlier?.tolerance ?? 1, gap / 2) : 0.5,
  };
}

export function hasRecovered(probe: Probe, ledger: Ledger, needs: Recovery): boolean {
  const isBack = (total: Totals): boolean => {
    const measure = probe.measure(total);
    if (measure === undefined || measure.measured === 0 || read(probe, total, measure) !== "good") return false;
    const { measured, limit, expected, intended = expected } = measure;
    return beyond(probe, measured, intended) <= needs.tolerance * beyond(probe, limit, intended);
  };
  if (isSum(probe)) return probe.over === "sum" && isBack(ledger.total);
  const later = ledger.after(needs.afterMs);
  return SCALES.some((scale) => {
    const { total, periods } = later.window(Math.max(probe.windowMs, needs.windowMs) * scale, probe.warmUpMs);
    return (
      covers(total.ms, Math.max(probe.windowMs, needs.windowMs)) &&
      isBack(total) &&
      periods.every((it) => read(probe, it) !== "bad") &&
      periods.filter((it) => readPeriod(probe, it) === "good").length >= needs.periods
    );
  });
}
