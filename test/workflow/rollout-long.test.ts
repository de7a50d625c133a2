/** Workflow histories stay far below Temporal's limits, however long or large a rollout is. */
import { randomUUID } from "node:crypto";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { RolloutActivities } from "../../src/activities/rollout/rollouts.ts";
import { controlUpdates, QUEUES } from "../../src/temporal/messages.ts";
import type { RolloutInput, RolloutResult } from "../../src/workflows/inputs.ts";
import { createMemoryRollout, type MemoryRollout, type MemoryWave } from "../support/fakes/memory-rollout.ts";
import { openTimeSkipping } from "../support/workflows/time-skipping.ts";
import { historySize, noteRuns, withWorkers } from "../support/workflows/workflow-run.ts";
import { eventually } from "../support/eventually.ts";
import { type Bundle } from "../support/workflows/bundles.ts";

const HOURS = 60 * 24;
const ROLLOUT_EVENTS = 500;
const WAVE_EVENTS = 2_000;
const BYTES = 4 * 1024 ** 2;

let env: TestWorkflowEnvironment;
let workflowBundle: Bundle;
beforeAll(async () => void ({ env, workflowBundle } = await openTimeSkipping()));
afterAll(() => env.teardown());

type Activities = MemoryRollout["activities"] & Pick<RolloutActivities, "measureAnalysis">;
type Start = {
  id: string;
  /**
   * Waits for the rollout's result. Time skips automatically only after this call; until then, only `env.sleep` skips
   * it.
   */
  result: () => Promise<RolloutResult>;
  control: (control: "pause" | "resume" | "approve") => Promise<unknown>;
};

/**
 * Runs a rollout with the activity overrides in `wave`. Maps the ID of each run that called an activity to its workflow
 * ID.
 */
async function run(
  memory: MemoryRollout,
  wave: Partial<Activities>,
  work: (at: Start) => Promise<void>,
): Promise<Map<string, string>> {
  const { activities, runs } = noteRuns({ ...memory.activities, ...wave });
  await withWorkers({ env, workflowBundle, activities, queues: [QUEUES.observe] }, async () => {
    const handle = await env.client.workflow.start<(input: RolloutInput) => Promise<RolloutResult>>("rollout", {
      workflowId: `rollout/demo/${randomUUID()}`,
      taskQueue: QUEUES.control,
      args: [{ fleet: "demo", n: 1 }],
    });
    await work({
      id: handle.workflowId,
      result: () => handle.result(),
      control: (name) => handle.executeUpdate(controlUpdates[name], { args: [{ by: "ada", reason: "test" }] }),
    });
  });
  return runs;
}

/** The number of runs and the largest history of any run, separately for the rollout workflow and its waves. */
async function largest(runs: ReadonlyMap<string, string>): Promise<Record<"rollout" | "wave", Size>> {
  const most = { rollout: { runs: 0, events: 0, bytes: 0 }, wave: { runs: 0, events: 0, bytes: 0 } };
  for (const [runId, workflowId] of runs) {
    const { events, bytes } = await historySize(env, workflowId, runId);
    const at = most[workflowId.includes("/wave/") ? "wave" : "rollout"];
    at.runs += 1;
    at.events = Math.max(at.events, events);
    at.bytes = Math.max(at.bytes, bytes);
  }
  return most;
}
type Size = { runs: number; events: number; bytes: number };

const memoryOf = (waves: MemoryWave[]): MemoryRollout =>
  createMemoryRollout({ waves, now: () => env.currentTimeMs(), approvalTimeoutMs: 86_400_000 });

test("a rollout paused mid-wave for 60 days keeps every run below 2,000 events, and can resume [V30]", async () => {
  const memory = memoryOf([{ name: "all" }]);
  memory.gate.open = false;
  let hours = 0;
  const observeWave: Activities["observeWave"] = async (input) => {
    // Simulate the real activity returning after an hour without changes.
    if (memory.state() === "paused" && input.holds !== "" && hours < HOURS) {
      hours += 1;
      return { reason: "quantum", holds: input.holds, counts: {} };
    }
    return memory.activities.observeWave(input);
  };
  const runs = await run(memory, { observeWave }, async ({ control, result }) => {
    await eventually("the wave runs", () => memory.waves()[0] === "running");
    await control("pause");
    // Wait one simulated day at a time, because all 60 can exceed one timeout on a slow machine.
    for (let day = 1; day * 24 <= HOURS; day += 1) await eventually(`day ${day} is over`, () => hours >= day * 24);
    memory.gate.open = true;
    await control("resume");
    expect(await result()).toEqual({ state: "succeeded" });
  });
  const most = await largest(runs);
  expect(most.wave.runs).toBeGreaterThan(3);
  expect(most.wave.events).toBeLessThan(WAVE_EVENTS);
  expect(most.rollout.events).toBeLessThan(ROLLOUT_EVENTS);
}, 900_000);

