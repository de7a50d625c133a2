/** Adds up a host's reports: over any recent window, and since a change. */
import { isLocalExporter, readsLines } from "./components.ts";
import { addOffered, type Offered } from "./offered.ts";
import { fillOf, type Queue } from "./queue.ts";
import { addServices } from "./services/counts.ts";
import { collectorStartMs, FLOW_TIMING, type FlowSample, type Signal } from "./summary.ts";
import { FLOW_LIMITS } from "./wire.ts";

/** `bytes` is 0 if the collector does not report sizes. Only its sum over an exporter's signals is exact. */
export type ExporterTotals = Queue & { maybeRejected: number; bytes: number; error?: string | undefined };
export type SignalTotals = {
  accepted: number;
  refused: number;
  /** Items that processors took in and did not pass on. */
  filtered: number;
  /** Items accepted by each receiver. */
  receivers: Map<string, number>;
  processors: Map<string, { incoming: number; outgoing: number }>;
  exporters: Map<string, ExporterTotals>;
};
export type Totals = {
  /** The time that the samples cover. A lost report is not part of it. */
  ms: number;
  endMs: number;
  samples: readonly FlowSample[];
  signals: Record<Signal, SignalTotals>;
  memoryBytes: number | null;
};

const noTotals = (): SignalTotals => ({
  accepted: 0,
  refused: 0,
  filtered: 0,
  receivers: new Map(),
  processors: new Map(),
  exporters: new Map(),
});

const NO_EXPORTS: ExporterTotals = { sent: 0, failed: 0, maybeRejected: 0, bytes: 0, queueSize: 0, queueCapacity: 0 };

/** The queue is that of `it`. */
const addExporter = (sum: ExporterTotals, it: Queue & Partial<ExporterTotals>): ExporterTotals => ({
  sent: sum.sent + it.sent,
  failed: sum.failed + it.failed,
  maybeRejected: sum.maybeRejected + (it.maybeRejected ?? 0),
  bytes: sum.bytes + (it.bytes ?? 0),
  queueSize: it.queueSize,
  queueCapacity: it.queueCapacity,
  isBatching: it.isBatching,
  error: it.error ?? sum.error,
});

/** `samples`: oldest first. */
export function totalsOf(samples: readonly FlowSample[]): Totals {
  const signals = { traces: noTotals(), metrics: noTotals(), logs: noTotals() };
  for (const { receivers, processors, exporters } of samples) {
    for (const { id, signal, accepted, refused } of receivers) {
      signals[signal].receivers.set(id, (signals[signal].receivers.get(id) ?? 0) + accepted);
      signals[signal].accepted += accepted;
      signals[signal].refused += refused;
    }
    for (const { id, signal, incoming, outgoing } of processors) {
      const sum = signals[signal].processors.get(id) ?? { incoming: 0, outgoing: 0 };
      signals[signal].processors.set(id, { incoming: sum.incoming + incoming, outgoing: sum.outgoing + outgoing });
      signals[signal].filtered += incoming - outgoing;
    }
    for (const it of exporters)
      signals[it.signal].exporters.set(it.id, addExporter(signals[it.signal].exporters.get(it.id) ?? NO_EXPORTS, it));
  }
  const last = samples.at(-1);
  return {
    ms: sumOf(samples, (it) => it.windowMs),
    endMs: last?.atMs ?? 0,
    samples,
    signals,
    memoryBytes: last?.memoryBytes ?? null,
  };
}

export const sumOf = <T>(items: readonly T[], value: (item: T) => number): number =>
  items.reduce((sum, item) => sum + value(item), 0);

export const ratio = (part: number, whole: number): number => (whole > 0 ? part / whole : 0);

/** The items accepted by the receivers `ids`, or by all receivers if `ids` is null. */
export const acceptedBy = ({ accepted, receivers }: SignalTotals, ids: readonly string[] | null): number =>
  ids === null ? accepted : sumOf(ids, (id) => receivers.get(id) ?? 0);

