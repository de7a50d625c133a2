/** The shared texts for a fleet whose planning fails with an exception. */
import type { HostExplained } from "./host-verdict.ts";

export type BrokenFleet = { fleet: string; error: string; since: Date; triedAt: Date };

export const brokenText = (error: string): string =>
  `planning fails, so the fleet gets no new commit and no new host: ${error}`;

export const BROKEN_ADVICE =
  "read the worker's log and remove the cause; planning is retried every minute, and running rollouts can still be paused or aborted";

/** The stored desired state of a broken fleet's host may be outdated, so the host is never reported as in sync. */
export function withBrokenFleet(other: HostExplained, { fleet, error }: BrokenFleet): HostExplained {
  const says = `${other.says}. Fleet ${fleet} is broken: ${brokenText(error)}`;
  if (other.verdict !== "in_sync" && other.verdict !== "unplanned") return { ...other, says };
  const next = { what: "the server tries to plan the fleet again", atMs: null };
  return { verdict: "unplanned", says, next, waitsFor: "person", todo: BROKEN_ADVICE };
}
