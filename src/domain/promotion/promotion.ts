/** A rollout's promotion as it is stored and shown, and the hold that enforces it. */
import type { Attribution, HoldEntry, Holds, StoredHold } from "../rollout/holds.ts";

type Wait = StoredHold<"promotion">;

export const PROMOTION_STATUSES = [
  "checking",
  "leader_rolling_out",
  "soaking",
  "no_evidence",
  "leader_unhealthy",
  "leader_stopped",
  "version_differs",
  "setting_differs",
  "promoted",
  "overridden",
] as const;
export type PromotionStatus = (typeof PROMOTION_STATUSES)[number];
export type Promotion = {
  leader: string;
  status: PromotionStatus;
  reason: string;
  /** When the soak ends. */
  untilMs: number | null;
  /** IDs of the stops that hold the rollout, or that its override has accepted. */
  stops: string[];
  /** The number of the leader's newest rollout when the soak ended. Null until the soak has ended. */
  passedWith: number | null;
  override: Attribution | null;
  /** When the wait first began. Set only while newer changes keep restarting it. */
  overdueSinceMs?: number;
};

/** What a rollout waits for in each status. Null if it does not wait. */
const WAITS_FOR: Record<PromotionStatus, NonNullable<Wait["waitsFor"]> | null> = {
  checking: "server",
  leader_rolling_out: "host",
  soaking: "time",
  no_evidence: "person",
  leader_unhealthy: "person",
  leader_stopped: "person",
  version_differs: "person",
  setting_differs: "person",
  promoted: null,
  overridden: null,
};

export const unchecked = (leader: string): Promotion => ({
  leader,
  status: "checking",
  reason: `fleet ${leader} has not been checked yet`,
  untilMs: null,
  stops: [],
  passedWith: null,
  override: null,
});

/**
 * The hold for a promotion, or undefined if there is none. The timestamp of `current` is kept if `waitsFor` is
 * unchanged.
 */
export function holdOf({ status, reason, untilMs }: Promotion, at: string, current?: Wait): Wait | undefined {
  const waitsFor = WAITS_FOR[status];
  if (waitsFor === null) return undefined;
  const since = current?.waitsFor === waitsFor ? current.at : at;
  return { at: since, by: "system", reason, waitsFor, ...(untilMs !== null && { untilMs }) };
}

/** The hold of a rollout that starts or is retried, so that it offers nothing before the first check. */
export const firstHold = (leader: string, at: string): HoldEntry => ({
  kind: "promotion",
  at,
  by: "system",
  reason: unchecked(leader).reason,
  waitsFor: "server",
});

/** Records an operator's `promote`, which skips the current wait and accepts the stops that are known now. */
export const overridden = ({ overdueSinceMs: _over, ...before }: Promotion, override: Attribution): Promotion => ({
  ...before,
  status: "overridden",
  reason: `${override.by} skipped the wait for fleet ${before.leader}: ${override.reason}`,
  untilMs: null,
  override,
});

/** Returns the promotion hold if it is the rollout's only hold. */
export const promotionWait = (holds: Holds): Wait | undefined =>
  Object.keys(holds).length === 1 ? holds.promotion : undefined;

/** Describes the event that will lift a promotion hold, with its time if known. */
export function nextOfWait({ waitsFor, untilMs }: Wait): { what: string; atMs: number | null } {
  if (untilMs !== undefined) return { what: "the soak ends and the rollout continues", atMs: untilMs };
  const operator = waitsFor === "person" ? ", or an operator promotes or aborts the rollout" : "";
  return { what: `the leading fleet finishes its rollouts and the soak${operator}`, atMs: null };
}

/** A stop outlasts the leader: when `follows` is removed, a change that the leader stopped or undid still needs a user. */
export function holdWithoutLeader(last: Promotion | null, at: string): HoldEntry | undefined {
  if (last?.status !== "leader_stopped" && last?.status !== "setting_differs") return undefined;
  return {
    kind: "earlier_stop",
    at,
    by: "system",
    reason: `it was waiting for its former leader, because ${last.reason}`,
  };
}
