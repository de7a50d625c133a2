/**
 * Temporal learns of a dead worker from timeouts of 12 to 90 seconds. Whoever killed the worker knows at once, and can have
 * the same retries start now. Shorter timeouts would not do: on a busy machine they also fire for workers that are alive.
 */
import type { Client } from "@temporalio/client";
import { msNumberToTs, optionalTsToMs } from "@temporalio/common/lib/time.js";

/** `temporal.api.enums.v1.PendingActivityState` */
const STARTED = 2;
/** gRPC status */
const NOT_FOUND = 5;
/** An activity that Temporal would not retry this soon is left alone, so that a missing timeout still shows. */
const LONGEST_TIMEOUT_MS = 90_000;

/** Fails the running activity attempts of the worker process `pid`, which must have exited. Returns how many there were. */
export async function releaseTasksOf(client: Client, pid: number): Promise<number> {
  const { workflowService } = client;
  const { namespace } = client.options;
  let released = 0;
  const release = async (workflowId: string): Promise<void> => {
    const execution = { workflowId };
    await workflowService.resetStickyTaskQueue({ namespace, execution });
    const { pendingActivities } = await workflowService.describeWorkflowExecution({ namespace, execution });
    for (const { activityId, state, lastWorkerIdentity, activityOptions } of pendingActivities) {
      const timeoutMs =
        optionalTsToMs(activityOptions?.heartbeatTimeout) || optionalTsToMs(activityOptions?.startToCloseTimeout);
      if (Number(state) !== STARTED || lastWorkerIdentity?.startsWith(`${pid}@`) !== true) continue;
      if (!timeoutMs || timeoutMs > LONGEST_TIMEOUT_MS) continue;
      const failure = {
        message: `worker process ${pid} was killed`,
        applicationFailureInfo: { type: "WorkerKilled", nextRetryDelay: msNumberToTs(1) },
      };
      await workflowService.respondActivityTaskFailedById({
        namespace,
        workflowId,
        activityId: activityId ?? "",
        failure,
      });
      released += 1;
    }
  };
  for await (const { workflowId } of client.workflow.list({ query: "ExecutionStatus = 'Running'" }))
    await release(workflowId).catch((error: { code?: number }) => {
      // the workflow or the activity has ended meanwhile
      if (error.code !== NOT_FOUND) throw error;
    });
  return released;
}
