/** A long-lived catch-up keeps each run's history small, whether hosts return together or one by one. */
import { randomUUID } from "node:crypto";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { QUEUES, refresh } from "../../src/temporal/messages.ts";
import { createMemoryRollout, type MemoryRollout } from "../support/fakes/memory-rollout.ts";
import { openTimeSkipping } from "../support/workflows/time-skipping.ts";
import { historySize, noteRuns, withWorkers } from "../support/workflows/workflow-run.ts";
import { type Bundle } from "../support/workflows/bundles.ts";

const MOST_EVENTS = 2_000;
const MOST_BYTES = 4 * 1024 ** 2;

let env: TestWorkflowEnvironment;
let workflowBundle: Bundle;
beforeAll(async () => void ({ env, workflowBundle } = await openTimeSkipping()));
afterAll(() => env.teardown());

type Activities = MemoryRollout["activities"];

/**
 * Fakes `hosts` pending hosts, with at most `cap` in flight. Like the real activity, `observeWave` returns when a tenth
 * of the slots are free.
 */
function hostsOf(hosts: number, cap: number) {
  const memory = createMemoryRollout({ waves: [{ name: "catch-up" }], now: () => env.currentTimeMs() });
  const at = { pending: hosts, inFlight: 0, done: 0, most: 0 };
  const activities: Partial<Activities> = {
    loadRollout: async (ref) => ({
      ...(await memory.activities.loadRollout(ref)),
      n: 0,
      kind: "catch_up",
      inFlight: at.inFlight,
    }),
    openOffers: async ({ limit }) => {
      const opened = Math.min(limit, cap - at.inFlight, at.pending);
      at.pending -= opened;
      at.inFlight += opened;
      at.most = Math.max(at.most, at.inFlight);
      return { opened, cancelled: 0 };
    },
    observeWave: async () => {
      const ended = at.pending === 0 ? at.inFlight : Math.ceil(cap / 10);
      at.inFlight -= ended;
      at.done += ended;
      return { reason: at.pending + at.inFlight === 0 ? "done" : "slots_free", holds: "", counts: {} };
    },
  };
  return { at, activities: { ...memory.activities, ...activities } };
}

/** Runs a catch-up to completion, and returns the history size of each workflow run. */
async function catchUp(asked: object, signals: number): Promise<{ events: number; bytes: number }[]> {
  const { activities, runs } = noteRuns(asked);
  const workflowId = `catch-up/${randomUUID()}`;
  await withWorkers({ env, workflowBundle, activities, queues: [QUEUES.observe] }, async () => {
    const options = { workflowId, taskQueue: QUEUES.control, args: [{ fleet: "demo" }] as [object] };
    const handle = await env.client.workflow.start("catchUp", options);
    // The planner signals the catch-up once a minute, even while it is busy.
    for (let i = 0; i < signals; i += 1)
      await env.client.workflow.getHandle(workflowId).signal(refresh, { cause: "planned" });
    await handle.result();
  });
  return Promise.all([...runs].map(([runId, id]) => historySize(env, id, runId)));
}

test.each([
  [350, 1],
  [1_000, 100],
])(
  "%d hosts, %d at once: no host is missed, and every run's history is small [V30]",
  async (hosts, cap) => {
    const { at, activities } = hostsOf(hosts, cap);
    const runs = await catchUp(activities, 10);
    expect(at).toEqual({ pending: 0, inFlight: 0, done: hosts, most: cap });
    const events = Math.max(...runs.map((run) => run.events));
    const bytes = Math.max(...runs.map((run) => run.bytes));
    expect(events).toBeLessThan(MOST_EVENTS);
    expect(bytes).toBeLessThan(MOST_BYTES);
    // With one host at a time, the workflow must continue as new at least twice.
    if (cap === 1) expect(runs.length).toBeGreaterThan(2);
  },
  900_000,
);
