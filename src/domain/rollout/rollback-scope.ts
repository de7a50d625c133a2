/**
 * What a rollback does beyond its own rollout: which rollouts it stops, and what becomes of each fleet's last known good
 * state. `decideReturn` decides about each host.
 */
import type { Attribution } from "./holds.ts";
import { isFinalState, type RolloutState } from "./phases.ts";
import { stopsOfHosts, type Stop } from "./plan/stops.ts";

type Name = { fleet: string; n: number };

/** A fleet to which hosts have moved since the rollout. */
export type OtherFleet = {
  name: string;
  hosts: readonly string[];
  /** The fleet did not exist in the commit that the rollback restores. */
  isNew: boolean;
  /** The rollback returns one of the fleet's hosts. */
  hasReturns: boolean;
  succeeded: readonly Name[];
};

export type RollbackFacts = {
  rollout: Name;
  /** The rollout's fleet, and the fleets that replaced it. */
  fleets: readonly string[];
  /** The later rollouts of those fleets. */
  later: readonly (Name & { state: RolloutState; isUndone: boolean })[];
  /** Git still specifies the rollout's change. */
  isCurrent: boolean;
  /** A last known good state has advanced since the rollout began. */
  hasSpread: boolean;
  others: readonly OtherFleet[];
  /** The open rollouts of other fleets that would move a returning host again. */
  rivals: readonly Name[];
};

export type FleetReset = {
  fleet: string;
  /** `own`: the state from before the rollout. `inherited`: the same, for a fleet that was split off since. */
  baseline: "own" | "inherited" | "kept";
  /** The hosts that the stop protects in this fleet, or `all`. */
  stopFor: "all" | readonly string[];
  cancelsCatchUp: boolean;
};

export type RollbackPlan = {
  /** Fleets whose newest rollout was planned from a state that is now being rolled back. */
  replan: string[];
  abort: Name[];
  undo: Name[];
  /** The rollouts whose changes are stopped in other rollouts. Empty if the rollout's own stop covers everything. */
  stopped: Name[];
  resets: FleetReset[];
};

export function planRollback(facts: RollbackFacts): RollbackPlan {
  const { rollout, fleets, hasSpread, others, rivals } = facts;
  const later = facts.later.filter(({ isUndone }) => !isUndone);
  const isOvertaken = facts.later.length > 0 || fleets.length > 1 || !facts.isCurrent;
  const splits = splitsOf(facts);
  const proven = splits.filter(({ succeeded }) => succeeded.length > 0);
  return {
    replan: [...(isOvertaken ? fleets : []), ...rivals.map(({ fleet }) => fleet), ...proven.map(({ name }) => name)],
    abort: [...later.filter(({ state }) => !isFinalState(state)), ...rivals],
    undo: [...later, ...splits.flatMap(({ succeeded }) => succeeded)],
    stopped: isOvertaken || others.length > 0 ? [rollout, ...later] : [],
    resets: [
      ...fleets.map((fleet): FleetReset => ({
        fleet,
        baseline: hasSpread ? "own" : "kept",
        stopFor: isOvertaken ? "all" : [],
        cancelsCatchUp: hasSpread,
      })),
      ...others.map((it): FleetReset => ({
        fleet: it.name,
        ...(splits.includes(it) ? { baseline: "inherited", stopFor: "all" } : { baseline: "kept", stopFor: it.hosts }),
        cancelsCatchUp: true,
      })),
    ],
  };
}

/** The fleets that were split off with the change in their good state, and have not replaced it with a rollout of their own. */
export const splitsOf = ({ hasSpread, others }: Pick<RollbackFacts, "hasSpread" | "others">): OtherFleet[] =>
  others.filter(({ isNew, succeeded, hasReturns }) => hasSpread && isNew && (succeeded.length === 0 || hasReturns));

export const stopsFor = ({ stopFor }: FleetReset, stops: readonly Stop[]): Stop[] =>
  stopFor === "all" ? [...stops] : stopsOfHosts(stops, stopFor);

/** The cause that the rollouts in `abort` and `undo` show. */
export const undoneBy = ({ fleet, n }: Name, entry: Attribution): Attribution => ({
  ...entry,
  reason: `undone by the rollback of ${fleet}/${n}${entry.reason && `: ${entry.reason}`}`,
});
