/** An API process has no database session, and did not end in order. Decides whether it may have had a user's stop. */

export type StopState = "clear" | "stop";
export type AbsentProcess = {
  /** From the process's own file, if the observer has its folder. */
  mark: StopState | undefined;
  /** The process reported a stop before it left. */
  hadStop: boolean;
  /** The observer's own database session and statements have worked since before the process left. */
  isWitnessed: boolean;
  /** It was absent when the observer started. */
  isPredecessor: boolean;
  absentMs: number;
};

/** A database that shuts down ends the observer's session within this time too. */
const CONFIRM_MS = 1_000;
/** Enough to reconnect after a silent failover, or to restart. */
export const RETURN_MS = 60_000;

/** Offers wait while the answer is `wait`. Only evidence makes it `no_stop`. */
export function evaluateAbsence(it: AbsentProcess): "wait" | "no_stop" | "lost_stop" | "unknown" {
  const hadStop = it.mark === undefined ? it.hadStop : it.mark === "stop";
  if (it.isWitnessed && !hadStop && it.absentMs >= CONFIRM_MS) return "no_stop";
  const isReplaced = it.isPredecessor && it.mark !== undefined;
  if (!isReplaced && it.absentMs < RETURN_MS) return "wait";
  if (hadStop) return "lost_stop";
  return it.mark === "clear" ? "no_stop" : "unknown";
}

export const lostStopReason = (machine: string, isCertain: boolean): string =>
  `the API process on ${machine} ${
    isCertain
      ? "is gone, and had a stop that the database could not store"
      : "was lost during an outage, possibly with a stop that the database could not store"
  }. Repeat any pause, abort, rollback, freeze or revocation that failed, before you unfreeze and resume`;
