/** Workflows that run exactly once per installation. The workflow ID makes them unique; there is no election. */
import type { Client } from "@temporalio/client";
import type { Logger } from "pino";
import { startUnlessRunning } from "../activities/start-workflows.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { Pool } from "../store/database.ts";
import { forgetParkedWait, readParkedWorkflows } from "../store/parked-waits.ts";
import { QUEUES, waitEnded, WORKFLOW_IDS } from "../temporal/messages.ts";

/** The longest time until an ended or lost singleton is restarted. */
const KEEP_MS = 30_000;

export type Singleton = { type: string; workflowId: string; args: [object]; summary: string };

type Settings = { gitops: Pick<ServerSettings["gitops"], "pollIntervalMs"> };

export const singletons = ({ gitops }: Settings): Singleton[] => [
  { type: "reconcile", workflowId: WORKFLOW_IDS.reconcile, args: [{}], summary: "Plans rollouts and catch-up" },
  { type: "sweeps", workflowId: WORKFLOW_IDS.sweeps, args: [{}], summary: "Runs the jobs that belong to no rollout" },
  {
    type: "artifactReplication",
    workflowId: WORKFLOW_IDS.artifactReplication,
    args: [{}],
    summary: "Replicates every artifact to every depot",
  },
  {
    type: "artifactRetention",
    workflowId: WORKFLOW_IDS.artifactRetention,
    args: [{}],
    summary: "Removes unused releases",
  },
  { type: "historyRetention", workflowId: WORKFLOW_IDS.historyRetention, args: [{}], summary: "Deletes old history" },
  {
    type: "releaseDiscovery",
    workflowId: WORKFLOW_IDS.releaseDiscovery,
    args: [{}],
    summary: "Checks for new releases",
  },
  {
    type: "noticeWatch",
    workflowId: WORKFLOW_IDS.noticeWatch,
    args: [{}],
    summary: "Checks for expiring certificates and tokens, and verifies the audit log",
  },
  {
    type: "gitSync",
    workflowId: WORKFLOW_IDS.gitSync,
    args: [{ pollIntervalMs: gitops.pollIntervalMs }],
    summary: `Polls the Git repository every ${gitops.pollIntervalMs / 1000} s`,
  },
];

/** Starts the singletons that are not running. Safe for all replicas to call. */
export async function startSingletons(client: Client, settings: Settings, hasGit = true): Promise<void> {
  for (const { type, workflowId, args, summary: staticSummary } of singletons(settings)) {
    if (workflowId === WORKFLOW_IDS.gitSync && !hasGit) continue;
    await startUnlessRunning(client, type, { taskQueue: QUEUES.control, workflowId, args, staticSummary });
  }
}

/**
 * Wakes workflows that were parked by release 0.3.0, in which a worker waited on their behalf. If that worker was
 * killed, they would sleep for up to 15 minutes.
 */
export async function wakeParkedWorkflows({ pool, client }: { pool: Pool; client: Client }): Promise<void> {
  for (const workflowId of await readParkedWorkflows(pool)) {
    await client.workflow.getHandle(workflowId).signal(waitEnded, {});
    await forgetParkedWait(pool, workflowId);
  }
}

/** Keeps restarting singletons that have ended. The returned function stops that and awaits the last start. */
export function keepSingletons(start: () => Promise<void>, log: Pick<Logger, "warn">): () => Promise<void> {
  let running: Promise<void> | undefined;
  const timer = setInterval(() => {
    running ??= start()
      .catch((err: unknown) => log.warn({ err }, "failed to start the background workflows; retrying"))
      .finally(() => {
        running = undefined;
      });
  }, KEEP_MS);
  timer.unref();
  return async () => {
    clearInterval(timer);
    await running;
  };
}
