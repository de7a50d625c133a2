/** A fleet's delivery incident: one notification when data stops, and one when it has flowed again for a while. */
import { blocked, findInReport } from "../rules/reports.ts";
import { keyOf, MINUTE_MS } from "./minute-sums.ts";
import type { Loss } from "./watch-streams.ts";
import type { FlowChange } from "../gate/flow-change.ts";
import type { FlowSummary } from "../summary.ts";

/** A loss that returns within this many minutes continues its incident. */
export const RECOVERY_MINUTES = 10;
/** A loss is attributed to a rollout if the rollout updated a host in this time around the loss's first minute. */
export const ROLLOUT_WINDOW = { beforeMs: 10 * MINUTE_MS, afterMs: MINUTE_MS } as const;

export type TracedLoss = Loss & { rollout: number | null };
export type Incident = {
  sinceMs: number;
  notifiedMs: number;
  /** Every loss of the incident. Ended losses are kept, so that a recurrence sends no new notification. */
  losses: (TracedLoss & { hasEnded: boolean })[];
  clearMinutes: number;
};
export type IncidentStep = { incident: Incident | null; event: "stopped" | "resumed" | null };

const isSame = (a: Loss, b: Loss): boolean =>
  keyOf(a) === keyOf(b) && (a.kind === "collectors_down") === (b.kind === "collectors_down");

export const findKnown = (incident: Incident | null, loss: Loss): TracedLoss | undefined =>
  incident?.losses.find((it) => isSame(it, loss));

/** Limits an incident that never ends while its fleet's exporters keep changing. */
const MAX_LOSSES = 50;

/** Call it once for each minute with reports. */
export function followIncident(before: Incident | null, losses: readonly TracedLoss[], minuteMs: number): IncidentStep {
  const current = losses.map((it) => ({ ...it, hasEnded: false }));
  if (before === null) {
    if (losses.length === 0) return { incident: null, event: null };
    const sinceMs = Math.min(...losses.map((it) => it.sinceMs));
    return { incident: { sinceMs, notifiedMs: minuteMs, losses: current, clearMinutes: 0 }, event: "stopped" };
  }
  const clearMinutes = losses.length === 0 ? before.clearMinutes + 1 : 0;
  if (clearMinutes >= RECOVERY_MINUTES) return { incident: null, event: "resumed" };
  const ended = before.losses
    .filter((old) => !losses.some((it) => isSame(it, old)))
    .map((it) => ({ ...it, hasEnded: true }));
  // An incident that lasts for days must not hide an unrelated loss.
  const isNews = losses.some(
    (it) => findKnown(before, it) === undefined && it.sinceMs > before.notifiedMs + RECOVERY_MINUTES * MINUTE_MS,
  );
  const notifiedMs = isNews ? minuteMs : before.notifiedMs;
  return {
    incident: { ...before, notifiedMs, losses: [...current, ...ended].slice(0, MAX_LOSSES), clearMinutes },
    event: isNews ? "stopped" : null,
  };
}

export const openLosses = ({ losses }: Incident): TracedLoss[] => losses.filter(({ hasEnded }) => !hasEnded);

/** The newest rollout to which one of these losses is attributed. */
export function rolloutOf(losses: readonly TracedLoss[]): number | null {
  const rollouts = losses.flatMap(({ rollout }) => rollout ?? []);
  return rollouts.length === 0 ? null : Math.max(...rollouts);
}

export const startOfLosses = (losses: readonly Loss[]): number => Math.min(...losses.map(({ sinceMs }) => sinceMs));

/** Whether a change can have caused the loss. A new version, or a change that is not fully known, touches everything. */
export function touchesLoss({ inputs, outputs, isComplete }: FlowChange, { kind, signal, exporter }: Loss): boolean {
  if (isComplete !== true || kind === "collectors_down") return true;
  if (exporter === null) return inputs.some((it) => it.signal === signal && it.isChanged);
  return outputs.some(
    (it) => it.signal === signal && it.isTouched === true && [it.before?.id, it.after?.id].includes(exporter),
  );
}

/** What some of the fleet's latest reports say about the cause of a loss. */
export function causeIn(
  { kind, signal, exporter }: Loss,
  reports: readonly FlowSummary[],
): Record<"error" | "processor", string | undefined> {
  const found = reports.flatMap(findInReport);
  const dropping = kind === "not_sending" ? blocked(found, "processor") : [];
  return {
    error: found.find(({ site, details }) => site.id === exporter && details?.error !== undefined)?.details?.error,
    processor: dropping.find(({ site }) => site.signal === signal)?.site.id,
  };
}
