/** The states of a commit, in one fleet and across all of them (docs/guides/rollouts.md#wait-for-a-commit). */
export const COMMIT_STATES = [
  "unknown",
  "pending",
  "rolling_out",
  "paused",
  "rolled_out",
  "no_change",
  "incomplete",
  "invalid",
  "stopped",
  "reverted",
  "superseded",
] as const;
export type CommitState = (typeof COMMIT_STATES)[number];

const OPEN: ReadonlySet<CommitState> = new Set(["unknown", "pending", "rolling_out", "paused"]);

/**
 * Whether a client that waits for the commit should stop. A later rollback, retry or commit can still change the state.
 */
export const isDone = (state: CommitState): boolean => !OPEN.has(state);

export const COMMIT_CONTROLS = ["pause", "abort", "rollback"] as const;
export type CommitControl = (typeof COMMIT_CONTROLS)[number];

/** A full or abbreviated commit ID. */
export const COMMIT_ID = /^[0-9a-fA-F]{7,64}$/;
export const shortId = (commit: string): string => commit.slice(0, 7);
