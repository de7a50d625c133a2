/**
 * The single source of the controls that are recommended to an operator. Only controls that `checkControl` accepts are
 * recommended.
 */
import { acceptsOneWay } from "../rollout/blockers.ts";
import { checkControl, type ControlName, type ControlView, retriesRollback } from "../rollout/check-control.ts";
import { heldBy, isForLoss, isHeld, type Holds } from "../rollout/holds.ts";
import { HELD_STATES, isFinalState, type RolloutState } from "../rollout/phases.ts";

/** Whether the rollout accepts this control now. */
export type May = (control: ControlName) => boolean;

/**
 * Checks each control as if a user had sent it to the API with a reason. In advice, `retry` always offers the change
 * again, so it is never advised after a rollback.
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
  /** A host keeps the change, and the gate has evidence against it. */
  hasUnconfirmed?: boolean;
  /** Every host that failed or was refused would fail again with this change. */
  needsFix?: boolean;
  /** Hosts have failed, but each before its collector was changed. */
  isUnharmed?: boolean;
  /** The hosts with trouble are offline, so no rollback reaches them. */
  isUnreachable?: boolean;
  /** A host was reverted for its data flow. `resume` would accept that loss. */
  hasLoss?: boolean;
  /** A rollback would abandon this exporter's queue on disk. */
  strands?: string | undefined;
  /** What the updated hosts show that no hold covers. `failing`: they lose data, but nothing points to the change. `offline`: all are offline or hang. `vanished`: one may be dropping a service. */
  flow?: "failing" | "offline" | "vanished" | undefined;
};
/** `primary`: the control that the state calls for. Null if there is none, or if waiting is the safe choice. */
export type Advice = { controls: ControlName[]; primary: ControlName | null };

const SPREADING: readonly ControlName[] = ["approve", "resume", "retry", "promote"];

export function advise(view: ControlView, signs: Signs): Advice {
  const advice = adviseByFlow(view, signs);
  return advice.primary === "rollback" && signs.strands !== undefined ? { ...advice, primary: null } : advice;
}

function adviseByFlow(view: ControlView, signs: Signs): Advice {
  const { controls, primary } = adviseByState(view, signs);
  const mustWait = signs.flow !== undefined && SPREADING.some((it) => it === primary);
  return { controls, primary: mustWait ? null : primary };
}

function adviseByState(view: ControlView, signs: Signs): Advice {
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
  if (state === "failed") return signs.isUnreachable || signs.isUnharmed ? ["retry"] : ["rollback", "retry"];
  if (state === "aborted")
    return (view.failedReturns ?? 0) > 0 || signs.hasUnconfirmed === true ? ["rollback"] : ["retry"];
  return MOVING.includes(state) && kind === "change" && ending === null ? ["pause"] : [];
}

/** The primary control never accepts a loss or overrides a gate, and is a rollback only if that can help. */
function whilePaused({ kind, ending, holds }: ControlView, signs: Signs): ControlName[] {
  if (ending !== null) return ending === "rollback" ? ["resume"] : [];
  if (kind === "catch_up") return holds.data_flow === undefined && signs.hasLoss !== true ? ["resume"] : [];
  if (holds.revoked !== undefined || signs.hasFailedCheck || isForLoss(holds.data_flow?.flow))
    return ["rollback", "abort"];
  const isGated = (holds.threshold ?? holds.data_flow ?? holds.no_evidence) !== undefined;
  if (isGated) return signs.isUnreachable === true ? [] : atGate(holds, signs);
  if ((holds.analysis ?? holds.earlier_stop) !== undefined || acceptsOneWay(holds)) return [];
  return signs.lacksLeader ? ["resume", "promote"] : ["resume"];
}

function atGate({ threshold, no_evidence, data_flow }: Holds, signs: Signs): ControlName[] {
  const isDoubted = signs.hasUnconfirmed === true && !signs.isBackendDown;
  if (isDoubted || no_evidence?.lacks === "attrition" || data_flow?.flow === "unanswered") return ["rollback", "abort"];
  if (threshold !== undefined || (no_evidence !== undefined && signs.failures > 0))
    return [signs.isUnharmed === true ? "retry" : "rollback", "abort"];
  // The other holds lift when hosts, queues or the backend recover.
  return data_flow?.flow === "removal" || data_flow?.flow === "queue_in_use" ? ["abort"] : [];
}

/** Joins the choices as `a, b or c`. */
export const oneOf = (choices: readonly string[]): string =>
  choices.length < 2 ? choices.join("") : `${choices.slice(0, -1).join(", ")} or ${choices.at(-1) ?? ""}`;
