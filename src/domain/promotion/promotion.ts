/** A rollout's promotion as it is stored and shown, and the hold that enforces it. */
import type { HoldEntry, Holds } from "../rollout/holds.ts";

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
  /** The leader's newest rollout when the soak ended. Null: it has not ended. */
  passedWith: number | null;
  override: HoldEntry | null;
  /** Set while newer changes keep restarting the wait: when the first of them began to wait. */
  overdueSinceMs?: number;
};

/** Null: the rollout does not wait. */
const WAITS_FOR: Record<PromotionStatus, NonNullable<HoldEntry["waitsFor"]> | null> = {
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

/** `current`: the hold that the rollout has. Its time stays while the rollout waits for the same kind of thing. */
export function holdOf({ status, reason, untilMs }: Promotion, at: string, current?: HoldEntry): HoldEntry | undefined {
  const waitsFor = WAITS_FOR[status];
  if (waitsFor === null) return undefined;
  const since = current?.waitsFor === waitsFor ? current.at : at;
  return { at: since, by: "system", reason, waitsFor, ...(untilMs !== null && { untilMs }) };
}

/** The hold of a rollout that starts or is retried, so that it offers nothing before the first check. */
export const firstHold = (leader: string, at: string): Holds => ({
  promotion: { at, by: "system", reason: unchecked(leader).reason, waitsFor: "server" },
});

/** Accepts what the rollout waits for now, including the stops that the operator has seen. */
export const overridden = ({ overdueSinceMs: _over, ...before }: Promotion, override: HoldEntry): Promotion => ({
  ...before,
  status: "overridden",
  reason: `${override.by} skipped the wait for fleet ${before.leader}: ${override.reason}`,
  untilMs: null,
  override,
});

/** What a rollout waits for if only its promotion holds it. */
export const promotionWait = (holds: Holds): HoldEntry | undefined =>
  Object.keys(holds).length === 1 ? holds.promotion : undefined;

/** What ends the wait that this hold stands for. */
export function nextOfWait({ waitsFor, untilMs }: HoldEntry): { what: string; atMs: number | null } {
  if (untilMs !== undefined) return { what: "the soak ends and the rollout continues", atMs: untilMs };
  const operator = waitsFor === "person" ? ", or an operator promotes or aborts the rollout" : "";
  return { what: `the leading fleet finishes its rollouts and the soak${operator}`, atMs: null };
}
