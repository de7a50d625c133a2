/** The planner's wait for a change that needs a plan. */
import { Context } from "@temporalio/activity";
import { hasLossWork } from "../../store/fleet/host-losses.ts";
import { fetchForWaiting } from "../rollout/prepare-artifacts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { createSuccession, repeatRounds } from "../rounds.ts";
import { needsKeeper } from "./ensure-workflows.ts";
import type { Planner } from "./plan-changes.ts";

/**
 * Changes during the first `restMs` are planned only after that time. A signal to the workflow (a commit or a version
 * choice) skips this delay. Work that is not urgent is checked every `quantumMs`. Without any, the wait lasts `idleMs`,
 * because each round of the planner adds to its history.
 */
export type WatchFleetsInput = { fingerprint: string; quantumMs: number; restMs?: number; idleMs?: number };
/** `isParked`: only in histories of release 0.3.0. */
export type Watched = { reason: "changed" | "quantum"; fingerprint: string; isParked?: true };

export function createFleetWatcher(deps: RolloutDeps, planner: Planner): (input: WatchFleetsInput) => Promise<Watched> {
  const succeed = createSuccession();
  return ({ fingerprint, quantumMs, restMs = 0, idleMs = 0 }) => {
    const isReplaced = succeed();
    let checkMs = quantumMs;
    return repeatRounds<Watched>(deps, async ({ at, elapsedMs }) => {
      if (elapsedMs < restMs) return { nextMs: at.getTime() + restMs - elapsedMs };
      if (await planner.isDue(fingerprint)) return { result: { reason: "changed", fingerprint } };
      const ended = { result: { reason: "quantum", fingerprint } } as const;
      if (isReplaced()) return ended;
      if (elapsedMs < checkMs) return { nextMs: null };
      // Otherwise the restarts of a whole hour would add up to "keeps failing".
      if (Context.current().info.attempt > 1) return ended;
      checkMs = elapsedMs + quantumMs;
      // If the check throws, the round's own activities show the error.
      return elapsedMs >= idleMs || (await needsRound(deps, planner).catch(() => true)) ? ended : { nextMs: null };
    });
  };
}

/** It never plans: a cancelled watcher can overlap the next round, and only one plan may run at a time. */
async function needsRound(deps: RolloutDeps, planner: Planner): Promise<boolean> {
  if ((await planner.hasWork()) || (await hasLossWork(deps.pool, deps.now())) || (await needsKeeper(deps))) return true;
  await fetchForWaiting(deps);
  return false;
}
