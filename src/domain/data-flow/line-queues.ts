/**
 * Whether a log receiver may hold lines that a queue on disk has refused. It offers them again only after a pause, so
 * it can still hold them when the queue has long had room.
 */
import type { ExporterFlow } from "./summary.ts";

/** The queue of logs of an exporter that a log receiver feeds. `refused` counts since the collector's start. */
export type LineQueue = {
  id: string;
  isFull: boolean;
  refused: number;
  /** The receiver's longest pause before a retry. */
  retryMs: number;
  /** The collector's uptime until which lines may wait. */
  untilMs?: number | undefined;
};

/** `before`: the queues at the previous reading of the same run. A refusal counts from the reading that shows it. */
export const followLineQueues = (
  now: readonly LineQueue[],
  before: readonly LineQueue[],
  uptimeMs: number,
): LineQueue[] =>
  now.map((it) => {
    const { refused = 0, untilMs } = before.find(({ id }) => id === it.id) ?? {};
    return { ...it, untilMs: it.isFull || it.refused > refused ? uptimeMs + it.retryMs : untilMs };
  });

export const withDelayedLines = (
  exporters: readonly ExporterFlow[],
  queues: readonly LineQueue[],
  uptimeMs: number,
): ExporterFlow[] =>
  exporters.map((it) =>
    it.signal === "logs" && queues.some(({ id, untilMs = 0 }) => id === it.id && uptimeMs <= untilMs)
      ? { ...it, delaysLines: true }
      : it,
  );