/** The combined totals of the exporters `ids`, with the fullest of their queues. */
export function exportedBy({ exporters }: SignalTotals, ids: readonly string[]): ExporterTotals {
  if (ids.length === 1) return exporters.get(ids[0] ?? "") ?? NO_EXPORTS;
  const found = ids.flatMap((id) => exporters.get(id) ?? []);
  return found.toSorted((a, b) => (fillOf(a) ?? -1) - (fillOf(b) ?? -1)).reduce(addExporter, NO_EXPORTS);
}

/** The records of all file receivers. A refused record was read too. */
export const fileRecords = ({ receivers }: Pick<FlowSample, "receivers">): number =>
  sumOf(receivers, (it) => (readsLines(it.id) ? it.accepted + it.refused : 0));

/** Leaves out the last `agoMs`. */
export const until = (totals: Totals, agoMs: number): Totals =>
  agoMs === 0 ? totals : totalsOf(totals.samples.filter(({ atMs }) => atMs < totals.endMs - agoMs));

export const warmedUp = (samples: readonly FlowSample[], forMs: number): readonly FlowSample[] =>
  forMs === 0 ? samples : samples.filter(({ uptimeMs, windowMs }) => uptimeMs - windowMs >= forMs);

/** 90% is enough, because reports come a little early or late. */
export const covers = (coveredMs: number, wantedMs: number): boolean => coveredMs >= wantedMs * 0.9;

/** The newest `most` periods of at least `periodMs`, oldest first. The oldest is shorter if the samples run out. */
export function periodsOf(samples: readonly FlowSample[], periodMs: number, most = Infinity): FlowSample[][] {
  const periods: FlowSample[][] = [];
  let coveredMs = Infinity;
  for (const sample of samples.toReversed()) {
    if (covers(coveredMs, periodMs)) {
      if (periods.length === most) break;
      periods.push([]);
      coveredMs = 0;
    }
    periods.at(-1)?.push(sample);
    coveredMs += sample.windowMs;
  }
  return periods.map((period) => period.toReversed()).toReversed();
}

export function deliveringExporters(ids: Iterable<string>): string[] {
  const all = [...ids];
  const remote = all.filter((id) => !isLocalExporter(id));
  return remote.length > 0 ? remote : all;
}

/** Adds the samples that `sum` does not have yet. Gauges, such as a queue's size, are those of the latest sample. */
export function addSamples(sum: FlowSample | undefined, samples: readonly FlowSample[]): FlowSample | undefined {
  const all = [...(sum === undefined ? [] : [sum]), ...samples.filter(({ atMs }) => atMs > (sum?.atMs ?? -Infinity))];
  const last = all.at(-1);
  if (last === undefined) return undefined;
  const [receivers, processors] = [all.flatMap((it) => it.receivers), all.flatMap((it) => it.processors)];
  const exporters = all.flatMap((it) => it.exporters).map(({ error: _e, bytes: _b, maybeRejected: _m, ...it }) => it);
  return {
    ...last,
    complaints: undefined,
    services: addServices(all.map((it) => it.services)),
    ...(all.some((it) => it.offered !== undefined) && {
      offered: addOffered(all.map((it) => (it === sum ? (it.offered ?? {}) : offeredIn(it)))),
    }),
    windowMs: sumOf(all, (it) => it.windowMs),
    // IDs come from the host, which could send new ones with each report.
    receivers: addUp(receivers, ["accepted", "refused", "elsewhere"]).slice(0, FLOW_LIMITS.components),
    processors: addUp(processors, ["incoming", "outgoing"]).slice(0, FLOW_LIMITS.components),
    exporters: addUp(exporters, ["sent", "failed"]).slice(0, FLOW_LIMITS.components),
  };
}

/** A record shows that an unsure line was read. If a window has no count, any of its records may have had a line. */
function offeredIn(sample: FlowSample): Offered {
  const [{ offered = {} }, records] = [sample, fileRecords(sample)];
  const { files } = offered;
  if (files === undefined)
    return records === 0 ? offered : { ...offered, files: { lines: 0, unsure: records, forMs: 0, moved: [] } };
  const read = Math.min(files.unsure, Math.max(0, records - files.lines));
  return { ...offered, files: { ...files, lines: files.lines + read, unsure: files.unsure - read } };
}

