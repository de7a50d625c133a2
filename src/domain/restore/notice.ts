/** What operators read about a restore, in holds, the web UI, `explain` and `doctor`. */
import type { Pause } from "../rollout/holds.ts";

export type RestoreHold = Omit<Pause, "kind">;

/**
 * `checking`: hosts are being compared after an outage. `suspected`: some fleets are paused. `detected`: all fleets are
 * paused. `announced`: an operator ran `after-restore`.
 */
export const RESTORE_STATES = ["checking", "suspected", "detected", "announced"] as const;
export type RestoreState = (typeof RESTORE_STATES)[number];
export type RestoreNotice = { state: RestoreState; message: string; action: string };

export const ANNOUNCED_REASON = "the database was restored";
export const suspectedReason = (evidence: string): string => `the database may have been restored: ${evidence}`;

/** Releases up to 0.4.0 stored only the reason. */
export const isAnnounced = (hold: RestoreHold): boolean => hold.isAnnounced ?? hold.reason === ANNOUNCED_REASON;

const ANNOUNCE = "stop every myriarchd and run myriarchd after-restore (docs/operate/backup.md)";
export const RESTORE_ACTIONS: Record<RestoreState, string> = {
  checking: "No action is needed. Offers resume when enough hosts have reconnected, usually within a minute.",
  suspected: `If it was restored, ${ANNOUNCE}. If not, resume the paused rollouts and catch-ups.`,
  detected: `If it was restored, ${ANNOUNCE}. If not, run myriarchd after-restore --finish and resume the paused rollouts.`,
  announced: "Redo the changes since the backup (docs/operate/backup.md), then run myriarchd after-restore --finish.",
};

export type RestoreFacts = {
  /** Why the whole installation is paused, or null if it is not. */
  hold: RestoreHold | null;
  signs: readonly { fleet: string; detail: string }[];
  isChecking: boolean;
};

const notice = (state: RestoreState, message: string): RestoreNotice => ({
  state,
  message,
  action: RESTORE_ACTIONS[state],
});

export function restoreNotice({ hold, signs, isChecking }: RestoreFacts): RestoreNotice | undefined {
  if (hold !== null)
    return notice(isAnnounced(hold) ? "announced" : "detected", `Rollouts are paused because ${hold.reason}.`);
  if (signs[0] !== undefined) {
    const fleets = [...new Set(signs.map(({ fleet }) => fleet))].join(", ");
    return notice(
      "suspected",
      `Rollouts of ${fleets} were paused, and new ones start paused for at least 15 minutes, because ${suspectedReason(signs[0].detail)}.`,
    );
  }
  if (!isChecking) return undefined;
  return notice("checking", "After an outage, offers wait until hosts and depots are compared with the database.");
}

/** What to do about a rollout that a restore has paused. `lifting`: the commands that end the pause. */
export const restoreAdvice = (hold: RestoreHold, lifting: string): string =>
  isAnnounced(hold)
    ? `check that this change was not stopped after the backup; then ${lifting}`
    : `if the database was restored, ${ANNOUNCE}; otherwise ${lifting}`;

/** Removes the evidence, which names hosts, for users who may not see every fleet. */
export const withoutEvidence = (it: RestoreNotice): RestoreNotice =>
  it.state === "suspected" || it.state === "detected"
    ? { ...it, message: "Rollouts were paused because the database may have been restored." }
    : it;
