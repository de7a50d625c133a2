/** The planner's wait for a change that needs a plan. */
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { createSuccession, repeatRounds } from "../rounds.ts";
import type { Planner } from "./plan-changes.ts";

/**
 * Changes during the first `restMs` are planned only after that time. A signal to the workflow (a commit or a version
 * choice) skips this delay.
 */
export type WatchFleetsInput = { fingerprint: string; quantumMs: number; restMs?: number };
/** `isParked`: only in histories of release 0.3.0. */
export type Watched = { reason: "changed" | "quantum"; fingerprint: string; isParked?: true };

export function createFleetWatcher(deps: RolloutDeps, planner: Planner): (input: WatchFleetsInput) => Promise<Watched> {
  const succeed = createSuccession();
  return ({ fingerprint, quantumMs, restMs = 0 }) => {
    const isReplaced = succeed();
    return repeatRounds<Watched>(deps, async ({ at, elapsedMs }) => {
      if (elapsedMs < restMs) return { nextMs: at.getTime() + restMs - elapsedMs };
      if (await planner.isDue(fingerprint)) return { result: { reason: "changed", fingerprint } };
      return elapsedMs >= quantumMs || isReplaced() ? { result: { reason: "quantum", fingerprint } } : { nextMs: null };
    });
  };
}
