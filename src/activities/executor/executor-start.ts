/**
 * Starts the workflow `executor/<id>` for each new job, on a PostgreSQL notification or at the next sweep. Every worker
 * does this, and the workflow id removes duplicates. Jobs wait while Temporal is down.
 */
import type { Client } from "@temporalio/client";
import { CHANNELS } from "../../domain/channels.ts";
import type { Pool } from "../../store/database.ts";
import { noteJobStarted, unstartedJobs } from "../../store/offer/executor-jobs.ts";
import { QUEUES, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { keepSweeping, type SweepDeps } from "../notify/notify-start.ts";
import { startOnce } from "../start-workflows.ts";

const BATCH = 100;

type StarterDeps = SweepDeps & { pool: Pool; client: Client; now: () => Date };

/** Starts the workflow of each unfinished job that is new, or whose last start was long ago. */
async function startJobs({ pool, client, now }: StarterDeps): Promise<void> {
  for (;;) {
    const jobs = await unstartedJobs(pool, now(), BATCH);
    for (const { id, fleet, n } of jobs) {
      await startOnce(() =>
        client.workflow.start("executorJob", {
          workflowId: WORKFLOW_IDS.executorJob(id),
          taskQueue: QUEUES.control,
          args: [{ id, fleet, n }],
          staticSummary: `fleet ${fleet}: executor job`,
        }),
      );
      await noteJobStarted(pool, id, now());
    }
    if (jobs.length < BATCH) return;
  }
}

/** Keeps starting jobs. The returned function stops that and waits for the last start. */
export const keepStartingJobs = (deps: StarterDeps): (() => Promise<void>) =>
  keepSweeping(deps, CHANNELS.executors, () => startJobs(deps), "executor jobs");
