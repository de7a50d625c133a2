/**
 * Evaluates gates on the hosts that a rollout has updated. One activity runs in parallel with the rollout's steps while
 * there is something to check: an unhealthy host, data flow between waves, or the analysis of an ended wave.
 */
import { condition, isCancellation, setHandler } from "@temporalio/workflow";
import { isFinalState } from "../domain/rollout/phases.ts";
import { checkGates } from "../temporal/messages.ts";
import { watchGates } from "./rollout-activities.ts";
import type { RolloutRun } from "./rollout-run.ts";

/** Longer than the time between two data flow checks of a host. */
const IDLE_MS = 90_000;
const QUANTUM_MS = 24 * 3_600_000;
const FINISH_MS = 5_000;

/** `finish` waits until the activity has noticed the rollout's end. */
export function keepGatesRunning(run: RolloutRun): { finish(): Promise<unknown> } {
  const state = { isAsked: false, isWatching: false };
  setHandler(checkGates, () => void (state.isAsked = true));
  const isDue = ({ view } = run): boolean =>
    view?.ending === null &&
    !isFinalState(view.state) &&
    !run.isBehind &&
    (state.isAsked || view.watchesGates === true);
  const watch = async (): Promise<never> => {
    for (;;) {
      await condition(isDue);
      [state.isAsked, state.isWatching] = [false, true];
      const input = { ...run.ref, idleMs: IDLE_MS, quantumMs: QUANTUM_MS };
      run.accept(await watchGates.executeWithOptions({ summary: "keep checking the updated hosts" }, [input]));
      state.isWatching = false;
    }
  };
  // Only a rollout that no longer exists fails the activity. Its next read then fails the workflow.
  watch().catch((error: unknown) => isCancellation(error) || run.reload());
  return {
    finish: async () =>
      state.isWatching && condition(() => !state.isWatching, FINISH_MS, { summary: "stop checking the updated hosts" }),
  };
}
