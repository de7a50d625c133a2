/** Helpers for workflow tests: workers, run tracking, replay and history sizes. */
import { Context } from "@temporalio/activity";
import proto from "@temporalio/proto";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { Worker, type ReplayWorkerOptions } from "@temporalio/worker";
import { activatePatches } from "../../../src/server/workflow-options.ts";
import { QUEUES } from "../../../src/temporal/messages.ts";
import { type Bundle } from "./bundles.ts";

type Crew = {
  env: TestWorkflowEnvironment;
  workflowBundle: Bundle;
  activities: object;
  /** The task queues that get activities, besides the workflows' own. */
  queues: readonly string[];
  /** Throttles activity heartbeats, each of which is a request to the server. */
  heartbeat?: { maxHeartbeatThrottleInterval: "1s" | "200ms" };
  maxCachedWorkflows?: number;
};

const withWorkflowWorker = new WeakSet<TestWorkflowEnvironment>();

/**
 * Starting a workflow worker costs a second of CPU, so each server keeps one until teardown. It uses the first caller's
 * bundle.
 */
async function ensureWorkflowWorker({ env, workflowBundle, maxCachedWorkflows = 100 }: Crew): Promise<void> {
  if (withWorkflowWorker.has(env)) return;
  withWorkflowWorker.add(env);
  const options = { connection: env.nativeConnection, taskQueue: QUEUES.control, workflowBundle, maxCachedWorkflows };
  const stop = run([await Worker.create({ ...options, patchActivationCallback: activatePatches(() => true) })]);
  const teardown = env.teardown.bind(env);
  env.teardown = async () => {
    await stop();
    await teardown();
  };
}

function run(workers: readonly Worker[]): () => Promise<void> {
  const running = Promise.all(workers.map((worker) => worker.run()));
  return async () => {
    for (const worker of workers) worker.shutdown();
    await running;
  };
}

/** Runs workflows and these activities. The returned function stops the activities. */
export async function startWorkers(crew: Crew): Promise<() => Promise<void>> {
  await ensureWorkflowWorker(crew);
  const base = { connection: crew.env.nativeConnection, activities: crew.activities, ...crew.heartbeat };
  const queues = [QUEUES.control, ...crew.queues];
  return run(await Promise.all(queues.map((taskQueue) => Worker.create({ ...base, taskQueue }))));
}

/** Runs workflows and these activities while `work` runs. */
export async function withWorkers(crew: Crew, work: () => Promise<unknown>): Promise<void> {
  const stop = await startWorkers(crew);
  try {
    await work();
  } finally {
    await stop();
  }
}

/** Replays the histories on one worker. Returns the error of each, or `undefined` where it replays. */
export async function replayAll(
  options: ReplayWorkerOptions,
  histories: readonly { workflowId: string; history: unknown }[],
): Promise<(Error | undefined)[]> {
  const errors: (Error | undefined)[] = [];
  for await (const { error } of Worker.runReplayHistories(options, histories)) errors.push(error);
  if (errors.length !== histories.length) throw new Error(`replayed ${errors.length} of ${histories.length} histories`);
  return errors;
}

/** Wraps the activities to record the workflow runs that call them. */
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

/** The history size of one run, by default the latest. */
export async function historySize(
  env: TestWorkflowEnvironment,
  workflowId: string,
  runId?: string,
): Promise<{ events: number; bytes: number }> {
  const history = await env.client.workflow.getHandle(workflowId, runId).fetchHistory();
  const bytes = proto.temporal.api.history.v1.History.encode(history).finish().byteLength;
  return { events: history.events?.length ?? 0, bytes };
}
