/**
 * Summarizes the artifacts that a rollout needs in one sentence: which one blocks it, how many of the required copies
 * exist, and what happens next.
 */
import { plural } from "../plural.ts";
export type ArtifactAvailability = {
  /** For example, `otelcol-contrib 0.162.0 linux_amd64`. */
  name: string;
  state: "absent" | "fetching" | "verified" | "failed";
  /** The error of the last fetch, or empty. */
  error: string;
  /** Reachable depots with a copy, including draining ones. */
  have: readonly string[];
  /** Reachable depots without a copy, excluding draining ones. */
  lack: readonly string[];
  /** Unreachable depots that last reported a copy. */
  silent: readonly string[];
  /** True if a worker has the artifact in its staging folder. */
  staged: boolean;
};
export type ArtifactsNote = {
  says: string;
  /** What will resolve the problem. */
  next: string;
  /** No reachable depot has the artifact, so it is not offered. */
  lost: boolean;
};

/** Copies required to start a wave: `minCopies`, capped by the eligible reachable depots, and at least one. */
export function wantedCopies({ have, lack }: ArtifactAvailability, minCopies: number): number {
  return Math.max(1, Math.min(minCopies, have.length + lack.length));
}

/** Describes the artifact in the worst state and counts the others. Null if all have enough copies. */
export function describeAvailability(
  artifacts: readonly ArtifactAvailability[],
  minCopies: number,
): ArtifactsNote | null {
  const notes = artifacts
    .map((artifact) => describeArtifact(artifact, minCopies))
    .filter((note) => note !== null)
    .toSorted((a, b) => a.rank - b.rank);
  const [worst] = notes;
  if (worst === undefined) return null;
  const { rank: _rank, ...note } = worst;
  const others = notes.length - 1;
  return others === 0 ? note : { ...note, says: `${note.says}; and ${others} more` };
}

type Ranked = ArtifactsNote & { rank: number };

function describeArtifact(artifact: ArtifactAvailability, minCopies: number): Ranked | null {
  const { name, state, error, have, lack, staged } = artifact;
  const failed = error === "" ? "" : `; last error: ${error}`;
  if (state !== "verified")
    return {
      rank: 1,
      says: `waiting for ${name} to be fetched and verified${failed}`,
      next: `${name} is verified`,
      lost: false,
    };
  if (have.length === 0 && !staged) return describeLost(artifact, failed);
  const want = wantedCopies(artifact, minCopies);
  if (have.length < want)
    return {
      rank: 2,
      says: `${name} is on ${have.length} of ${plural(want, "required depot")}${names(have)}`,
      next: lack.length === 0 ? "a depot becomes reachable" : `replication copies it to ${lack.join(", ")}`,
      lost: false,
    };
  if (have.length >= minCopies) return null;
  return {
    rank: 3,
    says: `degraded: ${name} is on ${have.length} of ${plural(minCopies, "required depot")}${names(have)}${silence(artifact)}`,
    next: "more depots become reachable or are added",
    lost: false,
  };
}

function describeLost({ name, lack, silent }: ArtifactAvailability, failed: string): Ranked {
  const asked =
    lack.length === 0 ? "no depot is reachable" : `${lack.join(", ")} ${lack.length === 1 ? "lacks" : "lack"} it`;
  return {
    rank: 0,
    says: `no reachable depot has ${name}: ${asked}${silent.length === 0 ? "" : `; ${verb(silent, "has", "have")} it but ${silent.length === 1 ? "is" : "are"} unreachable`}${failed}`,
    next:
      silent.length === 0
        ? "the archive is fetched again; an uploaded archive must be uploaded again"
        : `${silent.join(" or ")} becomes reachable, or the archive is fetched again`,
    lost: true,
  };
}

const silence = ({ silent }: ArtifactAvailability): string =>
  silent.length === 0 ? "" : `; ${verb(silent, "is", "are")} unreachable`;
const verb = (of: readonly string[], one: string, many: string): string =>
  `${of.join(", ")} ${of.length === 1 ? one : many}`;
const names = (of: readonly string[]): string => (of.length === 0 ? "" : ` (${of.join(", ")})`);
