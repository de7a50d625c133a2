/** A restart empties a queue in memory, and a change may abandon one on disk. So a host waits for its backend first. */
import { FLOW_TIMING, SIGNALS, type ExporterFlow, type LatestFlow, type Signal } from "../summary.ts";
import { streamKey } from "../streams.ts";
import { decodeReport } from "../wire.ts";
import type { FlowChange } from "./flow-change.ts";
import { mayStrand, type FlowPolicy } from "./flow-policy.ts";
import { hasQueuedData, isEmpty, queueState } from "../queue.ts";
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
    persistent: streams.flatMap(([key, all]) => (all.every((it) => it.before?.isPersistent === true) ? key : [])),
  };
}

/** A queue on disk that a change abandons. */
export type Stranded = { signal: Signal; id: string };

/** Without the gate, no user could confirm the removal of an exporter whose backend is gone. */
export function strandedBy(changes: readonly FlowChange[], isGated: boolean): Stranded[] {
  const all = changes
    .flatMap((it) => it.abandoned ?? [])
    .filter((it) => it.what === "queue on disk" && (isGated || it.hasHeir));
  return SIGNALS.flatMap((signal) =>
    Array.from(new Set(all.flatMap((it) => (it.signal === signal ? it.id : []))), (id) => ({ signal, id })),
  );
}

/** A host's encoded last report, whether its last figures had queued data, and how long before the report it stalled. */
export type QueueReport = { report: string; wasQueued: boolean; stalledAgoMs: number | null };

/** For this long after an outage, a short queue may be requests that wait for their retry, which a stop does not send. */
const RETRYING_MS = 600_000;

/** The keys of the streams that must drain first, however old the report is. */
export function undrainedOf(host: QueueReport, queues: readonly Stranded[], gate?: FlowPolicy | null): string[] {
  const report = decodeReport(host.report);
  const isRecovering = (host.stalledAgoMs ?? Infinity) < RETRYING_MS;
  const waits = (it: ExporterFlow): boolean =>
    isRecovering || it.error !== undefined ? !isEmpty(it) : hasQueuedData(it);
  return queues.flatMap(({ signal, id }) => {
    const hasData =
      report === undefined || "unavailable" in report
        ? host.wasQueued
        : report.exporters.some((it) => it.signal === signal && it.id === id && waits(it));
    return hasData && (gate == null || !mayStrand(gate, signal, id)) ? streamKey("out", signal, id) : [];
  });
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
