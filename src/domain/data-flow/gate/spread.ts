/** The level of a figure before a change, and how much it varied from one period to the next. */
import { perSecond } from "../summary.ts";
import { ratio, sumOf } from "../ledger.ts";

export type Spread = { mean: number; deviation: number };

/** The mean and standard deviation of `part / whole`, with each period weighted by its `whole`. */
export function spreadOf(periods: readonly { part: number; whole: number }[]): Spread {
  const busy = periods.filter(({ whole }) => whole > 0);
  const total = sumOf(busy, (it) => it.whole);
  const mean = ratio(
    sumOf(periods, (it) => it.part),
    total,
  );
  const squares = sumOf(busy, ({ part, whole }) => whole * (part / whole - mean) ** 2);
  return { mean, deviation: Math.sqrt(ratio(squares, total)) };
}

type Period = { count: number; ms: number };

/** Traffic is steady if its standard deviation is at most this fraction of its mean. */
const EVEN = 0.08;
const [FEWEST_PERIODS, MOST_PERIODS] = [3, 5];

/**
 * The rate per second of the latest periods, if it was steady. Earlier periods, such as those before a sender started,
 * do not count. The deviation is at least that of random arrivals, because a few periods may agree by luck.
 */
export function steadyRate(periods: readonly Period[]): Spread | undefined {
  const least = Math.max(2, Math.min(FEWEST_PERIODS, periods.length));
  const lengths = Array.from({ length: Math.min(MOST_PERIODS, periods.length) - least + 1 }, (_, at) => least + at);
  const latest = periods.slice(-MOST_PERIODS);
  // A stall moves items from one period to the next.
  const withoutStall = latest.length < MOST_PERIODS ? [] : latest.slice(1).map((_, at) => joined(latest, at));
  const even = [...lengths.toReversed().map((length) => periods.slice(-length)), ...withoutStall]
    .map((some) => spreadOf(some.map(({ count, ms }) => ({ part: count * 1000, whole: ms }))))
    .find(({ mean, deviation }) => mean > 0 && deviation <= mean * EVEN);
  return even && { ...even, deviation: Math.max(even.deviation, perSecond(Math.sqrt(even.mean * 60), 60_000)) };
}

/** Merges the period at index `at` with the next one. */
function joined(periods: readonly Period[], at: number): Period[] {
  const two = periods.slice(at, at + 2);
  return periods.toSpliced(at, 2, { count: sumOf(two, (it) => it.count), ms: sumOf(two, (it) => it.ms) });
}
