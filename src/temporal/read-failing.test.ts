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

test.each([
  [100, 5],
  [101, 2],
])("%i running workflows are listed %i times in five checks", async (length, times) => {
  let lists = 0;
  const running = Array.from({ length }, (_, i) => ({ workflowId: `w${i}`, runId: `w${i}`, type: "rollout" }));
  const list = ({ query }: { query: string }) => (query.includes("Running") ? (lists++, running) : []);
  const getHandle = () => ({ describe: async () => ({ status: { name: "RUNNING" }, raw: {} }) });
  const client = { workflow: { list, getHandle } } as unknown as Client;
  for (const seconds of [0, 15, 30, 45, 60]) await readFailingWorkflows(client, new Date(seconds * 1000));
  expect(lists).toBe(times);
});

test.each([
  [{ applicationFailureInfo: { type: "WorkerShutdown" } }, 0],
  [{ applicationFailureInfo: { type: "Error" } }, 1],
  [{ timeoutFailureInfo: {} }, 1],
])("an activity in its fifth attempt after %j makes %i workflows failing", async (lastFailure, count) => {
  const list = ({ query }: { query: string }) =>
    query.includes("Running") ? [{ workflowId: "w", runId: "w", type: "artifactReplication" }] : [];
  const raw = { pendingActivities: [{ attempt: 5, state: 1, lastFailure }] };
  const getHandle = () => ({ describe: async () => ({ status: { name: "RUNNING" }, raw }) });
  const client = { workflow: { list, getHandle } } as unknown as Client;
  expect(await readFailingWorkflows(client, new Date())).toHaveLength(count);
});
