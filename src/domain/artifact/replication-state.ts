/**
 * An artifact's replication state. It is never `replicated` while a reachable depot that should have it lacks it on
 * any healthy disk. Unreachable depots do not count.
 */
export const REPLICATION_STATES = [
  "none",
  "lost",
  "unreachable",
  "degraded",
  "partial",
  "healing",
  "replicated",
] as const;
/**
 * `none`: not desired, or only staged so far. `lost`: no copy exists. `unreachable`: only on unreachable depots.
 * `degraded`: on fewer than `minCopies` depots. `partial`: enough copies, but a reachable depot lacks one. `healing`:
 * like `partial`, with transfers running. `replicated`: on every depot.
 */
export type ReplicationHealth = (typeof REPLICATION_STATES)[number];

/** Where one artifact is stored. Removed depots are not counted. */
export type CopyCounts = {
  /** Reachable depots with a copy, including draining ones. */
  have: number;
  /** Reachable depots that lack a copy on a healthy disk, excluding draining ones. */
  lacking: number;
  /** Unreachable depots that last reported a copy. */
  silent: number;
  /** Worker hosts that have the artifact in their staging folder. */
  staged: number;
  /** Outstanding transfers of the artifact in the current replication run. */
  pending: number;
};

export function replicationHealthOf(wanted: boolean, it: CopyCounts, minCopies: number): ReplicationHealth {
  if (!wanted) return "none";
  if (it.have === 0) return it.staged > 0 ? "none" : it.silent > 0 ? "unreachable" : "lost";
  if (it.have < minCopies) return "degraded";
  if (it.lacking > 0) return it.pending > 0 ? "healing" : "partial";
  return "replicated";
}

export type Happened = "degraded" | "partial" | "lost" | "unreachable" | "replicated" | "healed";

/**
 * The history entry for a state change, and whether to notify. Undefined if there is nothing to record. A partial
 * improvement (lost to degraded) is recorded without a notification. The caller reports a recovery if the problem was
 * reported.
 */
export function whatHappened(
  before: ReplicationHealth | undefined,
  after: ReplicationHealth,
): { kind: Happened; tell: boolean } | undefined {
  if (before === after || after === "none" || after === "healing") return undefined;
  const wasWrong = before !== undefined && before !== "none" && before !== "replicated";
  if (after === "replicated") return { kind: wasWrong ? "healed" : "replicated", tell: false };
  const isWorse = before === undefined || RANK[after] < RANK[before];
  return { kind: after, tell: after !== "partial" && isWorse };
}

/** A lower rank is a worse state. */
const RANK: Readonly<Record<ReplicationHealth, number>> = {
  lost: 0,
  unreachable: 1,
  degraded: 2,
  partial: 3,
  healing: 3,
  none: 4,
  replicated: 5,
};
