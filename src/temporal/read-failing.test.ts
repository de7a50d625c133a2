import type { Client } from "@temporalio/client";
import { expect, test } from "vitest";
import { readFailingWorkflows } from "./read-failing.ts";

test("each check describes all busy workflows, and the next 20 sleeping ones in rotation", async () => {
  const ids = ["busy", ...Array.from({ length: 60 }, (_, i) => `sleeping-${i}`)];
  let described: string[] = [];
  const list = ({ query }: { query: string }) =>
    query.includes("Running") ? ids.map((id) => ({ workflowId: id, runId: id, type: "rollout" })) : [];
  const getHandle = (id: string) => ({
    describe: async () => {
      described.push(id);
      return { status: { name: "RUNNING" }, raw: id === "busy" ? { pendingWorkflowTask: { attempt: 1 } } : {} };
    },
  });
  const client = { workflow: { list, getHandle } } as unknown as Client;
  const check = async (): Promise<string[]> => {
    described = [];
    await readFailingWorkflows(client, new Date());
    return described;
  };
  expect(await check()).toEqual(ids);
  for (const from of [1, 21, 41, 1]) expect(await check()).toEqual(["busy", ...ids.slice(from, from + 20)]);
});
