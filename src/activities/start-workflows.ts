/** Starts and signals workflows from activities. Starts are idempotent: "already started" counts as success. */
import {
  WorkflowExecutionAlreadyStartedError,
  WorkflowNotFoundError,
  type Client,
  type WorkflowStartOptions,
} from "@temporalio/client";
import { platformText, type ArtifactRef } from "../domain/artifact/asset.ts";
import { poke, QUEUES, refresh, WORKFLOW_IDS, workflowIdOf } from "../temporal/messages.ts";

/** Starts the fetch of one artifact unless one is running. */
export async function startFetch(client: Client, ref: ArtifactRef): Promise<void> {
  await startUnlessRunning(client, "artifactFetch", {
    workflowId: fetchId(ref),
    taskQueue: QUEUES.control,
    args: [ref],
    staticSummary: `${ref.distribution} v${ref.version} ${platformText(ref)}`,
  });
}

export async function startRollbackFetch(client: Client, ref: ArtifactRef): Promise<void> {
  const workflowId = WORKFLOW_IDS.rollbackFetch(ref.distribution, ref.version, platformText(ref));
  await startOnce(() => client.workflow.start("rollbackFetch", { workflowId, taskQueue: QUEUES.control, args: [ref] }));
}

const fetchId = (ref: ArtifactRef): string =>
  WORKFLOW_IDS.artifactFetch(ref.distribution, ref.version, platformText(ref));

export const isFetchRunning = (client: Client, ref: ArtifactRef): Promise<boolean> => isRunning(client, fetchId(ref));

/**
 * For callers that repeat a start. Temporal stores a history even for a start that it rejects as a duplicate, and keeps
 * it for 60 days.
 */
export async function startUnlessRunning(client: Client, type: string, options: WorkflowStartOptions): Promise<void> {
  if (!(await isRunning(client, options.workflowId))) await startOnce(() => client.workflow.start(type, options));
}

export async function isRunning(client: Client, workflowId: string): Promise<boolean> {
  try {
    return (await client.workflow.getHandle(workflowId).describe()).status.name === "RUNNING";
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return false;
    throw error;
  }
}

export async function startOnce(start: () => Promise<unknown>): Promise<boolean> {
  try {
    await start();
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}

/** Wakes the planner; starts it if there is none. */
export async function pokeReconcile(client: Client, cause: string): Promise<void> {
  await client.workflow.signalWithStart("reconcile", {
    workflowId: WORKFLOW_IDS.reconcile,
    taskQueue: QUEUES.control,
    args: [{}],
    signal: poke,
    signalArgs: [{ cause }],
    staticSummary: "plan rollouts and catch-up",
  });
}

type Startable = {
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  commit: string;
  version: string | null;
  run: number;
};

/**
 * Starts the workflow of an open rollout, with a summary for the Temporal UI. Returns false if it is already running.
 */
export async function startRollout(client: Client, it: Startable): Promise<boolean> {
  if (it.kind === "catch_up") return startOnce(() => client.workflow.start("catchUp", catchUpOf(it.fleet)));
  const to = it.version === null ? "configuration" : `v${it.version}`;
  return startOnce(() =>
    client.workflow.start("rollout", {
      workflowId: WORKFLOW_IDS.rollout(it.fleet, it.n),
      taskQueue: QUEUES.control,
      args: [{ fleet: it.fleet, n: it.n }],
      memo: { run: it.run },
      staticSummary: `fleet ${it.fleet} → ${to}`,
      staticDetails: `Rollout ${it.n} of fleet ${it.fleet}, commit ${it.commit.slice(0, 12)}`,
    }),
  );
}

/**
 * Wakes a rollout that is ending or whose window has opened. A workflow that waits for an approval, a window or a user
 * does not watch its rows, an abort can be stored during a Temporal outage, and Temporal's clock may differ from ours.
 * Idempotent, and harmless if the workflow has just ended.
 */
export async function tellChanged(
  client: Client,
  name: Pick<Startable, "fleet" | "n">,
  cause: "ending" | "window" | "promotion",
): Promise<void> {
  try {
    await client.workflow.getHandle(workflowIdOf(name)).signal(refresh, { cause });
  } catch (error) {
    if (!(error instanceof WorkflowNotFoundError)) throw error;
  }
}

/** Wakes the catch-up of a fleet with a signal, so that one that is just ending sees the new work. */
export async function wakeCatchUp(client: Client, fleet: string): Promise<void> {
  await client.workflow.signalWithStart("catchUp", {
    ...catchUpOf(fleet),
    signal: refresh,
    signalArgs: [{ cause: "planned" }],
  });
}

const catchUpOf = (fleet: string) => ({
  workflowId: WORKFLOW_IDS.catchUp(fleet),
  taskQueue: QUEUES.control,
  args: [{ fleet }] as [object],
  staticSummary: `fleet ${fleet}: catch-up`,
});
