/** Turns readings of a collector's cumulative counters into summaries of the windows between them. */
import { withBytes, type ByteCounter } from "./bytes.ts";
import type { Complaint } from "./complaints.ts";
import { followLineQueues, withDelayedLines, type LineQueue } from "./line-queues.ts";
import { FLOW_TIMING, type FlowSummary, type Signal } from "./summary.ts";
import { FLOW_LIMITS } from "./wire.ts";
import { offeredSince } from "./offered.ts";

/** The counters since the collector's start, and its gauges. */
export type Reading = Pick<
  FlowSummary,
  "uptimeMs" | "receivers" | "processors" | "exporters" | "memoryBytes" | "offered"
> & {
  byteCounters?: readonly ByteCounter[];
  failures?: readonly Complaint[];
  lineQueues?: readonly LineQueue[];
};

/** The reading was taken at some moment between these two times of a monotonic clock. */
export type TimedReading = Reading & {
  fromMs: number;
  toMs: number;
  /** False if the collector does not count by service. Components with the names for that are then the user's own. */
  mayCount?: boolean;
};

/** Where the next window begins. */
export type Baseline = TimedReading & { run: string };

export type Measured = { baseline: Baseline; summary: Omit<FlowSummary, "restarts"> | undefined };

const CLOCK_SLACK_MS = 250;
/** The first window of a run begins at its start only if that was recent. Otherwise it would not describe the present. */
export const RECENT_START_MS = FLOW_TIMING.restEveryMs + FLOW_TIMING.fastEveryMs;

/**
 * Returns no summary if the window's counts are uncertain. A window shorter than `minWindowMs` stays open. `newRun` is
 * the run's name if the collector has restarted since the baseline.
 */
export function measure(
  previous: Baseline | undefined,
  taken: TimedReading,
  { newRun, minWindowMs }: { newRun: string; minWindowMs: number },
): Measured {
  const isSame = previous !== undefined && isSameRun(previous, taken);
  const earlier = (isSame && previous.lineQueues) || [];
  const lineQueues = taken.lineQueues && followLineQueues(taken.lineQueues, earlier, taken.uptimeMs);
  const reading = lineQueues === undefined ? taken : { ...taken, lineQueues };
  if (!isSame && reading.uptimeMs > RECENT_START_MS)
    return { baseline: { ...reading, run: newRun }, summary: undefined };
  const from = isSame ? previous : startOf(reading, newRun);
  const { run } = from;
  const windowMs = reading.uptimeMs - from.uptimeMs;
  if (windowMs < Math.max(minWindowMs, FLOW_LIMITS.minWindowMs)) return { baseline: from, summary: undefined };
  const receivers = subtract(reading.receivers, from.receivers, ["accepted", "refused"]);
  const processors = subtract(reading.processors, from.processors, ["incoming", "outgoing"]);
  const counted = subtract(reading.exporters, from.exporters, ["sent", "failed"]);
  if (receivers === undefined || processors === undefined || counted === undefined)
    return { baseline: { ...reading, run: newRun }, summary: undefined };
  const baseline = { ...reading, run };
  if (windowMs > FLOW_LIMITS.maxWindowMs) return { baseline, summary: undefined };
  const { uptimeMs, memoryBytes } = reading;
  const exporters = withBytes(
    withDelayedLines(counted, [from.lineQueues, lineQueues], uptimeMs),
    reading.byteCounters,
    from.byteCounters,
  );
  const offered = reading.offered && {
    offered: offeredSince(reading.offered, from.uptimeMs === 0 ? undefined : (from.offered ?? {})),
  };
  return { baseline, summary: { run, uptimeMs, windowMs, receivers, processors, exporters, memoryBytes, ...offered } };
}

/** Compares start times, not uptimes: a new run can have a longer uptime than the old run had at its last reading. */
export const isSameRun = (a: TimedReading, b: TimedReading): boolean =>
  b.fromMs - b.uptimeMs <= a.toMs - a.uptimeMs + CLOCK_SLACK_MS &&
  a.fromMs - a.uptimeMs <= b.toMs - b.uptimeMs + CLOCK_SLACK_MS;

const startOf = ({ fromMs, toMs, uptimeMs }: TimedReading, run: string): Baseline => ({
  run,
  fromMs: fromMs - uptimeMs,
  toMs: toMs - uptimeMs,
  uptimeMs: 0,
  receivers: [],
  processors: [],
  exporters: [],
  memoryBytes: null,
});

/** A counter that was absent counts from zero. Undefined if a counter has decreased or disappeared. */
function subtract<K extends string, C extends { id: string; signal: Signal } & Record<K, number>>(
  now: readonly C[],
  before: readonly C[],
  counters: readonly K[],
): C[] | undefined {
  const keyOf = ({ id, signal }: C): string => `${signal} ${id}`;
  const earlier = new Map(before.map((it) => [keyOf(it), it]));
  const present = new Set(now.map(keyOf));
  if (before.some((it) => !present.has(keyOf(it)) && counters.some((name) => it[name] > 0))) return undefined;
  const differences = now.map((it): C => {
    const old = earlier.get(keyOf(it));
    return { ...it, ...Object.fromEntries(counters.map((name) => [name, it[name] - (old?.[name] ?? 0)])) };
  });
  return differences.some((it) => counters.some((name) => it[name] < 0)) ? undefined : differences;
}
