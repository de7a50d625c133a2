/** Explains why copies are missing on a depot and what happens next. */

/** The interval at which the watchdog of the `artifact-replication` workflow starts a run while a copy is missing. */
export const EXECUTION_EVERY_MS = 5 * 60_000;

export type MissingCopy = {
  sha256: string;
  /** The names of the artifacts with this digest, such as `otelcol 0.162.0 linux_amd64`. */
  names: readonly string[];
  bytes: number;
  /** How many of the depot's disks have the artifact. Always fewer than its healthy disks. */
  disks: number;
  /** The number of other reachable depots with a copy. */
  elsewhere: number;
  staged: number;
  /** The transfer to this depot in the latest replication run. */
  work: { state: "pending" | "done" | "failed"; tries: number; error: string | null } | null;
};
export type NodeFacts = {
  nodeId: string;
  state: "active" | "draining" | "removed";
  answering: boolean;
  answeredAtMs: number | null;
  unansweredSinceMs: number | null;
  error: string | null;
  /** Free space on the fullest disk. Null if unknown. */
  freeBytes: number | null;
  /** The total count, since `missing` may be truncated. */
  lacks: number;
  missing: readonly MissingCopy[];
  /** The latest replication run. */
  execution: { running: boolean; endedAtMs: number | null } | null;
};
export type NodeExplanation = {
  says: string;
  copies: { sha256: string; names: readonly string[]; why: string; next: string }[];
};

export function explainNode(node: NodeFacts, time: (ms: number) => string): NodeExplanation {
  return {
    says: nodeSentence(node, time),
    copies: node.missing.map((it) => ({
      sha256: it.sha256,
      names: it.names,
      why: whyMissing(it, node),
      next: whatNext(it, node, time),
    })),
  };
}

function nodeSentence({ nodeId, state, lacks, ...node }: NodeFacts, time: (ms: number) => string): string {
  const number = lacks === 0 ? "has every artifact" : `is missing ${lacks} ${lacks === 1 ? "artifact" : "artifacts"}`;
  if (node.answeredAtMs === null && node.error === null) return `${nodeId} has not been contacted yet`;
  if (!node.answering) {
    const since = node.unansweredSinceMs === null ? "" : ` since ${time(node.unansweredSinceMs)}`;
    return `${nodeId} is unreachable${since} (${node.error ?? "unknown reason"}); its copies do not count until it is back`;
  }
  if (state === "draining")
    return `${nodeId} is draining and ${number}; it still serves downloads but receives nothing new`;
  return `${nodeId} is online and ${number}`;
}

function whyMissing({ disks, elsewhere, staged, work, bytes }: MissingCopy, { freeBytes }: NodeFacts): string {
  const where = disks > 0 ? `on only ${disks} of this depot's disks` : "not on this depot";
  if (disks === 0 && elsewhere + staged === 0) return `${where}, and no reachable depot or server has a copy`;
  if (work?.state === "failed")
    return (
      `${where}; the last transfer failed after ${work.tries} ` +
      `${work.tries === 1 ? "try" : "tries"}: ${work.error ?? "unknown reason"}`
    );
  if (freeBytes !== null && freeBytes < bytes) return `${where}; the depot's fullest disk does not have enough space`;
  return where;
}

function whatNext(copy: MissingCopy, node: NodeFacts, time: (ms: number) => string): string {
  if (!node.answering) return "the depot is polled every few seconds and receives the artifact when it is back";
  if (copy.disks > 0) return "the depot copies it from another of its disks automatically, within minutes";
  if (node.state === "draining") return "no action: a draining depot receives nothing new";
  if (copy.elsewhere + copy.staged === 0)
    return "the server downloads it again from the source; if it was uploaded, upload it again";
  if (node.freeBytes !== null && node.freeBytes < copy.bytes)
    return "free up space on the depot's disks, or unpin artifacts that are no longer needed";
  if (copy.work?.state === "pending" && node.execution?.running === true) return "the transfer is in progress";
  const at = node.execution?.endedAtMs;
  if (node.execution?.running === true || at === null || at === undefined) return "the next replication run sends it";
  return `the next replication run sends it, by ${time(at + EXECUTION_EVERY_MS)}`;
}
