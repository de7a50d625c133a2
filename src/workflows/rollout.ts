/**
 * A rollout from start to end: prepare the artifacts, run each wave after its window and approval, and roll back if a gate or
 * a user says so. `decide` chooses each step from the stored rows alone, so a lost run continues where it stopped.
 *
 * The steps tell what happened. The plan, failures, holds and controls get an event of their own (rollout-run.ts).
 */
import { CancellationScope, condition, continueAsNew, isCancellation, patched } from "@temporalio/workflow";
import type { Loaded } from "../activities/rollout/read-story.ts";
import { shownState } from "../domain/explain/rollout-status.ts";
import { decide, type Next } from "../domain/rollout/decide.ts";
import { isFinalState, type FinalState } from "../domain/rollout/phases.ts";
import { describeEnd, describeRollback, describeWait, describeWave, waveName } from "../domain/story/describe-step.ts";
import { summaryOf } from "../domain/story/summary-of.ts";
import { abortCancelled, handleControls } from "./controls.ts";
import { keepGatesRunning } from "./gates.ts";
import type { RolloutInput, RolloutResult } from "./inputs.ts";
import { legacyRollout } from "./legacy/rollout.ts";
import { ensureArtifacts, steps } from "./rollout-activities.ts";
import { RolloutRun } from "./rollout-run.ts";
import { createWaveRunner } from "./run-wave.ts";

export async function rollout(input: RolloutInput): Promise<RolloutResult> {
  if (!patched("record-decisions")) return legacyRollout(input);
  const run = new RolloutRun(input);
  const gates = keepGatesRunning(run);
  const runWave = createWaveRunner(run);
  handleControls(run);
  try {
    while (!run.isLong || (await run.staysForRollback())) {
      const view = await run.update();
      const next = decide(view);
      switch (next.do) {
        case "prepare":
          await prepare(run);
          break;
        case "wait":
          await wait(run, view, next);
          break;
        case "open_wave":
          await chooseHosts(run, view, next.k);
          break;
        case "run_wave":
          await runWave(view, { k: next.k, direction: "forward" }, describeWave(view, next.k, run.chosen));
          break;
        case "roll_back": {
          const isDone = await runWave(view, { k: null, direction: "back" }, { summary: describeRollback(view) });
          if (isDone) await end(run, "rolled_back");
          break;
        }
        case "drain":
          await runWave(view, { k: null, direction: "forward" }, { summary: "let the hosts in progress finish" });
          break;
        case "end":
          await end(run, next.outcome);
          break;
        case "ended": {
          await gates.finish();
          // A late retry or rollback may have reopened the rollout.
          const { state, notRolledBack } = await run.settle();
          if (state === next.outcome) return { state: shownState({ state: next.outcome, notRolledBack }) };
          break;
        }
      }
    }
    await run.settle();
  } catch (error) {
    if (isCancellation(error)) await CancellationScope.nonCancellable(() => abort(run));
    throw error;
  }
  return continueAsNew<typeof rollout>({ ...input, recordedId: run.recordedId });
}

async function prepare(run: RolloutRun): Promise<void> {
  const summary = "fetch, verify and replicate artifacts";
  const prepared = await run.during(ensureArtifacts.executeWithOptions({ summary }, [run.ref]));
  run.accept(prepared.view);
  if (prepared.state === "failed") await end(run, "failed", prepared.because);
}

/** Starts the wave, asks for its approval, or skips it if it has no hosts. */
async function chooseHosts(run: RolloutRun, view: Loaded, k: number): Promise<void> {
  const summary = summaryOf(`${waveName(view, k)}: choose hosts`);
  run.accept(await steps.openWave.executeWithOptions({ summary }, [{ ...run.ref, k }]));
}

/** A wait without a deadline still gets a timer of this length, so that Temporal's timeline shows the wait. */
const LONGEST_WAIT_MS = 365 * 86_400_000;
/** Prevents a busy loop when the worker's clock is behind Temporal's. */
const LEAST_WAIT_MS = 1_000;

/** Waits for an approval, a window, offline hosts or the end of a pause. The gates keep running. */
async function wait(run: RolloutRun, view: Loaded, next: Extract<Next, { do: "wait" }>): Promise<void> {
  if (next.for === "window" && view.state !== "waiting_window")
    return run.accept(await steps.noteWindow.executeWithOptions({ summary: "the window has closed" }, [run.ref]));
  const leftMs = (next.untilMs ?? Infinity) - Date.now();
  const isOver = (): boolean => run.isFull || JSON.stringify(decide(run.view ?? view)) !== JSON.stringify(next);
  const summary = summaryOf(describeWait(view, next));
  const timer = condition(isOver, Math.max(LEAST_WAIT_MS, Math.min(leftMs, LONGEST_WAIT_MS)), { summary });
  if (await run.during(timer)) return;
  if (next.for === "approval" && leftMs <= LONGEST_WAIT_MS)
    run.accept(await steps.expireApproval.executeWithOptions({ summary: "the approval timed out" }, [run.ref]));
  else run.reload("the wait is over");
}

async function end(run: RolloutRun, outcome: FinalState, because: string | null = null): Promise<void> {
  const input = { outcome, because, run: run.view?.run };
  const summary = describeEnd(await run.update(), outcome);
  run.accept(await steps.endRollout.executeWithOptions({ summary }, [{ ...input, ...run.ref }]));
}

/** A cancellation in Temporal aborts the rollout in the database first, so that no further offer is made. */
async function abort(run: RolloutRun): Promise<void> {
  await abortCancelled(run);
  if (!isFinalState((await run.update()).state)) await end(run, "aborted");
  await run.settle();
}
