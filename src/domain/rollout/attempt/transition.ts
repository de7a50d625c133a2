/** Everything that can happen to an attempt, and the fields that each event changes. `src/store/attempts` writes the result. */
import type { ErrorCode } from "../../errors.ts";
import type { Intent } from "../blockers.ts";
import { isFinalPhase, isInFlight, type Direction, type OfferPart, type Phase } from "../phases.ts";
import type { StepBack } from "../rollback-target.ts";
import type { AttemptFacts, AttemptFlow, Transition } from "./attempt-facts.ts";

/** Why an attempt ends without a result. None of these is a failure. */
export type CancelCode =
  | "moved"
  | "deleted"
  | "left"
  | "aborted"
  | "superseded"
  | "rolled_back"
  | "withdrawn"
  | "offline"
  | "host_changed";

/** The stored fields of an attempt. Times are in ms since 1970, and hashes are hexadecimal. */
export type AttemptFields = Pick<
  AttemptFacts,
  | "deadlineMs"
  | "sinceMs"
  | "hostAttemptNanos"
  | "percent"
  | "steps"
  | "healthFromMs"
  | "silentFromMs"
  | "failureClass"
  | "error"
> & {
  phase: Phase;
  direction: Direction;
  intent: Intent | null;
  wave: number | null;
  part: OfferPart | null;
  code: string | null;
  progressMs: number;
  offeredMs: number | null;
  notBeforeMs: number | null;
  regressedMs: number | null;
  finishedMs: number | null;
  exitedPids: readonly string[];
  flow: AttemptFlow | null;
  paired: boolean;
  /** What a failure reverts to when the target has no `fromConfig`. */
  fallbackConfig: string | null;
  ranVersion: string | null;
  stepBack: StepBack | null;
  /** The start time of the last attempt that the updater had reported when the offer was made. */
  seenAttempt: string | null;
};
export type AttemptPatch = Partial<AttemptFields>;

/** The fields that events depend on. */
export type AttemptState = Pick<
  AttemptFields,
  | "phase"
  | "direction"
  | "intent"
  | "wave"
  | "code"
  | "error"
  | "failureClass"
  | "healthFromMs"
  | "silentFromMs"
  | "finishedMs"
  | "flow"
>;

type Offer = Pick<
  AttemptFields,
  "paired" | "fallbackConfig" | "ranVersion" | "stepBack" | "seenAttempt" | "deadlineMs"
>;

export type AttemptEvent =
  /** `part` is null if the host already has the desired state and needs only the health wait. */
  | ({ is: "offered"; part: OfferPart | null } & Offer)
  /** The result of `evaluateAttempt`, for the facts that it was given. */
  | { is: "evaluated"; from: Pick<AttemptFacts, "phase" | "healthFromMs" | "silentFromMs">; to: Transition }
  /** `only` restricts the event to those phases. Without `error`, the attempt keeps its current error. */
  | { is: "cancelled"; code: CancelCode | ErrorCode; error?: string; only?: "pending" | "in_flight" }
  /** The attempt's offer was closed before the host got it. */
  | { is: "offer_withdrawn" }
  /** The database was restored, so the stored progress of attempts in flight is out of date. */
  | { is: "restored" }
  | { is: "postponed"; untilMs: number }
  | { is: "assigned"; wave: number | null }
  /** A first configuration needs a version that cannot be offered now. */
  | { is: "needs_version" }
  /** A host that was planned as new turns out to carry traffic, so its attempt needs a slot. */
  | { is: "adopted" }
  | { is: "host_moved"; message: string }
  /** The host left while it was being reverted, so waiting is pointless. */
  | { is: "host_left" }
  | { is: "flow_checked"; flow: AttemptFlow | null }
  | { is: "regressed" }
  /** The offer that would revert the host cannot be opened. */
  | { is: "no_way_back" }
  /** A step back succeeded, so the attempt is recorded as a rollback. */
  | { is: "stepped_back" };

