/** Computes the bytes passed to each exporter. A collector measures them per exporter, not per signal. */
import type { ExporterFlow } from "./summary.ts";

/** The sum of one exporter's histogram since the collector's start. */
export type ByteCounter = { id: string; metric: string; total: number };

/** Adds the bytes between two readings to the rows of that window. An exporter without a usable counter gets none. */
export function withBytes(
  exporters: readonly ExporterFlow[],
  now: readonly ByteCounter[] = [],
  before: readonly ByteCounter[] = [],
): ExporterFlow[] {
  const shares = new Map<ExporterFlow, number>();
  for (const { id, metric, total } of now) {
    const bytes = total - (before.find((it) => it.id === id && it.metric === metric)?.total ?? 0);
    const rows = exporters.filter((it) => it.id === id);
    if (bytes >= 0) for (const [row, share] of divide(bytes, rows)) shares.set(row, share);
  }
  return exporters.map((it) => {
    const bytes = shares.get(it);
    return bytes === undefined ? it : { ...it, bytes };
  });
}

/**
 * Ways to divide an exporter's bytes among its signals, best first. A stuck exporter counts no items, so its queue
 * sizes are the fallback.
 */
const WEIGHTS: readonly ((row: ExporterFlow) => number)[] = [
  ({ sent, failed }) => sent + failed,
  ({ queueSize }) => queueSize,
  () => 1,
];

/** The shares are whole numbers that add up to `bytes`. */
function divide(bytes: number, rows: readonly ExporterFlow[]): [ExporterFlow, number][] {
  const weightOf = WEIGHTS.find((weight) => rows.some((row) => weight(row) > 0));
  if (weightOf === undefined) return [];
  let [bytesLeft, weightLeft] = [bytes, rows.reduce((sum, row) => sum + weightOf(row), 0)];
  return rows.map((row) => {
    const share = weightOf(row) === 0 ? 0 : Math.round(bytesLeft * (weightOf(row) / weightLeft));
    bytesLeft -= share;
    weightLeft -= weightOf(row);
    return [row, share];
  });
}
