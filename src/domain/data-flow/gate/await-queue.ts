/** A restart empties a queue in memory, so a host waits for its backend first, with or without the gate. */
import { FLOW_TIMING, type LatestFlow, type Signal } from "../summary.ts";
import { streamKey } from "../streams.ts";
import { decodeReport } from "../wire.ts";
import type { Exemptions, FlowChange } from "./flow-change.ts";
import { allowanceFor, type Allowance, type FlowPolicy } from "./flow-policy.ts";
import { hasBacklog } from "../queue.ts";
import type { Undrained } from "./stranded-queues.ts";
import { LONGEST_WAIT_MS, rareWaitMs } from "./timing.ts";

/** `ageMs`: how long the host has been queueing. After `untilMs`, its report is too old to wait for. */
export type Backlog = { queues: { signal: Signal; id: string }[]; ageMs: number; untilMs: number };

/** `sinceMs`: when the host began to queue. */
export function backlogOf(latest: LatestFlow, sinceMs: number): Backlog | null {
  const ageMs = latest.atMs - sinceMs;
  if ("unavailable" in latest || ageMs + latest.windowMs < FLOW_TIMING.inFlightMs) return null;
  const queues = latest.exporters.filter(hasBacklog).map(({ signal, id }) => ({ signal, id }));
  return queues.length === 0 ? null : { queues, ageMs, untilMs: latest.atMs + FLOW_TIMING.staleAfterMs };
}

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

/** `report` is encoded. `exempt` is null until the host's change is checked, which happens before its offer. */
export type Queueing = {
  report: string;
  atMs: number;
  sinceMs: number;
  exempt: Exemptions | null;
  allowances: Allowance[];
};

/** The queues in memory that keep the host from its restart. */
export function awaitedBacklog(host: Queueing | null): Backlog | null {
  const report = host === null ? undefined : decodeReport(host.report);
  if (host?.exempt == null || report === undefined) return null;
  const backlog = backlogOf({ ...report, atMs: host.atMs }, host.sinceMs);
  if (backlog === null) return null;
  const among = (keys: readonly string[]) =>
    backlog.queues.filter(({ signal, id }) => keys.includes(streamKey("out", signal, id)));
  const persistent = among(host.exempt.persistent);
  if (among(host.exempt.redirected).some((it) => !persistent.includes(it))) return null;
  const queues = backlog.queues.filter(
    (it) => !persistent.includes(it) && allowanceFor(host, "backlog", it.signal, [it.id]) === 0,
  );
  return queues.length === 0 ? null : { ...backlog, queues };
}

/** Most outages are short, so only a long one holds the rollout and asks a user. */
export function overdueOf(backlog: Backlog | null, gate: FlowPolicy | undefined): Undrained[] {
  if (backlog === null || backlog.ageMs < (gate === undefined ? LONGEST_WAIT_MS : rareWaitMs(gate))) return [];
  return backlog.queues.map((it) => ({ ...it, isFed: false, inMemoryUntilMs: backlog.untilMs }));
}

/** When to check the queue again, because reports do not wake a rollout. A past time means that the wait is over. */
export const queueDueMs = ({ untilMs }: Pick<Backlog, "untilMs">, nowMs: number): number =>
  Math.min(untilMs, nowMs + FLOW_TIMING.inFlightMs);
