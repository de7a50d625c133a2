/** Which rollout `myrctl rollback FLEET [--to N]` rolls back. */
import type { Ending, RolloutState } from "./phases.ts";

export type PastRollout = {
  fleet: string;
  n: number;
  state: RolloutState;
  ending: Ending | null;
  isRevert: boolean;
  isUndone: boolean;
  /** At least one host was offered this rollout's change. */
  hasBegun: boolean;
  /** The rollout is open, and some of its hosts have an unfinished change already. */
  hasChangedHosts?: boolean;
};
export type RollbackChoice = { rollout: { fleet: string; n: number } } | { because: string };

/**
 * `rollouts`: oldest first, including those under the fleet's former names. `hasUnprovenChange`: see plan/unproven.ts.
 * `firstN`: lower numbers belong to a deleted fleet of the same name.
 */
export function chooseAmong(
  fleet: string,
  rollouts: readonly PastRollout[],
  to?: number,
  hasUnprovenChange = false,
  firstN = 1,
): RollbackChoice {
  const isReached = (one: PastRollout): boolean => !one.isUndone && (one.hasBegun || one.ending === "rollback");
  const last = rollouts.findLast(isReached);
  // Without an unfinished rollout of its own, the fleet got those hosts from another one.
  const brought = rollouts.findLast((one) => one.hasChangedHosts === true && !one.isRevert && !one.isUndone);
  if (to === undefined && brought !== undefined && (last === undefined || last.state === "succeeded"))
    return { rollout: { fleet: brought.fleet, n: brought.n } };
  // Undoing the last success would overshoot the state that the fleet ran before its newest change.
  if (to === undefined && hasUnprovenChange && last?.state === "succeeded")
    return {
      because: `the newest change of fleet ${fleet} has reached no host, so revert it in Git; to undo the rollout before it, run myrctl rollback ${last.fleet}/${last.n} --reason TEXT`,
    };
  if (to === undefined) return choose(last, `no rollout of fleet ${fleet} has changed a host`);
  if (to > 0 && to < firstN) return { because: `rollout ${fleet}/${to} belongs to an earlier fleet of the same name` };
  const own = rollouts.filter((one) => one.fleet === fleet);
  const good = own.find(({ n }) => n === to);
  if (to > 0 && good?.state !== "succeeded")
    return {
      because: `rollout ${fleet}/${to} ${good === undefined ? "does not exist" : `is ${good.state}; --to needs one that succeeded`}`,
    };
  const after = own.filter(({ n }) => n > to);
  const first = after.find(({ state, isRevert }) => state === "succeeded" && !isRevert) ?? after.findLast(isReached);
  if (first !== undefined && after.indexOf(first) !== first.n - Math.max(to + 1, firstN))
    return { because: `history retention has deleted the rollouts after ${fleet}/${to}` };
  return choose(first, `no rollout after ${fleet}/${to} has changed a host`);
}

const choose = (found: PastRollout | undefined, because: string): RollbackChoice =>
  found === undefined ? { because } : { rollout: { fleet: found.fleet, n: found.n } };
