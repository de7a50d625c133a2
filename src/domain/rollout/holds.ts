/** Holds are the blockers that a rollout stores in its own row. blockers.ts says what each one blocks and what lifts it. */

export const HOLDS = [
  "operator",
  "threshold",
  "approval_timeout",
  "revoked",
  "no_evidence",
  "earlier_stop",
  "data_flow",
  "analysis",
  "promotion",
] as const;
export type Hold = (typeof HOLDS)[number];
/** Holds that a wave's gate sets and lifts. `resume` overrides the gate for that wave. */
export const WAVE_GATES = ["data_flow", "analysis"] as const satisfies Hold[];
export type WaveGate = (typeof WAVE_GATES)[number];
/**
 * Why a rollout has the hold `no_evidence`: updated hosts stay offline, are unhealthy, or leave too often; or a wave
 * has updated no host, or has no hosts left.
 */
export type Lack = "connection" | "health" | "attrition" | "update" | "hosts";
/**
 * Why a rollout has the hold `data_flow`. `loss`: a host was reverted for lost data, and no host has delivered that
 * traffic with the change. `blind`: the change touches an exporter whose counters do not show delivery.
 */
export type FlowCause =
  | "outage"
  | "unconfirmed"
  | "metrics_off"
  | "blind"
  | "no_evidence"
  | "untested"
  | "removal"
  | "unanswered"
  | "loss";
export type HoldEntry = {
  at: string;
  by: string;
  reason: string;
  /**
   * For the `operator` hold: why the server paused the rollout. It is kept when a user pauses too, because `resume`
   * resets that wait.
   */
  cause?: "window" | "offline" | "deleted";
  /** For the `threshold` hold: true if the reason starts with what happened to a host. */
  namesCause?: boolean;
  /** For the `no_evidence` hold: what is missing. Releases up to 0.3.0 did not record it. */
  lacks?: Lack;
  /** For the `data_flow` hold. Releases up to 0.4.0 did not record it. */
  flow?: FlowCause;
  /** For the `operator` hold of a restore: an operator has confirmed that the database was restored. */
  isAnnounced?: boolean;
  /** For the `promotion` hold, which usually ends without an operator: what it waits for, and until when. */
  waitsFor?: "person" | "host" | "server" | "time";
  untilMs?: number;
};
export type Holds = Partial<Record<Hold, HoldEntry>>;

export const heldBy = (holds: Holds): Hold[] => HOLDS.filter((hold) => holds[hold] !== undefined);
/** A workflow and its watcher compare this text to notice a change. */
export const holdsText = (holds: Holds): string => heldBy(holds).join(",");
export const isHeld = (holds: Holds): boolean => heldBy(holds).length > 0;
export const withoutHold = (holds: Holds, lifted: Hold): Holds =>
  Object.fromEntries(Object.entries(holds).filter(([hold]) => hold !== lifted));
/**
 * The hold whose failures have also caused `no_evidence`, if there is one. The two are then shown as one. Both stay set,
 * and each is lifted by its own rule. `regressed`: the number of hosts that became unhealthy after their update.
 */
export function causeOfNoEvidence({ no_evidence, threshold, data_flow }: Holds, regressed = 0): Hold | undefined {
  const lacks = no_evidence?.lacks;
  if (threshold !== undefined && (lacks === "update" || (lacks === "health" && regressed > 0))) return "threshold";
  return lacks === "update" && (data_flow?.flow === "unanswered" || data_flow?.flow === "loss")
    ? "data_flow"
    : undefined;
}
/** The holds with a cause of their own. */
export const distinctHolds = (holds: Holds, regressed?: number): Holds =>
  causeOfNoEvidence(holds, regressed) === undefined ? holds : withoutHold(holds, "no_evidence");
/** A success would release the change to catch-up, so a rollout with these holds does not end. */
export const holdsTheEnd = (holds: Holds): boolean => isHeld(withoutHold(holds, "revoked"));
