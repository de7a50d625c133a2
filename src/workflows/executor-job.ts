/**
 * Carries out one job for an executor that is not the updater: one long activity, whatever the number of hosts. Its rows are
 * the truth; a run that was lost or terminated is started again from them (docs/adr/0015).
 */
import { proxyActivities, setCurrentDetails } from "@temporalio/workflow";
import type { ExecutorActivities } from "../activities/executor/executor-run.ts";
import { QUEUES } from "../temporal/messages.ts";

export type ExecutorJobInput = { id: string; fleet: string; n: number };

const { runExecutorJob } = proxyActivities<ExecutorActivities>({
  taskQueue: QUEUES.executor,
  startToCloseTimeout: "24h",
  heartbeatTimeout: "15s",
  // it ends with its rows: what is retried is our database
  retry: { initialInterval: "1s", maximumInterval: "30s" },
});

export async function executorJob({ id, fleet, n }: ExecutorJobInput): Promise<void> {
  setCurrentDetails(`Runs an executor job for ${n === 0 ? "the catch-up" : `rollout ${n}`} of fleet ${fleet}.`);
  await runExecutorJob.executeWithOptions({ summary: "run the executor job" }, [id]);
}
