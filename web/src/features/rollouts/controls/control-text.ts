/** The text of a control's button and dialog. */
import type { ControlAnswer, ControlName, Rollout } from "../../../api/api-types.ts";

export const CONTROL_LABELS: Record<ControlName, string> = {
  approve: "Approve",
  pause: "Pause",
  resume: "Resume",
  retry: "Retry",
  rollback: "Roll back",
  abort: "Abort",
  promote: "Promote",
  "skip-window": "Skip window",
};

export const UNDO_HINTS: Record<ControlName, string> = {
  approve: "An approval cannot be withdrawn, but you can pause at any time.",
  pause: "You can resume at any time.",
  resume: "You can pause again at any time.",
  retry: "You can pause at any time.",
  rollback: "Rolled back hosts get the change again only if you reapply it, or with a new commit.",
  abort: "A retry needs every approval again.",
  promote: "The next rollout waits for promotion again.",
  "skip-window": "You can pause at any time. The next rollout and the catch-up wait for a window again.",
};

/** Omits host counts, because the rollback preview shows them. */
export const ROLLBACK_EFFECT = "Stops the change at once and returns the hosts that have it. Git stays as it is.";

/** These controls are hard to undo, so their dialog opens with the focus on Cancel. */
export const isDangerous = (name: ControlName): boolean => name === "abort" || name === "rollback";

/** A loss that is found after a rollout has succeeded has its advice in the problem only. */
export const advisedOf = ({ advice, problems }: Rollout): ControlName | null =>
  advice.primary ?? problems?.find(({ action }) => action.control !== null)?.action.control ?? null;

/** The controls that get a button, the advised one first. The others are in a menu, such as a pause on top of a hold. */
export function buttonsOf(rollout: Rollout): ControlName[] {
  const { state, controls, freezes } = rollout;
  const stop = controls.find(({ name, allowed }) => allowed && name === (state === "paused" ? "abort" : "pause"));
  // `skip-window` cannot bypass a freeze.
  const skip = state === "waiting_window" && freezes.length === 0 ? "skip-window" : null;
  const approve = rollout.advice.controls.includes("approve") ? "approve" : null;
  return [...new Set([advisedOf(rollout), approve, stop?.name ?? null, skip] as const)].filter((name) => name !== null);
}

const waitingWave = ({ waves }: Rollout): string | undefined =>
  waves.find(({ state }) => state === "waiting_approval")?.name;

/** Only an approval names a wave. */
export const waveOf = (rollout: Rollout, name: ControlName): string | undefined =>
  name === "approve" ? waitingWave(rollout) : undefined;

/**
 * The facts that the user decides on. If they change while the dialog is open, the user must acknowledge that.
 * A new failure counts only for an approval: it must not delay a stop.
 */
export const fingerprint = (it: Rollout, name: ControlName): string =>
  JSON.stringify([
    it.state,
    it.run,
    it.wave,
    Object.keys(it.holds),
    waitingWave(it) ?? null,
    name === "approve" ? [it.failures, it.total] : null,
    name === "promote" ? it.promotion?.status : null,
  ]);

/**
 * An accepted control's message is left out, because the state that it describes is soon outdated. With status 202,
 * offers have already stopped although the workflow has not answered.
 */
export function answerText(status: number, { changed, message, waiting }: ControlAnswer): string {
  if (waiting !== undefined) return waiting;
  if (status === 202) return `${message}. New offers are stopped. The workflow follows when Temporal responds.`;
  return changed ? "accepted" : `nothing changed: ${message}`;
}

/** The equivalent command, with the reason quoted for a shell. */
export function asCommand(
  of: { fleet: string; n: number },
  name: string,
  reason: string,
  wave?: string,
  acceptLoss: readonly string[] = [],
  reapply = false,
): string {
  const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
  const accepted = acceptLoss.map((it) => ` --accept-loss ${quote(it)}`).join("");
  const quoted = reason.trim() === "" ? "" : ` --reason ${quote(reason.trim())}`;
  return `myrctl rollouts ${name} ${of.fleet}/${of.n}${wave === undefined ? "" : ` --wave ${wave}`}${accepted}${reapply ? " --reapply" : ""}${quoted}`;
}
