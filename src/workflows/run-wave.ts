/** Runs a wave as a child workflow of its rollout, and receives the decisions that the wave signals. */
import {
  ApplicationFailure,
  ChildWorkflowFailure,
  TerminatedFailure,
  WorkflowExecutionAlreadyStartedError,
} from "@temporalio/common";
import {
  CancellationScope,
  condition,
  executeChild,
  isCancellation,
  ParentClosePolicy,
  patched,
  setHandler,
  sleep,
  workflowInfo,
} from "@temporalio/workflow";
import type { Loaded } from "../activities/rollout/read-story.ts";
import { describeNext } from "../domain/explain/describe-next.ts";
import { escapeMarkdown } from "../domain/escape-markdown.ts";
import { decide } from "../domain/rollout/decide.ts";
import { holdsText } from "../domain/rollout/holds.ts";
import { ROLLOUT_STATES } from "../domain/rollout/phases.ts";
import { describeHealthWait, waveName, type StepText } from "../domain/story/describe-step.ts";
import { summaryOf } from "../domain/story/summary-of.ts";
import { decided, WORKFLOW_IDS } from "../temporal/messages.ts";
import { pauseCancelled } from "./controls.ts";
import { WAVE_FAILED, type WaveInput, type WaveResult } from "./inputs.ts";
import { brief } from "./rollout-activities.ts";
import type { RolloutRun } from "./rollout-run.ts";
import { inheritedAttributes } from "./show.ts";
import { wave } from "./wave.ts";

type Scope = Pick<WaveInput, "k" | "direction">;
/** Returns whether the wave is done. Otherwise the rollout must decide again. */
export type RunWave = (view: Loaded, scope: Scope, text: StepText) => Promise<boolean>;

export function createWaveRunner(run: RolloutRun): RunWave {
  const { fleet, n } = run;
  // A reset changes `runId`, which would make the replay take another path.
  const runId = workflowInfo().originalExecutionRunId;
  let isRunning = false;
  // The signaled view never decides a step, because the wave's result replaces it first.
  setHandler(decided, (message) => {
    const isOurs = isRunning && message?.runId === runId;
    run.accept(isOurs && isViewOf(run.view, message.view) ? message.view : undefined);
  });
  return async (view, { k, direction }, text) => {
    const part = direction === "back" ? "back" : "drain";
    const name = k === null ? part.replace("back", "rollback") : waveName(view, k);
    const waitsFor = describeHealthWait(view, direction);
    const story = { name, waitsFor, only: text.only, recordedId: run.recordedId, runId };
    const input: WaveInput = { fleet, n, k, direction, holds: holdsText(view.holds), story };
    const id = k === null ? `${WORKFLOW_IDS.rollout(fleet, n)}/wave/${part}` : WORKFLOW_IDS.wave(fleet, n, k);
    isRunning = true;
    const child = runChild(run, id, input, text).finally(() => (isRunning = false));
    // Continuing as new cancels the wave, which the next run starts again from its rows.
    const isCut = condition(() => !isRunning || run.isFull);
    const result = await run.during(Promise.race([child, isCut.then(() => (isRunning ? undefined : child))]));
    run.accept(result?.view);
    return result?.reason === "done";
  };
}

/**
 * Validates a signaled view. Anyone with access to Temporal can send a signal, and a malformed view would fail every
 * workflow task.
 */
function isViewOf(known: Loaded | null, sent: unknown): sent is Loaded {
  try {
    const view = sent as Loaded;
    const { events = [], lastId = 0, plan } = view.story ?? {};
    const isSame = (["fleet", "n", "commit", "version"] as const).every((key) => view[key] === known?.[key]);
    const texts = [describeNext(view), ...events.map(({ summary }) => summaryOf(summary)), decide(view).do];
    return (
      isSame && ROLLOUT_STATES.includes(view.state) && Number.isSafeInteger(lastId) && !plan && texts.every(Boolean)
    );
  } catch {
    return false;
  }
}

async function runChild(run: RolloutRun, workflowId: string, input: WaveInput, text: StepText): Promise<WaveResult> {
  const hosts = text.hosts === undefined ? "" : `Hosts: ${escapeMarkdown(text.hosts)}. `;
  const parentId = WORKFLOW_IDS.rollout(run.fleet, run.n);
  for (;;) {
    try {
      return await executeChild(wave, {
        workflowId,
        args: [input],
        parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
        typedSearchAttributes: inheritedAttributes(),
        staticSummary: summaryOf(text.summary),
        staticDetails: `${hosts}The history of workflow \`${parentId}\` has the failures and holds of this wave.`,
      });
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) return recover(run, workflowId, error);
      await sleep("2s", { summary: "wait for the previous run's wave to end" });
    }
  }
}

/** A failed wave has a result. A terminated one restarts from the database. A cancelled one pauses the rollout first. */
async function recover(run: RolloutRun, workflowId: string, error: unknown): Promise<WaveResult> {
  if (!(error instanceof ChildWorkflowFailure)) throw error;
  const { cause } = error;
  if (cause instanceof ApplicationFailure && cause.type === WAVE_FAILED) return cause.details?.[0] as WaveResult;
  if (CancellationScope.current().consideredCancelled) throw error;
  if (!isCancellation(error) && !(cause instanceof TerminatedFailure)) throw error;
  if (isCancellation(error) || (await wasCancelledFirst(run, workflowId)))
    await pauseCancelled(run, `wave ${workflowId}`);
  return { reason: "ending" };
}

const wasCancelledFirst = async ({ fleet, n }: RolloutRun, workflowId: string): Promise<boolean> =>
  patched("lost-cancel") &&
  brief.wasCancelled.executeWithOptions({ summary: "the wave was terminated" }, [workflowId, { fleet, n }]);
