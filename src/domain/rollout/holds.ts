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
  "no_rollback",
  "promotion",
] as const;
export type Hold = (typeof HOLDS)[number];
/** Holds that a wave's gate sets and lifts. `resume` overrides the gate for that wave, and `no_rollback` for all waves. */
export const WAVE_GATES = ["data_flow", "analysis", "no_rollback"] as const satisfies Hold[];
export type WaveGate = (typeof WAVE_GATES)[number];
/**
 * Why a rollout has the hold `no_evidence`: updated hosts stay offline, are unhealthy, or leave too often; or a wave
 * has updated no host, or has no hosts left.
 */
export type Lack = "connection" | "health" | "attrition" | "update" | "hosts";
/**
 * Why a rollout has the hold `data_flow`. `loss`: a host was reverted for lost data, and no host has delivered that
 * traffic with the change. `blind`: the change touches an exporter whose counters do not show delivery.
 * `service`: a host has lost a service.
 * `undrained`: the change abandons a queue on disk that may still have data. `queue_in_use`: one that still has an input.
 * `queue_full`: a restart would drop the log lines that wait for room in a queue on disk.
 * `queued_data`: a restart would discard a queue in memory. `adoption`: a fleet's first configuration removes a
 * component with traffic from a host.
 * `closed_endpoint`: the next fleet does not receive at an exporter's new endpoint yet.
 */
export type FlowCause =
  | "outage"
  | "unconfirmed"
  | "metrics_off"
  | "blind"
  | "no_evidence"
  | "untested"
  | "removal"
  | "undrained"
  | "queue_in_use"
  | "queue_full"
  | "queued_data"
  | "adoption"
  | "closed_endpoint"
  | "unanswered"
  | "service"
  | "loss";
/** These holds stay after the revert of their host. */
export const isForLoss = (cause: FlowCause | undefined): boolean => cause === "loss" || cause === "service";
/** These holds come before a host is changed, so `resume` confirms what the change removes, and overrides no check. */
export const asksToConfirm = (cause: FlowCause | undefined): boolean => cause === "removal" || isPremature(cause);
const PREMATURE: readonly (FlowCause | undefined)[] = [
  "undrained",
  "queue_in_use",
  "queue_full",
  "queued_data",
  "adoption",
  "closed_endpoint",
];
/** These holds are for the present state of some hosts, such as a queue or a closed port, and not for the change. */
export const isPremature = (cause: FlowCause | undefined): boolean => PREMATURE.includes(cause);
/** Who did something, when and why. */
export type Attribution = { at: string; by: string; reason: string };

/** The kinds that share the released name `operator`. */
export const PAUSE_KINDS = ["operator", "offline", "short_window", "restore", "deleted_workflow", "lost_stop"] as const;
export type PauseKind = (typeof PAUSE_KINDS)[number];
export type Pause = Attribution & {
  kind: PauseKind;
  /** The wait that `resume` restarts. A pause takes it over from the pause that it replaces. */
  cause?: "window" | "offline";
  /** For `restore`: an operator has confirmed that the database was restored. */
  isAnnounced?: boolean;
};
type Details = {
  /** True if the reason starts with what happened to a host. */
  threshold: { namesCause?: boolean };
  /** Releases up to 0.3.0 did not record it. */
  no_evidence: { lacks?: Lack };
  /** Releases up to 0.4.0 did not record it. */
  data_flow: { flow?: FlowCause };
  /** Releases up to 0.6.0 did not record it. */
  earlier_stop: { isRolledBack?: true };
  /** This hold usually ends without an operator. */
  promotion: { waitsFor?: "person" | "host" | "server" | "time"; untilMs?: number };
};
type Named = Exclude<Hold, "operator">;
export type StoredHold<K extends Named> = Attribution & (K extends keyof Details ? Details[K] : unknown);
/** A hold to set. */
export type HoldEntry = Pause | { [K in Named]: StoredHold<K> & { kind: K } }[Named];
/**
 * As in rows and histories, where a hold's key is its kind. Pauses share a key, so they store their kind, except those
 * of releases up to 0.5.0. Write with `holdsOf`, and read a pause with `pauseOf`.
 */
export type Holds = { [K in Named]?: StoredHold<K> } & { operator?: Omit<Pause, "kind"> & Partial<Pause> };

export const isPauseKind = (kind: string): kind is PauseKind => (PAUSE_KINDS as readonly string[]).includes(kind);
export const isPause = (entry: HoldEntry): entry is Pause => isPauseKind(entry.kind);

export function holdsOf(entry: HoldEntry): Holds {
  if (isPause(entry)) return { operator: entry };
  const { kind, ...stored } = entry;
  return { [kind]: stored };
}

/** Releases up to 0.5.0 recognize the pause of a restore by this principal. */
export const RESTORE_PRINCIPAL = "after-restore";

/** Infers the kind only if an older release has stored the pause. */
export function pauseOf({ operator: it }: Holds): Pause | undefined {
  if (it === undefined) return undefined;
  if (it.kind !== undefined) return { ...it, kind: it.kind };
  if (it.by !== "system") return { ...it, kind: it.by === RESTORE_PRINCIPAL ? "restore" : "operator" };
  if (it.cause === "window") return { ...it, kind: "short_window" };
  if (it.reason.includes("was deleted in Temporal")) return { ...it, kind: "deleted_workflow" };
  return { ...it, kind: "offline", cause: "offline" };
}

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
  return lacks === "update" && (data_flow?.flow === "unanswered" || isForLoss(data_flow?.flow))
    ? "data_flow"
    : undefined;
}
/** The holds with a cause of their own. */
export const distinctHolds = (holds: Holds, regressed?: number): Holds =>
  causeOfNoEvidence(holds, regressed) === undefined ? holds : withoutHold(holds, "no_evidence");
/** A success would release the change to catch-up, so a rollout with these holds does not end. */
export const holdsTheEnd = (holds: Holds): boolean => isHeld(withoutHold(holds, "revoked"));
