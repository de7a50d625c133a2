/**
 * The artifact configuration of the depots: which digests a node keeps, at which generation, for which installation.
 * `sizes` has the same order as the list and is not part of its identity.
 */
export type DepotConfig = {
  epoch: string;
  generation: number;
  /** SHA-256 digests, lower-case hexadecimal, sorted, each once. */
  artifacts: readonly string[];
  sizes?: readonly number[];
  /** The artifacts that are protected from deletion (`pins.ts`). If absent, the pins do not change. */
  held?: readonly string[];
  /** Pinned artifacts that this configuration removes on purpose. */
  released?: readonly string[];
};

/**
 * The origins of the read listeners of the depots that this depot may copy from. They are sent with each configuration.
 */
export type Peers = readonly string[];

const DIGEST = /^[0-9a-f]{64}$/;
export const isDigest = (text: string): boolean => DIGEST.test(text);

/** The canonical text of an artifact set, from which its digest is computed. */
export const canonicalSet = (artifacts: readonly string[]): string => [...new Set(artifacts)].sort().join("\n");
