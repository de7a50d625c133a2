/**
 * The single source of the controls that are recommended to an operator. Only controls that `checkControl` accepts are
 * recommended.
 */
import { checkControl, type ControlName, type ControlView, retriesRollback } from "../rollout/check-control.ts";
import { heldBy, protectsQueue, isHeld } from "../rollout/holds.ts";
import { HELD_STATES, isFinalState, type RolloutState } from "../rollout/phases.ts";

/** Whether the rollout accepts this control now. */
export type May = (control: ControlName) => boolean;

/**
 * Checks each control as if a user had sent it to the API with a reason. In advice, `retry` always offers the change
 * again, so it is not advised where it would repeat a rollback.
 */
export const mayOf =
  (view: ControlView): May =>
  (control) =>
    !retriesRollback(view, { control }) &&
    checkControl(view, { control, principal: "", reason: "advised", via: "api" }).do === "apply";

/** The recommended controls for a rollout that waits for an operator. Empty if the rollout needs no action. */
export const adviseControls = (view: ControlView): ControlName[] => candidatesOf(view).filter(mayOf(view));

function candidatesOf({ state, holds, ending, waiting, isRevert, failedReturns = 0 }: ControlView): ControlName[] {
  // A host whose revert failed still has the change. If there is no such host, `checkControl` rejects the retry.
  if (state === "succeeded" && isRevert === true) return ["retry"];
  if (isFinalState(state) && failedReturns > 0) return ["rollback"];
  if (isFinalState(state)) return (HELD_STATES as readonly RolloutState[]).includes(state) ? ["retry"] : [];
  if (ending === "rollback")
    return holds.operator === undefined && holds.threshold === undefined ? [] : ["resume", "abort"];
  if (ending === "abort") return [];
  if (!isHeld(holds)) return waiting === null ? [] : ["approve"];
  if (heldBy(holds).join() === "promotion") return ["promote"];
  if (holds.revoked !== undefined) return ["abort", "rollback"];
  return [...(holds.analysis === undefined ? [] : (["retry"] as const)), "resume", "abort", "rollback"];
}

/** The evidence that decides which control is recommended first for a stopped rollout. */
export type Signs = {
  failures: number;
  hasFailedCheck: boolean;
  isBackendDown: boolean;
  lacksLeader: boolean;
  /** A host keeps the change, and the gate doubts its data flow. */
  hasUnconfirmed?: boolean;
  /** Every host that failed or was refused would fail again with this change. */
  needsFix?: boolean;
};
/** `primary`: the control that the state calls for. Null if there is none, or if waiting is the safe choice. */
export type Advice = { controls: ControlName[]; primary: ControlName | null };

export function advise(view: ControlView, signs: Signs): Advice {
  // A catch-up and a revert apply a known good state, so their fix is on the host, and a retry follows it.
  const isRetryFutile = signs.needsFix === true && view.kind === "change" && view.isRevert !== true;
  const canHelp = (control: ControlName): boolean =>
    control !== "retry" || !isRetryFutile || view.holds.analysis !== undefined;
  return {
    controls: adviseControls(view).filter(canHelp),
    primary: byUrgency(view, signs).filter(canHelp).find(mayOf(view)) ?? null,
  };
}

const MOVING: readonly RolloutState[] = ["preparing", "running", "baking", "waiting_window"];

function byUrgency(view: ControlView, signs: Signs): ControlName[] {
  const { state, kind, ending } = view;
  if (state === "waiting_approval") return ["approve"];
  if (state === "paused") return whilePaused(view, signs);
  if (state === "failed") return ["rollback", "retry"];
  if (state === "aborted")
    return (view.failedReturns ?? 0) > 0 || signs.hasUnconfirmed === true ? ["rollback"] : ["retry"];
  return MOVING.includes(state) && kind === "change" && ending === null ? ["pause"] : [];
}

/** After evidence against the change, the primary control never spreads it further. */
function whilePaused({ kind, ending, holds }: ControlView, signs: Signs): ControlName[] {
  if (ending !== null) return ending === "rollback" ? ["resume"] : [];
  if (holds.data_flow?.flow === "service") return ["rollback"];
  // A resume would give up data that waiting or another commit saves.
  if (protectsQueue(holds.data_flow?.flow) && heldBy(holds).length === 1) return [];
  if (kind === "catch_up") return ["resume"];
  const isHarmed = holds.no_evidence !== undefined && (signs.failures > 0 || holds.no_evidence.lacks === "attrition");
  if (holds.threshold !== undefined || holds.revoked !== undefined || signs.hasFailedCheck || isHarmed)
    return ["rollback", "abort"];
  // A resume would skip the wave whose hosts were refused, and update the next one without evidence.
  if (holds.no_evidence?.lacks === "update" && signs.needsFix === true) return [];
  const isOutage = holds.data_flow !== undefined && signs.isBackendDown;
  if (isOutage || holds.analysis !== undefined || holds.earlier_stop !== undefined) return [];
  if (signs.hasUnconfirmed === true && (holds.data_flow ?? holds.no_evidence) !== undefined) return ["rollback"];
  return signs.lacksLeader ? ["resume", "promote"] : ["resume"];
}

/** Joins the choices as `a, b or c`. */
export const oneOf = (choices: readonly string[]): string =>
  choices.length < 2 ? choices.join("") : `${choices.slice(0, -1).join(", ")} or ${choices.at(-1) ?? ""}`;