/** One row for each signal and ID. Fields other than `summed` come from the last row. */
export function addUp<K extends string, R extends { id?: string; signal: Signal } & Partial<Record<K, number>>>(
  rows: readonly R[],
  summed: readonly K[],
): R[] {
  const sums = new Map<string, R>();
  for (const row of rows) {
    const [key, sum]: [string, Partial<Record<K, number>>] = [`${row.signal} ${row.id}`, { ...row }];
    for (const name of summed) {
      const earlier = sums.get(key)?.[name];
      if (earlier !== undefined) sum[name] = (sum[name] ?? 0) + earlier;
    }
    sums.set(key, sum as R);
  }
  return [...sums.values()];
}

/**
 * A report has the time of its arrival. In `samples`, a repeated one counts once, and a late one has its own time and
 * place again. `arrived` has the same reports as they came.
 */
export function inOrder(
  reports: readonly FlowSample[],
  counts: (it: FlowSample) => boolean = () => true,
): Record<"samples" | "arrived", FlowSample[]> {
  const [starts, seen] = [new Map<string, number>(), new Set<string>()];
  for (const it of reports) starts.set(it.run, Math.min(starts.get(it.run) ?? Infinity, collectorStartMs(it)));
  const dated = (it: FlowSample): FlowSample => {
    const lateMs = collectorStartMs(it) - (starts.get(it.run) ?? 0);
    // A larger gap comes from a suspended machine, whose uptime stood still.
    return lateMs > FLOW_TIMING.fastEveryMs && lateMs < FLOW_TIMING.staleAfterMs
      ? { ...it, atMs: it.atMs - lateMs }
      : it;
  };
  const arrived = reports.filter((it) => seen.size < seen.add(`${it.run} ${it.uptimeMs}`).size && counts(dated(it)));
  return { arrived, samples: arrived.map(dated).toSorted((a, b) => a.atMs - b.atMs) };
}

export const PERIODS = 3;
export type Window = { total: Totals; periods: readonly Totals[]; isFull: boolean };

/** A host's latest reports, oldest first, and the sum of all since its change. */
export class Ledger {
  readonly samples: readonly FlowSample[];
  readonly recent: Totals;
  readonly total: Totals;
  /** It has the form of one long sample, and is stored with the check. */
  readonly sum: FlowSample | undefined;
  /** How much of the total's time the previous check has seen. */
  readonly checkedMs: number;
  /** Most tests read the same windows, so each is added up once. */
  private readonly windows = new Map<string, Window>();

  constructor(samples: readonly FlowSample[], sum?: FlowSample, checkedMs = 0) {
    [this.samples, this.sum, this.checkedMs] = [samples, sum, checkedMs];
    this.recent = totalsOf(samples);
    this.total = sum === undefined ? this.recent : totalsOf([sum]);
  }

  get offered(): Offered {
    return (this.sum ?? addSamples(undefined, this.samples))?.offered ?? {};
  }

  get listsComponents(): boolean {
    return this.samples.some((it) => it.receivers.length + it.exporters.length > 0);
  }

  isCurrent(nowMs: number): boolean {
    return this.samples.length > 0 && nowMs - this.recent.endMs <= FLOW_TIMING.staleAfterMs;
  }

  after(ms: number): Ledger {
    return new Ledger(this.samples.filter(({ atMs }) => atMs > ms));
  }

  window(windowMs: number, warmUpMs = 0): Window {
    const known = this.windows.get(`${windowMs} ${warmUpMs}`);
    if (known !== undefined) return known;
    const groups = periodsOf(warmedUp(this.samples, warmUpMs), windowMs / PERIODS, PERIODS);
    const [periods, total] = [groups.map(totalsOf), totalsOf(groups.flat())];
    const window = { total, periods, isFull: covers(periods.at(-PERIODS)?.ms ?? 0, windowMs / PERIODS) };
    this.windows.set(`${windowMs} ${warmUpMs}`, window);
    return window;
  }
}
