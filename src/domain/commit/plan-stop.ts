/** What a pause, abort or rollback of a commit does in one fleet. */
import { plural } from "../plural.ts";
import { isFinalState } from "../rollout/phases.ts";
import type { CommitControl } from "./commit-state.ts";
import { isAnyKept } from "./change-outcome.ts";
import { isStopped, nameOf, type FleetFacts, type FleetRollout } from "./fleet-progress.ts";

export type Carrier = Pick<FleetRollout, "fleet" | "n" | "state" | "ending" | "holds" | "isUndone">;
export type StopFacts = Pick<FleetFacts, "fleet" | "outcome" | "hosts" | "plan" | "nextN"> & { carriers: Carrier[] };
export type Step =
  | { action: CommitControl; rollout: Carrier; message: string }
  | { action: "hold" | "none" | "refused"; rollout: Carrier | undefined; message: string };

/**
 * The rollouts that carry the change in a fleet without hosts. `rollouts` are those since the commit arrived, oldest
 * first. A successful one counts only if `isProven`, because it may have updated no host.
 */
export function carriersWithoutHosts(
  rollouts: readonly (Carrier & { isCurrent: boolean })[],
  isProven: boolean,
): Carrier[] {
  if (isProven) return rollouts.filter(({ state }) => state === "succeeded").slice(0, 1);
  return rollouts
    .slice(-1)
    .filter(({ isCurrent, state }) => isCurrent && state !== "succeeded" && state !== "superseded");
}

/** `refusals`: for each carrier that cannot be rolled back, the reason. */
export function planStop(control: CommitControl, facts: StopFacts, refusals: ReadonlyMap<Carrier, string>): Step {
  const { carriers } = facts;
  const rollback = control === "rollback" ? planRollback(facts, refusals) : undefined;
  if (rollback !== undefined) return rollback;
  // Pausing or aborting a rollback would keep the change on its hosts.
  const open = carriers.findLast((one) => !isFinalState(one.state) && !isStopped(one));
  if (open === undefined) return planWithoutRollout(facts);
  if (control === "rollback") return { action: "abort", rollout: open, message: "no host has the change yet" };
  return { action: control, rollout: open, message: "stops new offers" };
}

/**
 * Refuses an abort or rollback in a fleet that another commit may have changed. A pause is allowed, because it is easy
 * to undo.
 */
export function planInDoubt(step: Step): Step {
  if (step.action !== "abort" && step.action !== "rollback") return step;
  const command = `myrctl ${step.action} ${nameOf(step.rollout)} --reason TEXT`;
  const message = `another commit may have changed this fleet; to include it, run ${command}`;
  return { action: "refused", rollout: step.rollout, message };
}

function planRollback(
  { carriers, hosts, outcome }: StopFacts,
  refusals: ReadonlyMap<Carrier, string>,
): Step | undefined {
  // After a success, the change is part of the state that later rollouts would return to.
  const succeeded = carriers.find(({ state }) => state === "succeeded");
  const rollout = succeeded ?? carriers.findLast((one) => !refusals.has(one) || one.ending === "rollback");
  if (rollout !== undefined && !refusals.has(rollout))
    return {
      action: "rollback",
      rollout,
      message: "rolls back the whole rollout, with any other commits in it and any later rollouts of the fleet",
    };
  const named = rollout ?? carriers.at(-1);
  const message = (named && refusals.get(named)) ?? "no rollout brought the change; revert it in Git";
  if (rollout?.ending !== "rollback" && hosts.updated > 0) return { action: "refused", rollout: named, message };
  // The refusal's message explains how to undo the later changes too.
  if (rollout?.ending !== "rollback")
    return succeeded && outcome === "replaced" ? { action: "none", rollout, message } : undefined;
  const isResumed = carriers.some(
    ({ state, ending, holds }) => !isFinalState(state) && ending === null && holds.earlier_stop === undefined,
  );
  return isResumed ? undefined : { action: "none", rollout, message };
}

function planWithoutRollout({ fleet, outcome, carriers, hosts, plan }: StopFacts): Step {
  const rollout = carriers.at(-1);
  if (rollout !== undefined && isStopped(rollout)) return { action: "none", rollout, message: "already stopped" };
  if (!isAnyKept(outcome)) return { action: "none", rollout, message: "Git no longer has the change" };
  if (plan !== "planned" && rollout?.state !== "succeeded")
    return {
      action: "hold",
      rollout: undefined,
      message: "not started; its rollout will start paused, unless it is a revert",
    };
  const waiting = outcome === "kept" ? hosts.pending + hosts.offline : 0;
  if (waiting === 0) return { action: "none", rollout, message: "already finished; only a rollback undoes it" };
  const message = `catch-up will still bring the change to ${plural(waiting, "host")}; to stop it, run myrctl pause ${fleet}/0`;
  return { action: "refused", rollout, message };
}
