/** Workflows on a test server: the workers that carry them out, the runs that they had, and how much each has left. */
import { Context } from "@temporalio/activity";
import proto from "@temporalio/proto";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { Worker } from "@temporalio/worker";
import { QUEUES } from "../../../src/temporal/messages.ts";
import { type Bundle } from "./bundles.ts";

type Crew = {
  env: TestWorkflowEnvironment;
  workflowBundle: Bundle;
  activities: object;
  /** Where else activities run than beside the workflows. */
  queue: string;
  /** For workers whose activities tell of themselves; every heartbeat of skipped time is a message. */
  heartbeat?: { maxHeartbeatThrottleInterval: "1s" };
};

/** While `work` runs, workflows and activities are carried out; both workers have ended when this is over. */
export async function withWorkers(
  { env, workflowBundle, activities, queue, heartbeat }: Crew,
  work: () => Promise<unknown>,
): Promise<void> {
  const base = { connection: env.nativeConnection, activities, ...heartbeat } as const;
  const control = await Worker.create({ ...base, taskQueue: QUEUES.control, workflowBundle });
  const other = await Worker.create({ ...base, taskQueue: queue });
  const running = other.run();
  try {
    await control.runUntil(work);
  } finally {
    other.shutdown();
    await running;
  }
}

/** The same activities, and the runs that asked for one, by their id, with the workflow of each. */
export function noteRuns(activities: object): { activities: object; runs: Map<string, string> } {
  const runs = new Map<string, string>();
  const noted = Object.entries(activities).map(([name, activity]) => [
    name,
    (...args: never[]) => {
      const { workflowExecution } = Context.current().info;
      if (workflowExecution !== undefined) runs.set(workflowExecution.runId, workflowExecution.workflowId);
      return (activity as (...args: never[]) => unknown)(...args);
    },
  ]);
  return { activities: Object.fromEntries(noted) as object, runs };
}

/** Of the history of one run; the newest without `runId`. */
export async function historySize(
  env: TestWorkflowEnvironment,
  workflowId: string,
  runId?: string,
): Promise<{ events: number; bytes: number }> {
  const history = await env.client.workflow.getHandle(workflowId, runId).fetchHistory();
  const bytes = proto.temporal.api.history.v1.History.encode(history).finish().byteLength;
  return { events: history.events?.length ?? 0, bytes };
}
