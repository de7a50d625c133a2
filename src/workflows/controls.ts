/**
 * The signals and updates that control a rollout or a catch-up. The database is the source of truth: a message only writes to
 * it, through one activity and exactly once. The workflow then decides from the rows.
 */
import {
  allHandlersFinished,
  ApplicationFailure,
  condition,
  currentUpdateInfo,
  setDefaultSignalHandler,
  setHandler,
  uuid4,
  workflowInfo,
} from "@temporalio/workflow";
import type { Loaded, RolloutRef } from "../activities/rollout/read-story.ts";
import type { RolloutActivities } from "../activities/rollout/rollouts.ts";
import { shownState } from "../domain/explain/rollout-status.ts";
import { isFinalState } from "../domain/rollout/phases.ts";
import { readControlRequest } from "../domain/rollout/read-control-request.ts";
import { signalKey } from "../domain/rollout/trace-signals.ts";
import {
  CONTROLS,
  controlSignals,
  controlUpdates,
  progress,
  signalKindOf,
  type Control,
  type ControlAnswer,
} from "../temporal/messages.ts";
import { createControlQueue } from "./control-queue.ts";
import { brief } from "./rollout-activities.ts";
import { createUnknownSignalHandler } from "./unknown-signals.ts";

type SentControl = Parameters<RolloutActivities["applyControl"]>[0];
export type Controlled = {
  readonly fleet: string;
  readonly n: number;
  readonly ref: RolloutRef;
  /** Null until the rollout has been loaded. */
  view: Loaded | null;
  /** The number of signals that this run has received. The workflow continues as new long before Temporal's limit. */
  signals: number;
  /** True if an unknown signal brought the run to its signal limit. A waiting loop must then continue as new. */
  isFlooded: boolean;
  afterControl(view: Loaded): void;
};
/** Only the legacy workflows pass these. Both are off when a history of release 0.1.0 is replayed. */
type Features = { isOrdered: boolean; auditsUnknown: () => boolean };

/** Far below Temporal's limit of 10,000 signals per run. */
export const CONTINUE_AFTER_SIGNALS = 200;

/**
 * Sets the control handlers. Call it after setting the other handlers and before the first await, because signals may
 * already be queued.
 */
export function handleControls(workflow: Controlled, features?: Features): void {
  const { isOrdered = true, auditsUnknown = () => true } = features ?? {};
  const inOrder = createControlQueue(isOrdered, features === undefined);
  let ordinal = 0;
  const onControl = async (control: Control, request: unknown): Promise<void> => {
    workflow.signals += 1;
    ordinal += 1;
    const key = signalKey("signal", workflowInfo().runId, ordinal);
    await inOrder(control, () => bySignal(workflow, control, request, key));
  };
  const onUnknown = createUnknownSignalHandler(workflow, auditsUnknown, () => {
    workflow.signals += 1;
    workflow.isFlooded = workflow.signals >= CONTINUE_AFTER_SIGNALS;
  });
  const onAny = (name: string, request?: unknown): Promise<void> =>
    signalKindOf(name) === "signal" ? onControl(name as Control, request) : onUnknown(name, request);
  // The default handler comes first: named handlers get queued signals grouped by name, which would reorder them.
  if (isOrdered) setDefaultSignalHandler(onAny);
  for (const control of CONTROLS) {
    setHandler(controlSignals[control], (request) => onControl(control, request));
    setHandler(controlUpdates[control], (request) => inOrder(control, () => byUpdate(workflow, control, request)), {
      validator: (request) => checkRequest(workflow, control, request),
    });
  }
  if (!isOrdered) setDefaultSignalHandler(onAny);
  setHandler(progress, () => workflow.view && { ...workflow.view, state: shownState(workflow.view) });
}

/** A signal has no response, so the activity audits an invalid one as refused. */
async function bySignal(workflow: Controlled, control: Control, sent: unknown, key: string): Promise<void> {
  const { by, wave, reason, acceptLoss, reapply, extraKeys, unreadable } = readControlRequest(sent);
  const call: SentControl = {
    ...workflow.ref,
    control,
    key,
    originalRun: workflowInfo().originalExecutionRunId,
    principal: "temporal-signal",
    claimed: by,
    via: "signal",
    wave,
    reason,
    acceptLoss,
    reapply,
    extraKeys,
    unreadable,
  };
  const { view } = await brief.applyControl.executeWithOptions({ summary: `apply the ${control} signal` }, [call]);
  workflow.afterControl(view);
}

/** The activity reads the caller from the stored request, because the sender of an update is not authenticated. */
async function byUpdate(workflow: Controlled, control: Control, sent: unknown): Promise<ControlAnswer> {
  const { by, wave, reason, request, acceptLoss, reapply, extraKeys, unreadable } = readControlRequest(sent);
  const call: SentControl = {
    ...workflow.ref,
    control,
    key: currentUpdateInfo()?.id ?? "",
    originalRun: workflowInfo().originalExecutionRunId,
    principal: "temporal-update",
    claimed: by,
    via: "update",
    wave,
    reason,
    acceptLoss,
    reapply,
    extraKeys,
    unreadable,
    request,
  };
  const { applied, view } = await brief.applyControl.executeWithOptions({ summary: `apply the ${control} request` }, [
    call,
  ]);
  workflow.afterControl(view);
  if (applied.outcome === "refused")
    throw ApplicationFailure.create({ type: applied.code, message: applied.because, nonRetryable: true });
  const { changed, state, message } = applied;
  return { changed, state, message };
}

/** Treats a cancellation in Temporal as an abort, audited as `temporal-cancel`. Call it in a non-cancellable scope. */
export async function abortCancelled(workflow: Controlled): Promise<void> {
  await applyCancel(workflow, "abort", "its workflow was cancelled in Temporal");
}

/** Pauses the rollout after its wave or catch-up workflow was cancelled in Temporal. */
export async function pauseCancelled(workflow: Controlled, what: string): Promise<void> {
  await applyCancel(workflow, "pause", `the workflow of ${what} was cancelled in Temporal`);
}

async function applyCancel(workflow: Controlled, control: "abort" | "pause", reason: string): Promise<void> {
  const call: SentControl = {
    ...workflow.ref,
    control,
    key: `cancel/${uuid4()}`,
    principal: "temporal-cancel",
    via: "cancel",
    reason,
  };
  const { view } = await brief.applyControl.executeWithOptions({ summary: `apply the cancellation as ${control}` }, [
    call,
  ]);
  workflow.afterControl(view);
}

/**
 * Rejects an invalid update before it enters the history. The activity does the remaining checks on the locked row,
 * because the workflow's copy may be stale.
 */
function checkRequest(workflow: Controlled, control: Control, sent: unknown): void {
  const refuse = (type: string, message: string): never => {
    throw ApplicationFailure.create({ type, message, nonRetryable: true });
  };
  const { wave, unreadable } = readControlRequest(sent);
  if (unreadable !== undefined) refuse("invalid_request", unreadable);
  const { view } = workflow;
  if (view === null) return;
  if (isFinalState(view.state)) refuse("control_conflict", `the rollout has ended (${shownState(view)})`);
  if (control === "approve" && wave !== undefined && !view.waves.some(({ name }) => name === wave))
    refuse("control_conflict", `there is no wave ${wave}`);
}

/** Waits for all message handlers. Call it before the run ends or continues as new. */
export const settleMessages = (): Promise<void> => condition(allHandlersFinished);