test("a 60-day pause during an approval wait adds no events, and the approval does not time out", async () => {
  const memory = memoryOf([{ name: "canary" }, { name: "rest", approval: "required" }]);
  const runs = await run(memory, {}, async ({ control, result }) => {
    await eventually("it waits", () => memory.state() === "waiting_approval");
    await control("pause");
    const before = await env.currentTimeMs();
    await env.sleep("60 days");
    expect((await env.currentTimeMs()) - before).toBeGreaterThan(59 * 86_400_000);
    expect(memory.state()).toBe("paused");
    await control("approve");
    await control("resume");
    expect(await result()).toEqual({ state: "succeeded" });
  });
  const most = await largest(runs);
  expect(most.rollout).toMatchObject({ runs: 1 });
  expect(most.rollout.events).toBeLessThan(ROLLOUT_EVENTS);
});

test("a long analysis continues as new, and takes each measurement once", async () => {
  const [CHECKS, COUNT] = [10, 45];
  const memory = memoryOf([{ name: "all" }]);
  const taken: string[] = [];
  const dueIn = (round: number) =>
    Array.from({ length: CHECKS }, (_, i) => ({
      check: `c${i}`,
      provider: "p",
      dueMs: round,
      number: round + 1,
      count: COUNT,
    }));
  const observeWave: Activities["observeWave"] = async (input) => {
    const round = taken.length / CHECKS;
    if (round >= COUNT) return memory.activities.observeWave(input);
    return { reason: "analysis", holds: "", counts: {}, due: dueIn(round) };
  };
  const measureAnalysis: Activities["measureAnalysis"] = async ({ k, check, dueMs }) => {
    taken.push(`${k} ${check} ${dueMs}`);
    return { outcome: "discarded", message: "" };
  };
  const runs = await run(memory, { observeWave, measureAnalysis }, async ({ result }) => {
    expect(await result()).toEqual({ state: "succeeded" });
  });
  const all = Array.from({ length: COUNT }, (_, round) => dueIn(round).map(({ check }) => `0 ${check} ${round}`));
  expect(taken.toSorted()).toEqual(all.flat().toSorted());
  const most = await largest(runs);
  expect(most.wave.runs).toBeGreaterThan(1);
  expect(most.wave.events).toBeLessThan(WAVE_EVENTS);
}, 900_000);

test("histories stay small for 10,000 hosts with at most 100 in flight, which gives the smallest batches [V30][F14]", async () => {
  const CAP = 100;
  const sizes = [100, 900, 4_000, 5_000];
  const memory = memoryOf(sizes.map((size, k) => ({ name: `w${k}`, size })));
  const left = sizes.map((pending) => ({ pending, inFlight: 0 }));
  const openOffers: Activities["openOffers"] = async ({ k, limit }) => {
    const at = left[k ?? -1] ?? { pending: 0, inFlight: 0 };
    const opened = Math.min(limit, CAP - at.inFlight, at.pending);
    at.pending -= opened;
    at.inFlight += opened;
    return { opened, cancelled: 0 };
  };
  const observeWave: Activities["observeWave"] = async (input) => {
    const at = left[input.k ?? -1] ?? { pending: 0, inFlight: 0 };
    // The real activity returns when a tenth of the slots are free.
    at.inFlight -= at.pending === 0 ? at.inFlight : CAP / 10;
    if (at.pending + at.inFlight === 0) return memory.activities.observeWave(input);
    return { reason: "slots_free", holds: "", counts: {} };
  };
  const runs = await run(memory, { openOffers, observeWave }, async ({ result }) => {
    expect(await result()).toEqual({ state: "succeeded" });
  });
  expect(memory.updated()).toBe(10_000);
  const most = await largest(runs);
  expect(most.rollout.events).toBeLessThan(ROLLOUT_EVENTS);
  expect(most.wave.events).toBeLessThan(WAVE_EVENTS);
  expect(Math.max(most.rollout.bytes, most.wave.bytes)).toBeLessThan(BYTES);
}, 900_000);
