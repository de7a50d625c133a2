/** Signals singleton workflows, with a timeout. */
import type { Client } from "@temporalio/client";
import { poke, WORKFLOW_IDS } from "../../temporal/messages.ts";

const WITHIN_MS = 2_000;

const createWaker =
  (workflowId: string) =>
  (client: Client) =>
  (cause: string): Promise<void> =>
    client.withDeadline(Date.now() + WITHIN_MS, () => client.workflow.getHandle(workflowId).signal(poke, { cause }));

/**
 * Wakes the Git sync. Rejects if Temporal does not respond in two seconds or the sync is not running; the webhook
 * delivery stays stored.
 */
export const createGitSyncWaker = createWaker(WORKFLOW_IDS.gitSync);
/** Wakes the planner. If this rejects, the planner still checks for changes at least once a minute. */
export const createPlannerWaker = createWaker(WORKFLOW_IDS.reconcile);
/** Wakes replication. If this rejects, the workflow's watchdog starts replication some minutes later. */
export const createReplicationWaker = createWaker(WORKFLOW_IDS.artifactReplication);

/** Temporal accepts a signal without a worker. This rejects then, so that no response says that the work has started. */
export const needingWorker =
  (hasWorker: () => Promise<boolean>, wake: (cause: string) => Promise<void>) =>
  async (cause: string): Promise<void> => {
    await wake(cause);
    if (!(await hasWorker())) throw new Error("no worker is available");
  };
