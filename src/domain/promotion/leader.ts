/** The state of a fleet that others follow. Times in ms since 1970. */
import { describeHolds } from "../rollout/blockers.ts";
import { heldBy, withoutHold, type Attribution, type Holds } from "../rollout/holds.ts";
import { isFinalState, type Ending, type RolloutState } from "../rollout/phases.ts";
import type { Promotion } from "./promotion.ts";

export type Release = { distribution: string; version: string };
export type NewestChange = {
  n: number;
  wantedKey: string;
  commit: string;
  /** Null if the change keeps the last known good version. */
  newVersion: string | null;
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  endedBy: Attribution | null;
  finishedMs: number | null;
  promotion: Promotion | null;
};
export type FleetStanding = {
  name: string;
  /** Null if the fleet manages only the configuration. */
  desired: Release | null;
  /** The planner has compared the applied commit and the current version choice. */
  isCompared: boolean;
  changeKey: string | null;
  plannedKey: string | null;
  /** Why a dropped version choice blocks the fleet. */
  blocked: string | null;
  newest: NewestChange | null;
  catchUpHolds: Holds;
};
/**
 * `id` stays the same while the stop lasts. `n` is the rollout's number, or 0 for a blocked fleet or a held catch-up.
 */
export type LeaderStop = { id: string; fleet: string; n: number; reason: string; isRollback: boolean };

/** Whether the fleet has no rollout in progress and no change left to plan. A settled fleet may still be stopped. */
export const isSettled = ({ changeKey, plannedKey, newest }: FleetStanding): boolean =>
  changeKey === plannedKey && (newest === null || isFinalState(newest.state));

export function stopOf(fleet: FleetStanding): LeaderStop | null {
  const { name, blocked, catchUpHolds } = fleet;
  const ofFleet = (id: string, reason: string): LeaderStop => ({ id, fleet: name, n: 0, reason, isRollback: false });
  const stop = stopOfChange(fleet);
  if (stop !== null) return stop;
  if (blocked !== null) return ofFleet(`${name} ${fleet.changeKey ?? ""}`, `fleet ${name} is blocked: ${blocked}`);
  if (heldBy(catchUpHolds).length === 0) return null;
  return ofFleet(`${name}/0 ${idOf(catchUpHolds)}`, `catch-up ${name}/0 is on hold (${describeHolds(catchUpHolds)})`);
}

function stopOfChange(fleet: FleetStanding): LeaderStop | null {
  const { name, newest } = fleet;
  // A stop lasts until the next change has been planned.
  if (newest === null || newest.state === "succeeded" || (isSettled(fleet) && newest.wantedKey !== fleet.changeKey))
    return null;
  const { n, ending, state, promotion } = newest;
  const stop = (id: string, what: string): LeaderStop => ({
    id: `${name}/${n} ${id}`,
    fleet: name,
    n,
    reason: `rollout ${name}/${n} ${what}`,
    isRollback: ending === "rollback",
  });
  if (ending === "abort" || ending === "rollback")
    return stop(`${ending} ${newest.endedBy?.at ?? ""}`, ending === "abort" ? "was aborted" : "was rolled back");
  if (state === "failed") return stop(`failed ${newest.finishedMs ?? 0}`, "failed");
  // An approval timeout, a missing archive or an ordinary wait for promotion is not a stop: none suggests a bad change.
  const own = withoutHold(withoutHold(newest.holds, "approval_timeout"), "no_rollback");
  const holds = promotion?.status === "leader_stopped" ? own : withoutHold(own, "promotion");
  return heldBy(holds).length === 0 ? null : stop(idOf(holds), `is on hold (${describeHolds(holds)})`);
}

const idOf = (holds: Holds): string =>
  heldBy(holds)
    .map((hold) => `${hold} ${holds[hold]?.at ?? ""}`)
    .join(" ");
