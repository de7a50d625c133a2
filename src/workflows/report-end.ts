/**
 * Notifies the worker when a run ends, so that it can record the run's trace span. A sink adds nothing to the history
 * and is not called during replay.
 */
import {
  ContinueAsNew,
  isCancellation,
  proxySinks,
  TemporalFailure,
  type WorkflowInterceptorsFactory,
} from "@temporalio/workflow";

export type EndSinks = { runs: { ended(outcome: "completed" | "continued" | "cancelled" | "failed"): void } };

const { runs } = proxySinks<EndSinks>();

/** Temporal loads this by its name from the modules in `workflowInterceptorModules`. */
export const interceptors: WorkflowInterceptorsFactory = () => ({
  inbound: [
    {
      execute(input, next) {
        const result = next(input);
        // Not awaited: one more await could change the order of commands in recorded histories.
        result.then(() => runs.ended("completed"), reportThrown);
        return result;
      },
    },
  ],
});

/** Reports only errors that end the run. Any other error fails just the workflow task. */
function reportThrown(error: unknown): void {
  if (error instanceof ContinueAsNew) runs.ended("continued");
  else if (isCancellation(error)) runs.ended("cancelled");
  else if (error instanceof TemporalFailure) runs.ended("failed");
}
