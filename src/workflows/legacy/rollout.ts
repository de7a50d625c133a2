/**
 * The rollout workflow of releases up to 0.3.0. It replays their histories, and then continues as new with ../rollout.ts.
 * Do not change its commands.
 */
import {
  CancellationScope,
  condition,
  continueAsNew,
  executeChild,
  isCancellation,
  ParentClosePolicy,
  patched,
  proxyActivities,
  sleep,
  workflowInfo,
} from "@temporalio/workflow";
import { ChildWorkflowFailure, TerminatedFailure, WorkflowExecutionAlreadyStartedError } from "@temporalio/common";
import type { RolloutActivities } from "../../activities/rollout/rollouts.ts";
import { decide, outcomeOf, type Next } from "../../domain/rollout/decide.ts";
import { targetText } from "../../domain/explain/describe-next.ts";
import { HOLDS } from "../../domain/rollout/holds.ts";
import { isFinalState, isOver, type FinalState } from "../../domain/rollout/phases.ts";
import { QUEUES, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { createWorkflowState, currentView, type WorkflowState, type View } from "./state.ts";
import type { RolloutInput, RolloutResult, WaveInput, WaveResult } from "../inputs.ts";
import { abortCancelled, CONTINUE_AFTER_SIGNALS, pauseCancelled, settleMessages } from "../controls.ts";
import { RETRY } from "../rollout-activities.ts";
import { CONTINUE_AFTER_EVENTS } from "./wave.ts";

/** Prevents a busy loop when the worker's clock is behind Temporal's. */
const LEAST_WAIT_MS = 1_000;

/** Without this patch, a cancellation ended only the workflow, which the planner then restarted. */
const CANCEL = "cancel-aborts";
const HELD_END = "threshold-holds-the-end";
const PAUSED_END = "pause-holds-the-end";

const short = proxyActivities<RolloutActivities>({ startToCloseTimeout: "1m", retry: RETRY });
const long = proxyActivities<RolloutActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "24h",
  heartbeatTimeout: "12s",
  retry: RETRY,
});

/** When cancelled in Temporal, it first marks the rollout as aborted, so that no further offer is made. */
export async function legacyRollout(input: RolloutInput): Promise<RolloutResult> {
  const workflow = createWorkflowState(input.fleet, input.n);
  try {
    return await drive(workflow, input);
  } catch (error) {
    if (!isCancellation(error) || !patched(CANCEL)) throw error;
    await CancellationScope.nonCancellable(() => endCancelled(workflow));
    throw error;
  }
}

async function endCancelled(workflow: WorkflowState): Promise<void> {
  await abortCancelled(workflow);
  if (!isFinalState(workflow.view?.state ?? "running")) await end(workflow, "aborted", null);
  await currentView(workflow);
  await settleMessages();
}

async function drive(workflow: WorkflowState, input: RolloutInput): Promise<RolloutResult> {
  const { fleet, n, continueAfter = CONTINUE_AFTER_EVENTS } = input;
  for (;;) {
    const view = await currentView(workflow);
    if (mayHandOver(view)) await handOver(workflow);
    const next = nextOf(view);
    switch (next.do) {
      case "prepare":
        await prepare(workflow);
        break;
      case "open_wave":
        await step(
          workflow,
          short.openWave.executeWithOptions({ summary: `start wave ${next.k + 1}` }, [{ fleet, n, k: next.k }]),
        );
        break;
      case "run_wave":
        await runWave(workflow, next.k, "forward");
        break;
      case "drain":
        await runWave(workflow, null, "forward");
        break;
      case "roll_back":
        await rollBack(workflow);
        break;
      case "wait":
        await wait(workflow, next);
        break;
      case "end":
        await end(workflow, next.outcome, null);
        break;
      case "ended":
        await settleMessages();
        // A late retry or rollback may have reopened the rollout.
        if (!workflow.stale) return { state: next.outcome };
        break;
    }
    const isLong = workflowInfo().historyLength > continueAfter || workflow.signals >= CONTINUE_AFTER_SIGNALS;
    if (isLong) {
      await settleMessages();
      await continueAsNew<typeof legacyRollout>(input);
    }
  }
}

const mayHandOver = ({ state }: View): boolean => !isFinalState(state) && patched("hand-over");

/**
 * Continues as new with the current workflow code. This cancels a running wave, which the next run restarts from the
 * database.
 */
async function handOver({ fleet, n }: WorkflowState): Promise<never> {
  await settleMessages();
  return continueAsNew<typeof legacyRollout>({ fleet, n });
}

/** Older rollouts ended after their last wave although a threshold or a pause held them. */
function nextOf(view: View): ReturnType<typeof decide> {
  const next = decide(view);
  const isEnd = next.do === "wait" && view.waves.every(({ state }) => isOver(state));
  if (!isEnd) return next;
  const waits = view.holds.threshold === undefined ? patched(PAUSED_END) : patched(HELD_END);
  return waits ? next : { do: "end", outcome: outcomeOf(view) };
}

/** Uses the activity's result as the current view, unless a message has arrived meanwhile. */
async function step(workflow: WorkflowState, returned: Promise<View>): Promise<void> {
  const view = await returned;
  if (!workflow.stale) workflow.view = view;
}

