/** Which state the Git host shows, and when it is checked and posted again. */
import { backoffDelayMs } from "../backoff.ts";
import { isDone, type CommitState } from "../commit/commit-state.ts";
import type { Refusal } from "./refusal.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const WEEK_MS = 7 * 24 * HOUR_MS;

/** Hosts that join, return or drift later do not reopen a finished commit. Null if no status should be posted. */
export function stateToShow(shown: CommitState | null, current: CommitState): CommitState | null {
  if (shown === null) return current === "unknown" ? null : current;
  if (!isDone(shown)) return current;
  if (shown === "rolled_out" || shown === "no_change")
    return current === "stopped" || current === "reverted" ? current : shown;
  const isRetried = shown !== "incomplete" && (current === "rolling_out" || current === "paused");
  return isDone(current) || isRetried ? current : shown;
}

/**
 * Computing a state renders every host, so checks get rarer with its age. Null if no check is needed until Git or a
 * rollout changes.
 */
export function checkDelayMs(shown: CommitState | null, current: CommitState, ageMs: number): number | null {
  if (shown === null || current === "unknown") return null;
  const delayMs = Math.max(2_000, ageMs / 10);
  if (!isDone(shown) || current === "pending") return Math.min(MINUTE_MS, delayMs);
  const mayRecover = shown === "incomplete" || shown === "stopped";
  return mayRecover && ageMs < WEEK_MS ? Math.min(HOUR_MS, delayMs) : null;
}

export const concernsOneCommit = ({ kind }: Refusal): boolean => kind === "missing_commit" || kind === "rejected";

/** How long to suspend all posts to the Git host. Rate limits last at most an hour. */
export const hostDelayMs = ({ waitMs = 0 }: Refusal, earlierFailures: number): number =>
  Math.max(Math.min(HOUR_MS, waitMs), backoffDelayMs(earlierFailures, { firstMs: 5_000, maxMs: 5 * MINUTE_MS }));

/**
 * The delay before a rejected status is posted again, or null to give up. A missing commit is retried for about an
 * hour, in case the Git host is a lagging mirror.
 */
export const commitDelayMs = ({ kind }: Refusal, earlierRejections: number): number | null =>
  kind === "missing_commit" && earlierRejections >= 7
    ? null
    : backoffDelayMs(earlierRejections, { firstMs: 30_000, maxMs: 6 * HOUR_MS });
