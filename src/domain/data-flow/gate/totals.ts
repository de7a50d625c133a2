/** Adds up a host's samples, and cuts them into periods of similar length. */
import { isLocalExporter } from "../components.ts";
import type { FlowSample, Signal } from "../summary.ts";

/** `fill` is the share of the queue in use at the end of the period; null if the exporter has no queue. */
export type ExporterTotals = {
  sent: number;
  failed: number;
  maybeRejected: number;
  /** 0 if the collector does not report sizes. Only the sum over an exporter's signals is exact. */
  bytes: number;
  fill: number | null;
};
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
    for (const { id, signal, sent, failed, maybeRejected = 0, bytes = 0, queueSize, queueCapacity } of exporters) {
      const sum = signals[signal].exporters.get(id) ?? { sent: 0, failed: 0, maybeRejected: 0, bytes: 0 };
      const fill = queueCapacity > 0 ? Math.min(1, queueSize / queueCapacity) : null;
      signals[signal].exporters.set(id, {
        sent: sum.sent + sent,
        failed: sum.failed + failed,
        maybeRejected: sum.maybeRejected + maybeRejected,
        bytes: sum.bytes + bytes,
        fill,
      });
    }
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

/** The combined totals of the exporters `ids`. */
export function exportedBy({ exporters }: SignalTotals, ids: readonly string[]): ExporterTotals {
  const found = ids.flatMap((id) => exporters.get(id) ?? []);
  const fills = found.flatMap(({ fill }) => fill ?? []);
  return {
    sent: sumOf(found, (it) => it.sent),
    failed: sumOf(found, (it) => it.failed),
    maybeRejected: sumOf(found, (it) => it.maybeRejected),
    bytes: sumOf(found, (it) => it.bytes),
    fill: fills.length === 0 ? null : Math.max(...fills),
  };
}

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

export { isLocalExporter };

export function deliveringExporters(ids: Iterable<string>): string[] {
  const all = [...ids];
  const remote = all.filter((id) => !isLocalExporter(id));
  return remote.length > 0 ? remote : all;
}
