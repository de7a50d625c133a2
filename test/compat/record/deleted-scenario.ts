/**
 * Adds two fleets whose #2 was waiting for an approval when its workflow was deleted in Temporal.
 *
 *   deleted   the release has restarted the workflow, and paused the rollout
 *   vanished  the server had stopped by then, so the next release must do that
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Client, Connection, WorkflowNotFoundError } from "@temporalio/client";
import { eventually } from "../../support/eventually.ts";
import type { OnEnd } from "../support/installation.ts";
import { untilStates, type Standalone } from "../support/standalone.ts";

export async function connectToTemporal(path: string, onEnd: OnEnd): Promise<Client> {
  const { temporal } = JSON.parse(await readFile(join(path, "data/ports.json"), "utf8")) as { temporal: number };
  const connection = await Connection.connect({ address: `127.0.0.1:${temporal}` });
  onEnd(() => connection.close());
  return new Client({ connection });
}

export async function deleteWorkflow(client: Client, workflowId: string): Promise<void> {
  const { runId } = await client.workflow.getHandle(workflowId).describe();
  const { namespace } = client.options;
  await client.workflowService.deleteWorkflowExecution({ namespace, workflowExecution: { workflowId, runId } });
  const run = client.workflow.getHandle(workflowId, runId);
  const isGone = (): Promise<boolean> =>
    run.describe().then(
      () => false,
      (error: unknown) => error instanceof WorkflowNotFoundError,
    );
  await eventually(`the deletion of ${workflowId}`, isGone, 300_000, { pause: () => delay(400) });
}

export async function playDeletedScenario(it: Standalone, onEnd: OnEnd): Promise<void> {
  await untilStates(it, { "deleted/2": "waiting_approval", "vanished/2": "waiting_approval" });
  await deleteWorkflow(await connectToTemporal(it.path, onEnd), "rollout/deleted/2");
  await untilStates(it, { "deleted/2": "paused operator" });
}
