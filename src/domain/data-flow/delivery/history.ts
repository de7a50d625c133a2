/** A fleet's throughput history and its chart. Older data is merged into longer periods. */
import { SIGNALS, type Signal } from "../summary.ts";
import { isIncomplete, missingShare, type Lifetime } from "./coverage.ts";
import { keyOf, MINUTE_MS, startOf, type MinuteSums } from "./minute-sums.ts";
import { otherSeries, receivedSeries, signalOfSeries, type Stream } from "./watch-streams.ts";

export const HOUR_MS = 60 * MINUTE_MS;

/** A period of `minutes` is kept for `hours`. It is then merged into the next length, or deleted. */
export const RESOLUTIONS = [
  { minutes: 1, hours: 3 },
  { minutes: 10, hours: 48 },
  { minutes: 60, hours: 720 },
] as const;
export const HISTORY_HOURS = RESOLUTIONS[2].hours;

/**
 * `seconds` is the part of the period that is covered by reports, of which an average host lacks `missingSeconds`. The
 * arrays are parallel, and leave out series without data.
 */
export type Period = { atMs: number; minutes: number; seconds: number; missingSeconds?: number } & Record<
  "series" | "items" | "failed",
  number[]
>;

export function periodOf(minute: MinuteSums, streams: readonly Stream[], lifetimes: readonly Lifetime[] = []): Period {
  const { minuteMs, fromMs, toMs, streams: sums } = minute;
  const numbers = new Map(streams.map((it) => [keyOf(it), it.series]));
  const period = { atMs: minuteMs, minutes: 1, seconds: (toMs - fromMs) / 1_000, series: [], items: [], failed: [] };
  for (const it of sums) addTo(period, numbers.get(keyOf(it)) ?? otherSeries(it.signal), it.items, it.failed);
  return { ...period, missingSeconds: period.seconds * missingShare(minute, lifetimes) };
}

function addTo(period: Period, series: number, items: number, failed: number): void {
  const found = period.series.indexOf(series);
  const index = found === -1 ? period.series.push(series) - 1 : found;
  period.items[index] = (period.items[index] ?? 0) + items;
  period.failed[index] = (period.failed[index] ?? 0) + failed;
}

/** `periods` must be sorted oldest first. */
export function mergePeriods(periods: readonly Period[], minutes: number): Period[] {
  const groups = Map.groupBy(periods, ({ atMs }) => startOf(atMs, minutes * MINUTE_MS));
  return Array.from(groups, ([atMs, group]) => {
    const merged = { atMs, minutes, seconds: 0, missingSeconds: 0, series: [], items: [], failed: [] };
    for (const { seconds, missingSeconds = 0, series, items, failed } of group) {
      merged.seconds += seconds;
      merged.missingSeconds += missingSeconds;
      for (const [i, number] of series.entries()) addTo(merged, number, items[i] ?? 0, failed[i] ?? 0);
    }
    return merged;
  });
}

/** The start of the oldest period of a range. */
export const rangeStart = (hours: number, minutes: number, nowMs: number): number =>
  startOf(nowMs - hours * HOUR_MS, minutes * MINUTE_MS);

export const stepMinutes = (hours: number): number =>
  (RESOLUTIONS.find((it) => hours <= it.hours) ?? RESOLUTIONS[2]).minutes;

/** Items per second. An entry is null if no host reported in that period. */
type Rates = (number | null)[];
export type SignalChart = {
  signal: Signal;
  received: Rates;
  /** `id` is null for the sum of the exporters that have no series of their own. */
  exporters: { id: string | null; sent: Rates; failed: Rates }[];
};

/** The chart begins with the first period. It ends with a gap if the reports have stopped before `untilMs`. */
export function chartOf(
  stored: readonly Period[],
  streams: readonly Pick<Stream, "series" | "exporter">[],
  { minutes, untilMs }: { minutes: number; untilMs: number },
): { timesMs: number[]; incomplete: boolean[]; signals: SignalChart[] } {
  const periods = new Map(mergePeriods(stored, minutes).map((it) => [it.atMs, it]));
  const [stepMs, starts] = [minutes * MINUTE_MS, [...periods.keys()]];
  const timesMs: number[] = [];
  for (let atMs = Math.min(...starts); atMs <= Math.max(...starts, untilMs - stepMs); atMs += stepMs)
    timesMs.push(atMs);
  const ratesOf = (numbers: readonly number[], counts: "items" | "failed"): Rates =>
    timesMs.map((atMs) => {
      const period = periods.get(atMs);
      if (period === undefined) return null;
      let sum = 0;
      for (const series of numbers) sum += period[counts][period.series.indexOf(series)] ?? 0;
      return Number((sum / period.seconds).toPrecision(4));
    });
  const names = new Map(streams.map(({ series, exporter }) => [series, exporter]));
  const used = [...new Set([...periods.values()].flatMap(({ series }) => series))].toSorted((a, b) => a - b);
  const signals = SIGNALS.flatMap((signal): SignalChart[] => {
    const own = used.filter((series) => signalOfSeries(series) === signal);
    const exporters = Map.groupBy(
      own.filter((series) => series !== receivedSeries(signal)),
      (series) => names.get(series) ?? null,
    );
    const lines = Array.from(exporters, ([id, all]) => ({
      id,
      sent: ratesOf(all, "items"),
      failed: ratesOf(all, "failed"),
    }));
    const received = ratesOf([receivedSeries(signal)], "items");
    return own.length === 0
      ? []
      : [{ signal, received, exporters: lines.toSorted((a, b) => Number(a.id === null) - Number(b.id === null)) }];
  });
  const incomplete = timesMs.map((atMs) => {
    const { missingSeconds = 0, seconds = 0 } = periods.get(atMs) ?? {};
    return isIncomplete(missingSeconds, seconds);
  });
  return { timesMs, incomplete, signals };
}

/** Accepted items per second, over all signals. Undefined without a period. */
export function receivedRate(periods: readonly Period[]): number | undefined {
  let [items, seconds] = [0, 0];
  for (const period of periods) {
    seconds += period.seconds;
    for (const signal of SIGNALS) items += period.items[period.series.indexOf(receivedSeries(signal))] ?? 0;
  }
  return seconds === 0 ? undefined : items / seconds;
}
