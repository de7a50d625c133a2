/** Worker observability: workflow and activity IDs on log lines, and spans if tracing is on. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Info } from "@temporalio/activity";
import { ApplicationFailure } from "@temporalio/common";
import type { ActivityInterceptorsFactory, InjectedSinks } from "@temporalio/worker";
import { isFailure } from "../domain/errors.ts";
import { ROOT, subjectIn, subjectOfResult, subjectOfWorkflow, type RecordWork } from "../domain/trace.ts";
import type { EndSinks } from "../workflows/report-end.ts";

const running = new AsyncLocalStorage<object>();

/** Returns a copy of the current activity's IDs. Empty outside an activity. */
export const activityIds = (): object => ({ ...running.getStore() });

/**
 * Makes each activity attempt's IDs available to `activityIds`, and records a span if the attempt belongs to a commit.
 */
export const observeActivities =
  (record: RecordWork | undefined): ActivityInterceptorsFactory =>
  ({ info, cancellationSignal }) => ({
    inbound: {
      execute(input, next) {
        const { workflowExecution, activityType, attempt } = info;
        const ids = {
          workflowId: workflowExecution?.workflowId,
          runId: workflowExecution?.runId,
          activityType,
          attempt,
        };
        const begun = { info, input: input.args[0], startMs: Date.now() };
        const outcome = running.run({ ...ids, ...subjectIn(begun.input) }, () => next(input));
        if (record !== undefined)
          outcome.then(
            (result) => recordAttempt(record, { ...begun, result }),
            // A cancellation is not an error: it is how watchers normally end.
            (error: unknown) =>
              recordAttempt(record, cancellationSignal.aborted ? begun : { ...begun, error: typeOf(error) }),
          );
        return outcome;
      },
    },
  });

type Attempt = { info: Info; input: unknown; startMs: number; result?: unknown; error?: string };

function recordAttempt(record: RecordWork, { info, input, result, startMs, error }: Attempt): void {
  const { workflowId = "", runId = "" } = info.workflowExecution ?? {};
  const ofWorkflow = subjectOfWorkflow(workflowId);
  const subject = ofWorkflow ?? subjectIn(input) ?? subjectOfResult(result);
  if (subject === undefined) return;
  const work = { kind: "internal", subject, startMs, endMs: Date.now() } as const;
  if (info.activityType === "fetchRevision") record({ ...work, name: "commit", key: ROOT, attributes: {} });
  const attributes = { ...runAttributes(workflowId, runId), "temporal.attempt": info.attempt };
  record({ ...work, name: `activity ${info.activityType}`, parent: ofWorkflow && runId, attributes, error });
}

/** The worker's side of `workflows/report-end.ts`. */
export const observeWorkflows = (record: RecordWork | undefined): InjectedSinks<EndSinks> => ({
  runs: {
    ended: {
      fn({ workflowId, workflowType, runId, runStartTime, parent }, outcome) {
        const subject = subjectOfWorkflow(workflowId);
        if (subject === undefined) return;
        record?.({
          name: `workflow ${workflowType}`,
          kind: "internal",
          subject,
          key: runId,
          parent: parent && subjectOfWorkflow(parent.workflowId) && parent.runId,
          startMs: runStartTime.getTime(),
          endMs: Date.now(),
          attributes: { ...runAttributes(workflowId, runId), "temporal.outcome": outcome },
          error: outcome === "failed" ? "WorkflowFailed" : undefined,
        });
      },
    },
  },
});

const runAttributes = (workflowId: string, runId: string) => ({
  "temporal.workflow_id": workflowId,
  "temporal.run_id": runId,
});

function typeOf(error: unknown): string {
  if (isFailure(error)) return error.code;
  if (error instanceof ApplicationFailure) return error.type ?? error.name;
  return error instanceof Error ? error.name : "Error";
}
