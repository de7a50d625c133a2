/**
 * Controls are ordered by the time at which they were sent, whenever they arrive. A control never lifts a stop that its
 * sender could not have known.
 */
import { clearedHolds, kindOfHold } from "./blockers.ts";
import type { ControlName, Verdict } from "./check-control.ts";
import { heldBy, withoutHold, pauseOf, type Pause, type Attribution, type Holds } from "./holds.ts";
import type { Ending } from "./phases.ts";

export type StopControl = "pause" | "abort" | "rollback";
/** `leader`: a stop in a fleet that this one follows. */
export type StopKind = StopControl | "leader";
/** When the latest stop of each kind was sent. All times here are ISO 8601 in UTC, so they compare as text. */
export type StopTimes = Partial<Record<StopKind, string>>;
type Rollout = { kind: "change" | "catch_up"; holds: Holds; ending: Ending | null; endedBy: Attribution | null };
type Sent = { control: ControlName; sentAt: string };

export const isStop = (control: ControlName): control is StopControl =>
  control === "pause" || control === "abort" || control === "rollback";

/** Which controls may come from a Temporal message, whose sender the server cannot identify. */
export type DirectControls = "stop" | "all";

/** Undefined if the setting allows the control. A stop is always allowed. */
export const whyNotDirect = (control: ControlName, allowed: DirectControls): string | undefined =>
  allowed === "all" || isStop(control)
    ? undefined
    : `a Temporal message may only pause, abort or roll back; send ${control} through the API, or set temporal.directControls: all`;

/** A repeated pause or abort renews the stop. A repeated rollback has no effect, so it must not void a pause. */
export const isRecorded = (control: StopControl, verdict: Verdict): boolean =>
  verdict.do === "apply" || (verdict.do === "nothing" && control !== "rollback");

/** The verdict on a control that a later stop has overtaken, or undefined if there is no such stop. */
export function checkOrder(rollout: Rollout, stops: StopTimes, { control, sentAt }: Sent): Verdict | undefined {
  const isLater = (at = ""): boolean => at > sentAt;
  if (control === "pause" || control === "abort")
    return rollout.ending === "rollback" && isLater(stops.rollback)
      ? { do: "nothing", message: `a rollback was sent after this ${control}, and continues` }
      : undefined;
  if (!liftedBy(control, rollout, stops).some((at) => isLater(at))) return undefined;
  const because = `${control === "promote" ? "the leading fleet" : "the rollout"} was stopped after this ${control} was sent; check it, and send a new request if you still want it`;
  return { do: "refuse", code: "control_conflict", because };
}

/** The times of the stops that the control would lift. */
function liftedBy(control: ControlName, rollout: Rollout, stops: StopTimes): (string | undefined)[] {
  if (control === "rollback") return [stops.abort];
  if (control === "promote") return [stops.leader];
  if (control !== "resume" && control !== "retry") return [];
  return [stops.pause, stops.abort, stops.rollback, ...serverStops(rollout).map(({ at }) => at)];
}

/** A user's entry has the time at which it was applied, so `StopTimes` stands in for it. */
function serverStops(rollout: Rollout): Attribution[] {
  const { holds, ending, endedBy } = rollout;
  const kept = clearedHolds(holds);
  // The failures that exceed a threshold often set `no_evidence` a moment later. That is no second stop.
  const lifted = heldBy(holds.threshold === undefined ? holds : withoutHold(holds, "no_evidence")).filter(
    (hold) => kept[hold] === undefined && kindOfHold(rollout, hold) !== "operator",
  );
  const ended = endedBy?.by === "system" && ending !== "supersede" ? [endedBy] : [];
  return [...lifted.flatMap((hold) => holds[hold] ?? []), ...ended];
}

/** A rollback lifts the pauses before it. A pause that was sent after it pauses the rollback. */
export const pauseKeptBy = (rollout: Rollout, stops: StopTimes, { control, sentAt }: Sent): Pause | undefined =>
  control === "rollback" && (stops.pause ?? "") > sentAt ? pauseOf(rollout.holds) : undefined;

/**
 * The time of a stop that takes effect as it is received. Requests that are stored by then were sent before it, even if
 * the clock of their API process is ahead.
 */
export const stopTimeMs = (nowMs: number, newestRequestMs = -Infinity): number =>
  newestRequestMs > nowMs ? newestRequestMs + 1 : nowMs;
