/** The waits that delay every rollout, and that no rollout stores. */
import { WAITS } from "../rollout/admission/admit.ts";
import type { RolloutState } from "../rollout/phases.ts";

export type ServerWait = "restore_check" | "stop_not_stored";

const REASONS: Record<ServerWait, string> = {
  restore_check: "offers wait until hosts are compared with the database after an outage of the server",
  stop_not_stored: WAITS.stop_not_stored.message,
};

/** A stop that is not stored also keeps a rollout from succeeding. */
export const isDelayedBy = (wait: ServerWait, state: RolloutState): boolean =>
  state === "running" || state === "rolling_back" || (state === "baking" && wait === "stop_not_stored");

export const withServerWait = (reason: string, wait: ServerWait): string =>
  `${reason === "" ? "" : `${reason}; `}${REASONS[wait]}`;
