/**
 * Decides whether the database is current without waiting for every host. A restore loses the heartbeats of all agents,
 * whereas only a few hosts may have changed since the backup.
 */

/** `stored`: the last sequence number before the outage. `first`: that of the agent's first message after it. */
type Return = { stored: number; first: number; sendsHeartbeats: boolean };

/** Null if the numbers prove nothing: the agent has restarted, never disconnected, or may have been silent for hours. */
export function isContinuous({ stored, first, sendsHeartbeats }: Return): boolean | null {
  if (first > stored + 1) return false;
  return first === stored + 1 && sendsHeartbeats ? true : null;
}

/** `agents` counts the agents that were connected before the outage. The other fields count subsets of them. */
export type Progress = { agents: number; compared: number; continuous: number; skipped: number };

/**
 * Some gaps are tolerated, because a crash also loses heartbeats: the last two seconds, and any sent on a dead
 * connection.
 */
const CONTINUOUS_PER_SKIPPED = 5;

export const isComparisonEnough = ({ agents, compared, continuous, skipped }: Progress): boolean =>
  compared === agents || (continuous > agents / 2 && continuous >= skipped * CONTINUOUS_PER_SKIPPED);
