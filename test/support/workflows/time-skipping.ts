/**
 * The time-skipping Temporal server for workflow tests. It has one global clock, so tests that share it must run
 * serially.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import proto from "@temporalio/proto";
import { TestWorkflowEnvironment } from "@temporalio/testing";
import { guardProcess } from "../../../src/embedded/child.ts";
import { findProcesses } from "../../../src/embedded/processes.ts";
import { registerSearchAttributes } from "../../../src/temporal/namespace.ts";
import { ensureTemporalTestServer } from "../../../src/embedded/temporal-program.ts";
import { bundleOf, type Bundle } from "./bundles.ts";
import { quietRuntime } from "./quiet-runtime.ts";

/** Starts a new server with Myriarch's search attributes. It stops on `teardown()`, or when this process exits. */
export async function createTimeSkippingEnvironment(): Promise<TestWorkflowEnvironment> {
  quietRuntime();
  const path = await ensureTemporalTestServer((line) => console.error(line));
  const environment = await TestWorkflowEnvironment.createTimeSkipping({
    server: { executable: { type: "existing-path", path } },
  });
  const port = environment.address.split(":").at(-1) ?? "";
  const unguards = findProcesses((args) => args[0] === path && args.includes(port)).map(({ pid }) =>
    guardProcess(pid, "SIGTERM"),
  );
  const sleep = environment.sleep.bind(environment);
  environment.sleep = async (duration) => {
    await allAtRest(environment);
    await sleep(duration);
  };
  // An upsert of an unregistered search attribute would fail and be retried forever.
  await registerSearchAttributes(environment.connection, environment.namespace ?? "default");
  const teardown = environment.teardown.bind(environment);
  environment.teardown = async () => {
    await teardown();
    for (const unguard of unguards) unguard();
  };
  return environment;
}

const { EventType } = proto.temporal.api.enums.v1;
const TASK_STEPS: Readonly<Record<number, 1 | -1>> = {
  [EventType.EVENT_TYPE_WORKFLOW_TASK_SCHEDULED]: 1,
  [EventType.EVENT_TYPE_WORKFLOW_TASK_COMPLETED]: -1,
  [EventType.EVENT_TYPE_WORKFLOW_TASK_FAILED]: -1,
  [EventType.EVENT_TYPE_WORKFLOW_TASK_TIMED_OUT]: -1,
};
const REST_WITHIN_MS = 60_000;

/**
 * Waits until every workflow is idle. If time skips past a running task's timeout, this server loses the task and its
 * worker hangs.
 */
async function allAtRest({ client, namespace = "default" }: TestWorkflowEnvironment): Promise<void> {
  const isAtRest = async (workflowId: string): Promise<boolean> => {
    const handle = client.workflow.getHandle(workflowId);
    const { events } = await handle.fetchHistory();
    const tasks = (events ?? []).reduce((sum, { eventType }) => sum + (TASK_STEPS[eventType ?? 0] ?? 0), 0);
    const { raw } = await handle.describe();
    return tasks === 0 && (raw.pendingActivities ?? []).length === 0;
  };
  for (const end = performance.now() + REST_WITHIN_MS; performance.now() < end; await nextTurn()) {
    const { executions } = await client.workflowService.listOpenWorkflowExecutions({ namespace });
    const rest = await Promise.all((executions ?? []).map(({ execution }) => isAtRest(execution?.workflowId ?? "")));
    if (rest.every(Boolean)) return;
  }
  throw new Error("a workflow did not come to rest, and the clock was not put forward");
}

export async function openTimeSkipping(): Promise<{
  env: TestWorkflowEnvironment;
  workflowBundle: Bundle;
}> {
  return { env: await createTimeSkippingEnvironment(), workflowBundle: await bundleOf() };
}
