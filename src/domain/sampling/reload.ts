/** When a reload of the collector would lose or repeat more than a moment's data. */
import { fillOf, isEmpty, keepsUp } from "../data-flow/queue.ts";
import { isTap } from "./limits.ts";
import { valueAt } from "../value-at.ts";

export type Queue = Parameters<typeof keepsUp>[0][number] & { id: string; signal: string };

/** `isEmpty`: each queue was empty at some time. `waiting`: the exporters that hold data and have not kept up. */
export type QueueState = { isEmpty: boolean; waiting: string[] };

/** A reload loses what a queue in memory cannot send at once. `retrying`: the exporters that may have failed lately. */
export function queueStateOf(readings: readonly (readonly Queue[])[], retrying: readonly string[] = []): QueueState {
  const streams = [...Map.groupBy(readings.flat(), ({ id, signal }) => `${id} ${signal}`).values()];
  const filled = streams.filter((all) => !all.some(isEmpty));
  // A reload closes the receivers until the queue is empty.
  const waiting = filled.flatMap((all) =>
    keepsUp(all) && !retrying.includes(all[0]?.id ?? "") ? [] : (all[0]?.id ?? []),
  );
  return { isEmpty: filled.length === 0, waiting: [...new Set(waiting)] };
}

/** Longer than an exporter's longest default wait between two tries. */
export const RETRIED_MS = 60_000;
/** An outage could hide in a longer gap between two checks. */
const LONGEST_GAP_MS = 15_000;

/** An unbroken series of checks in which every exporter kept up. */
export type KeptUp = { sinceMs: number; lastMs: number };

export function keptUpAfter(before: KeptUp | undefined, { waiting }: QueueState, nowMs: number): KeptUp | undefined {
  if (waiting.length > 0) return undefined;
  const isUnbroken = before !== undefined && nowMs - before.lastMs <= LONGEST_GAP_MS;
  return { sinceMs: isUnbroken ? before.sinceMs : nowMs, lastMs: nowMs };
}

/**
 * How long a reload must still wait. A queue that moves may have batches that wait for their retry, but that of a busy
 * exporter is never empty.
 */
export const reloadDelayMs = ({ isEmpty }: QueueState, keptUp: KeptUp | undefined): number =>
  isEmpty ? 0 : Math.max(0, RETRIED_MS - (keptUp === undefined ? 0 : keptUp.lastMs - keptUp.sinceMs));

/** No counter shows a retry, and the log shows it only at level `info`. */
export function logsRetries(config: unknown): boolean {
  const [level = "info", paths = ["stderr"]] = ["level", "output_paths"].map((it) =>
    valueAt(config, ["service", "telemetry", "logs", it]),
  );
  return /^(?:info|debug)$/i.test(String(level)) && [paths].flat().some((it) => it === "stderr" || it === "stdout");
}

/** An exporter without a queue retries in its caller. A reload waits for that, with all receivers closed. */
export const retryingInCaller = (
  failedAtMs: ReadonlyMap<string, number>,
  queues: readonly Queue[],
  nowMs: number,
): string[] =>
  [...failedAtMs].flatMap(([id, atMs]) =>
    nowMs - atMs >= RETRIED_MS || isTap(id) || queues.some((it) => it.id === id && fillOf(it) !== null) ? [] : id,
  );
