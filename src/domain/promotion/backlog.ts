/**
 * Commits can arrive so often that the leader never runs one state for a whole soak. Nothing has soaked then: an older
 * commit ran alone only until the next one, which may be its fix. So the follower keeps waiting, and users are notified.
 */
import { lengthText } from "../explain/explain-time.ts";
import type { Follows } from "./follows.ts";
import { isSettled, type FleetStanding } from "./leader.ts";

/** A follower's wait across rollouts. `restarts`: how often a newer change has sent it back to the start. */
export type Backlog = { sinceMs: number; restarts: number };
export type BacklogFacts = {
  follower: FleetStanding;
  /** The follower's rollout has started its first wave. */
  hasStarted: boolean;
  /** The follower has a newer change, or the leader got one before the last had begun to soak. */
  isRestarted: boolean;
  nowMs: number;
};

/** Returns null if the follower is not waiting. */
export function advanceBacklog(before: Backlog | null, facts: BacklogFacts): Backlog | null {
  if (facts.hasStarted || isSettled(facts.follower)) return null;
  if (before === null) return { sinceMs: facts.nowMs, restarts: 0 };
  return facts.isRestarted ? { ...before, restarts: before.restarts + 1 } : before;
}

/** A wait is overdue only after both limits are reached, so that a short burst of commits notifies no one. */
const GRACE = { restarts: 3, soaks: 2 };

export const isOverdue = ({ sinceMs, restarts }: Backlog, { soakMs }: Follows, nowMs: number): boolean =>
  restarts >= GRACE.restarts && nowMs - sinceMs >= GRACE.soaks * soakMs;

export const overdueText = ({ restarts }: Backlog, { fleet, soakMs }: Follows): string =>
  `${restarts} newer changes in a row have restarted the wait, because fleet ${fleet} never ran one state for ${lengthText(soakMs)}; ` +
  "stop committing until the soak ends, shorten follows.soak, or promote the rollout";
