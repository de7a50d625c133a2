/** When to fetch the archive of a rollback target, and how long a rollout waits for it. */
import { isArtifactRef, platformOf, type ArtifactRef } from "./asset.ts";

export const ROLLBACK_FETCH = {
  /** A rollout stops waiting for a source that sends nothing for this long. */
  silenceMs: 10_000,
  longestWaitMs: 120_000,
  /** The minimum time between requests caused by hosts that join or catch up. */
  askAgainMs: 3_600_000,
  /** Each further retry waits twice as long. */
  firstRetryMs: 60_000,
  retries: 6,
  /**
   * The maximum number of archives per rollout. The versions come from hosts, which must not be able to fill the
   * depots.
   */
  archives: 20,
} as const;

export type RollbackFetch = {
  archive: "verified" | "missing" | "revoked";
  askedAt: Date | null;
  /** When the running fetch last made progress. Null if there is no fetch to wait for. */
  progressAt: Date | null;
};

/** A request made before `since` that did not succeed is repeated. */
export function nextFetchStep(it: RollbackFetch, since: Date, now: Date): "ask" | "wait" | "none" {
  if (it.archive !== "missing") return "none";
  if (it.askedAt === null) return "ask";
  const isAlive = it.progressAt !== null && now.getTime() - it.progressAt.getTime() < ROLLBACK_FETCH.silenceMs;
  if (isAlive && now.getTime() - it.askedAt.getTime() < ROLLBACK_FETCH.longestWaitMs) return "wait";
  return it.askedAt < since ? "ask" : "none";
}

/** The archive for the build that a host reports. Undefined if its name, version or platform is invalid. */
export function archiveOf({ distribution, version, os, arch }: ArtifactRef): ArtifactRef | undefined {
  const platform = platformOf(os, arch);
  const ref = platform && { distribution, version, ...platform };
  return ref !== undefined && isArtifactRef(ref) ? ref : undefined;
}