/** Returns undefined if the event does not apply to an attempt in this state. A final phase never changes. */
export function transition(state: AttemptState, event: AttemptEvent, nowMs: number): AttemptPatch | undefined {
  const { phase } = state;
  const when = (applies: boolean, patch: AttemptPatch): AttemptPatch | undefined => (applies ? patch : undefined);
  switch (event.is) {
    case "offered": {
      const { is: _is, part, ...offer } = event;
      const times = { sinceMs: nowMs, progressMs: nowMs, offeredMs: nowMs, notBeforeMs: null };
      return when(phase === "pending", {
        ...offer,
        ...times,
        phase: part === null ? "health_wait" : "offered",
        part: part ?? "package",
      });
    }
    case "evaluated":
      return isAsEvaluated(state, event.from) ? afterEvaluation(phase, event.to, nowMs) : undefined;
    case "cancelled": {
      const { code, error = state.error, only } = event;
      const applies =
        only === "pending" ? phase === "pending" : only === "in_flight" ? isInFlight(phase) : !isFinalPhase(phase);
      const cause: AttemptPatch = code === "incompatible" ? { failureClass: code } : {};
      return when(applies, { ...endAs("cancelled", nowMs), code, error, ...cause });
    }
    case "offer_withdrawn":
      return when(phase === "offered", pendingAgain(nowMs));
    case "restored":
      return when(isInFlight(phase), { ...pendingAgain(nowMs), ...NO_PROGRESS, progressMs: nowMs });
    case "postponed":
      return when(phase === "pending", { notBeforeMs: event.untilMs });
    case "assigned":
      return { wave: event.wave };
    case "needs_version":
      return when(!isFinalPhase(phase), { intent: state.intent === "first_config" ? "first_install" : null });
    case "adopted":
      return when(phase === "pending", { intent: null });
    case "host_moved": {
      const isJustWithdrawn = state.failureClass === "withdrawn" && state.finishedMs === nowMs;
      const applies = state.code !== "moved" && (!isFinalPhase(phase) || isJustWithdrawn);
      return when(applies, { code: "moved", error: state.error || event.message });
    }
    case "host_left":
      return when(phase === "rolling_back", { deadlineMs: nowMs });
    case "flow_checked":
      return when(isInFlight(phase) && state.direction === "forward" && !isSameFlow(state.flow, event.flow), {
        flow: event.flow,
      });
    case "regressed":
      return when(phase === "succeeded", { regressedMs: nowMs, failureClass: "regressed" });
    case "no_way_back": {
      const error = [state.error || [], "the server cannot roll this host back"].flat().join("; ");
      return when(!isFinalPhase(phase), { phase: "failed", finishedMs: nowMs, code: "no_way_back", error });
    }
    case "stepped_back":
      break;
  }
  return when(phase === "succeeded", { direction: "back" });
}

/** Cancels a pending catch-up attempt. The next plan adds its host again if the host still needs one. */
export const PLAN_AGAIN: AttemptEvent = { is: "cancelled", code: "superseded", error: "", only: "pending" };

/** The fields of a new attempt. It is pending unless `given` says otherwise. */
export const newAttempt = (given: AttemptPatch, nowMs: number): AttemptPatch => ({
  direction: "forward",
  phase: "pending",
  sinceMs: nowMs,
  progressMs: nowMs,
  ...(given.phase !== undefined && isFinalPhase(given.phase) && { finishedMs: nowMs }),
  ...given,
});

const endAs = (phase: Phase, nowMs: number): AttemptPatch => ({ phase, sinceMs: nowMs, finishedMs: nowMs });

const pendingAgain = (nowMs: number): AttemptPatch => ({
  phase: "pending",
  part: null,
  sinceMs: nowMs,
  offeredMs: null,
  deadlineMs: null,
});

const NO_PROGRESS: AttemptPatch = {
  hostAttemptNanos: null,
  steps: [],
  percent: 0,
  healthFromMs: null,
  silentFromMs: null,
  failureClass: null,
  error: "",
};

const isSameFlow = (a: AttemptFlow | null, b: AttemptFlow | null): boolean =>
  a?.is === "regressed" && b?.is === "regressed" ? a.error === b.error : a?.is === b?.is;

/** Attempts are evaluated without a lock, so another worker may have written this one since. */
const isAsEvaluated = (state: AttemptState, from: Extract<AttemptEvent, { is: "evaluated" }>["from"]): boolean =>
  state.phase === from.phase && state.healthFromMs === from.healthFromMs && state.silentFromMs === from.silentFromMs;

function afterEvaluation(before: Phase, to: Transition, nowMs: number): AttemptPatch {
  const { progress, close: _close, open: _open, withdraw: _withdraw, ...fields } = to;
  return {
    ...fields,
    ...(to.phase !== before && { sinceMs: nowMs }),
    ...(progress === true && { progressMs: nowMs }),
    ...(to.phase === "pending" && { offeredMs: null, deadlineMs: null }),
    ...(isFinalPhase(to.phase) && { finishedMs: nowMs }),
  };
}