async function prepare(workflow: WorkflowState): Promise<void> {
  const { fleet, n } = workflow;
  const preparing = long.ensureArtifacts.executeWithOptions({ summary: "fetch, verify and replicate artifacts" }, [
    { fleet, n },
  ]);
  const prepared = await whileRefreshing(workflow, preparing);
  workflow.stale = true;
  if (prepared.state === "failed") await end(workflow, "failed", prepared.because);
}

/** Waits for `work`, and reloads the view after each message. */
async function whileRefreshing<T>(workflow: WorkflowState, work: Promise<T>): Promise<T> {
  const progress = { isOver: false };
  const over = (): void => {
    progress.isOver = true;
  };
  work.then(over, over);
  while (!progress.isOver) {
    await condition(() => progress.isOver || workflow.stale);
    if (!progress.isOver && mayHandOver(await currentView(workflow))) await handOver(workflow);
  }
  return work;
}

/** Runs wave `k` as a child workflow. With a null `k`, the child drains or rolls back the whole rollout. */
async function runWave(workflow: WorkflowState, k: number | null, direction: "forward" | "back"): Promise<WaveResult> {
  const { fleet, n, view } = workflow;
  const holds = HOLDS.filter((hold) => view?.holds[hold] !== undefined).join(",");
  const found = view?.waves.find((one) => one.k === k);
  const name = found?.name ?? (direction === "back" ? "back" : "drain");
  const input: WaveInput = { fleet, n, k, direction, holds };
  const result = await whileRefreshing(
    workflow,
    runChild(
      workflow,
      k === null ? `${WORKFLOW_IDS.rollout(fleet, n)}/wave/${name}` : WORKFLOW_IDS.wave(fleet, n, k),
      input,
      found === undefined ? ALL[direction] : `wave ${found.k + 1} of ${view?.waves.length ?? 0}, ${name}`,
    ),
  );
  // If a message arrived meanwhile, the view that the wave returned may be older than the workflow's.
  if (result.view !== undefined && workflow.view === view && patched("wave-returns-view")) workflow.view = result.view;
  else workflow.stale = true;
  return result;
}

const ALL: Record<WaveInput["direction"], string> = {
  back: "roll back updated hosts",
  forward: "wait for hosts in progress",
};

async function runChild(
  workflow: WorkflowState,
  workflowId: string,
  input: WaveInput,
  what: string,
): Promise<WaveResult> {
  const { fleet, n, view } = workflow;
  for (;;) {
    try {
      return await executeChild<(input: WaveInput) => Promise<WaveResult>>("wave", {
        workflowId,
        args: [input],
        parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
        staticSummary: `fleet ${fleet} → ${targetText(view?.version ?? null)}: ${what}`,
        staticDetails: `Rollout ${n} of fleet ${fleet}: ${what}. For approvals and next steps, see workflow \`${WORKFLOW_IDS.rollout(fleet, n)}\`.`,
      });
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError))
        return recoverFromChildFailure(workflow, what, error);
      // A child of a run that was terminated is still being cancelled.
      await sleep("2s", { summary: "wait for the previous run's wave to end" });
    }
  }
}

/** A terminated wave restarts from the database. A cancelled wave pauses the rollout first. */
async function recoverFromChildFailure(workflow: WorkflowState, what: string, error: unknown): Promise<WaveResult> {
  if (!(error instanceof ChildWorkflowFailure) || CancellationScope.current().consideredCancelled) throw error;
  if (isCancellation(error)) await pauseCancelled(workflow, what);
  else if (!(error.cause instanceof TerminatedFailure)) throw error;
  return { reason: "ending" };
}

async function rollBack(workflow: WorkflowState): Promise<void> {
  const { reason } = await runWave(workflow, null, "back");
  if (reason === "done") await end(workflow, "rolled_back", null);
}

async function wait(workflow: WorkflowState, next: Extract<Next, { do: "wait" }>): Promise<void> {
  const { fleet, n, view } = workflow;
  if (next.for === "window" && view?.state !== "waiting_window") {
    await step(workflow, short.noteWindow.executeWithOptions({ summary: "record the closed window" }, [{ fleet, n }]));
    return;
  }
  const isChanged = (): boolean => workflow.stale || workflow.isFlooded;
  if (next.untilMs === null || next.untilMs >= Number.MAX_SAFE_INTEGER) return condition(isChanged);
  const waitMs = Math.max(LEAST_WAIT_MS, next.untilMs - Date.now());
  const hasChanged = await condition(isChanged, waitMs, { summary: `waiting for: ${next.what}` });
  if (hasChanged) return;
  const ref = { fleet, n };
  if (next.for === "approval")
    await step(workflow, short.expireApproval.executeWithOptions({ summary: "approval timed out" }, [ref]));
  else workflow.stale = true;
}

async function end(workflow: WorkflowState, outcome: FinalState, because: string | null): Promise<void> {
  const { fleet, n } = workflow;
  const ended = short.endRollout.executeWithOptions({ summary: `end: ${outcome}` }, [
    { fleet, n, outcome, because, run: workflow.view?.run },
  ]);
  await step(workflow, ended);
}
