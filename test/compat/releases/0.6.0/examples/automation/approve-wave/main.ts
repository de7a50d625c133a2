// Runs a worker and one workflow. In production, add the workflow and these activities to a worker of your own.
import { fileURLToPath } from "node:url";
import { ApplicationFailure, Client, Connection, WorkflowUpdateFailedError } from "@temporalio/client";
import { loadClientConnectConfig } from "@temporalio/envconfig";
import { NativeConnection, Worker } from "@temporalio/worker";
import { progress, updates, workflowIds, type Control, type ControlRequest } from "myriarch/temporal";
import type { approveAfterCheck } from "./workflows.js";

const [name = "", checkUrl = ""] = process.argv.slice(2);
const [, fleet, n] = /^(.+)\/(\d+)$/.exec(name) ?? [];
if (fleet === undefined || !URL.canParse(checkUrl)) throw new Error("usage: main.js FLEET/N CHECK_URL");

const { connectionOptions, namespace = "myriarch" } = loadClientConnectConfig();
const client = new Client({ connection: await Connection.connect(connectionOptions), namespace });
// Fails at once if there is no such rollout.
await client.workflow.getHandle(workflowIds.rollout(fleet, Number(n))).describe();

const activities = {
  readProgress: (rollout: string) => client.workflow.getHandle(rollout).query(progress),
  // Replace this with your own check.
  check: async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(30_000) })).ok,
  control: async (rollout: string, control: Control, request: ControlRequest) => {
    try {
      return await client.workflow
        .getHandle(rollout)
        .executeUpdate(updates[control], { args: [{ by: "approve-wave", ...request }] });
    } catch (error) {
      // Myriarch refused, for example because the wave needs two people. A retry would not help.
      throw error instanceof WorkflowUpdateFailedError ? ApplicationFailure.nonRetryable(error.cause?.message) : error;
    }
  },
};
export type Activities = typeof activities;

const taskQueue = "approve-wave";
const connection = await NativeConnection.connect(connectionOptions);
const workflowsPath = fileURLToPath(new URL("workflows.js", import.meta.url));
const worker = await Worker.create({ connection, namespace, taskQueue, workflowsPath, activities });
const result = await worker.runUntil(
  client.workflow.execute<typeof approveAfterCheck>("approveAfterCheck", {
    taskQueue,
    workflowId: `approve-wave/${name}`,
    workflowIdConflictPolicy: "USE_EXISTING",
    args: [fleet, Number(n), checkUrl],
  }),
);
console.log(result);
await Promise.all([connection.close(), client.connection.close()]);
