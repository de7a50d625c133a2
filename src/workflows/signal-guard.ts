/**
 * Keeps a malformed signal from blocking a rollout. The SDK fails the workflow task, on every retry, when it cannot decode
 * a payload, or when a name with its reserved prefix reaches the default handler. Such signals are rewritten before the
 * SDK sees them, so that the handlers refuse and audit them.
 */
import {
  defaultPayloadConverter,
  workflowInfo,
  type ActivateInput,
  type WorkflowInterceptorsFactory,
} from "@temporalio/workflow";

type Job = NonNullable<ActivateInput["activation"]["jobs"]>[number];
type Signal = NonNullable<Job["signalWorkflow"]>;

const GUARDED_WORKFLOWS = new Set(["rollout", "catchUp"]);
const RESERVED_PREFIX = /^__(?=temporal_)/;

/** Temporal loads this by its name from the modules in `workflowInterceptorModules`. */
export const interceptors: WorkflowInterceptorsFactory = () => ({
  internals: [
    {
      activate(input, next) {
        if (GUARDED_WORKFLOWS.has(workflowInfo().workflowType))
          for (const { signalWorkflow } of input.activation.jobs ?? []) if (signalWorkflow) repair(signalWorkflow);
        next(input);
      },
    },
  ],
});

function repair(signal: Signal): void {
  signal.signalName = (signal.signalName ?? "").replace(RESERVED_PREFIX, "_");
  try {
    for (const payload of signal.input ?? []) defaultPayloadConverter.fromPayload(payload);
  } catch {
    signal.input = [defaultPayloadConverter.toPayload("undecodable")];
  }
}
