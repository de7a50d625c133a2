/** A restart empties a queue in memory, so a host waits for its backend first. */
import { FLOW_TIMING, type LatestFlow } from "../summary.ts";
import { streamKey } from "../streams.ts";
import type { FlowChange } from "./flow-change.ts";
import type { FlowPolicy } from "./flow-policy.ts";
import { queueState } from "../queue.ts";
import { LONGEST_WAIT_MS, rareWaitMs } from "./timing.ts";

/** `streams`: the keys of the exporters' streams that wait. The host waits no longer than `untilMs`. */
export type Backlog = { streams: string[]; untilMs: number };

/** An exporter that has begun to give up data loses its queue anyway. `sinceMs`: when the host began to queue. */
export function backlogOf(latest: LatestFlow, sinceMs: number, waitMs: number): Backlog | null {
  if ("unavailable" in latest || latest.atMs - sinceMs + latest.windowMs < FLOW_TIMING.inFlightMs) return null;
  const streams = latest.exporters.flatMap((it) =>
    ["stalled", "behind"].includes(queueState(it)) ? streamKey("out", it.signal, it.id) : [],
  );
  const untilMs = Math.min(sinceMs + waitMs, latest.atMs + FLOW_TIMING.staleAfterMs);
  return streams.length === 0 ? null : { streams, untilMs };
}

/**
 * The keys of the streams whose queue is no reason to wait. `redirected`: the change edits their destination or
 * credentials, which may be their repair. `persistent`: a restart loses nothing.
 */
export type Exemptions = Record<"redirected" | "persistent", string[]>;

export function exemptionsOf(changes: readonly FlowChange[]): Exemptions {
  const outputs = changes.flatMap((it) => it.outputs).filter(({ before }) => before !== null);
  const streams = [...Map.groupBy(outputs, ({ signal, before }) => streamKey("out", signal, before?.id ?? ""))];
  return {
    redirected: streams.flatMap(([key, all]) => (all.some((it) => it.isChanged) ? key : [])),
    persistent: [
      ...streams.flatMap(([key, all]) => (all.every((it) => it.before?.isPersistent === true) ? key : [])),
      ...new Set(changes.flatMap((it) => it.draining ?? [])),
    ],
  };
}

/** `exempt` is null if the change is not known, as in a catch-up. */
export type Queueing = { latest: LatestFlow; sinceMs: number; exempt: Exemptions | null };

/**
 * Without the gate, a host waits only for a backend that still takes data, because that queue can drain. A change may
 * repair a dead connection in a way that the configuration does not show, and no `maxWait` could shorten that wait.
 */
export function awaitedBacklog({ latest, sinceMs, exempt }: Queueing, gate: FlowPolicy | undefined): Backlog | null {
  if ("unavailable" in latest || (gate === undefined && exempt === null)) return null;
  const { redirected = [], persistent = [] } = exempt ?? {};
  const exporters = latest.exporters.filter(
    (it) =>
      (gate !== undefined || queueState(it) === "behind") && !persistent.includes(streamKey("out", it.signal, it.id)),
  );
  const backlog = backlogOf({ ...latest, exporters }, sinceMs, gate === undefined ? LONGEST_WAIT_MS : rareWaitMs(gate));
  return backlog?.streams.some((it) => redirected.includes(it)) === true ? null : backlog;
}

/** When to check the queue again, because reports do not wake a rollout. A past time means that the wait is over. */
export const queueDueMs = ({ untilMs }: Pick<Backlog, "untilMs">, nowMs: number): number =>
  Math.min(untilMs, nowMs + FLOW_TIMING.inFlightMs);
