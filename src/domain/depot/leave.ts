/**
 * Decides when a draining depot may be removed: each desired artifact on it must be on `minCopies` other depots, or
 * on all other reachable ones, and on at least one. Other draining depots do not count.
 */
export type StoredArtifact = {
  sha256: string;
  /** The number of other active, reachable depots that listed the artifact. */
  elsewhere: number;
  /** Other depots whose copy does not count: they are unreachable, draining, or have not listed it yet. */
  otherwise: number;
  /** The number of workers whose staging folder has the artifact. */
  staged: number;
};
export type Leaving = {
  safe: boolean;
  /** Digests with no other known copy. */
  lost: string[];
  /** Digests with other copies, but too few on reachable depots. */
  rare: string[];
};

/** How many other depots need a copy before a depot can be removed. */
export const enoughElsewhere = (minCopies: number, othersAnswering: number): number =>
  Math.max(1, Math.min(minCopies, othersAnswering));

export function evaluateLeaving(
  stored: readonly StoredArtifact[],
  minCopies: number,
  othersAnswering: number,
): Leaving {
  const need = enoughElsewhere(minCopies, othersAnswering);
  const unsafe = stored.filter(({ elsewhere }) => elsewhere < need);
  const isLost = ({ elsewhere, otherwise, staged }: StoredArtifact): boolean => elsewhere + otherwise + staged === 0;
  return {
    safe: unsafe.length === 0,
    lost: unsafe.filter(isLost).map(({ sha256 }) => sha256),
    rare: unsafe.filter((it) => !isLost(it)).map(({ sha256 }) => sha256),
  };
}
