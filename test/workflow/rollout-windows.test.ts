/** How the rollout workflow waits for maintenance windows, on the time-skipping server. */
import { randomUUID } from "node:crypto";
import type { WorkflowHandle } from "@temporalio/client";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Window } from "../../src/domain/rollout/policy.ts";
import type { WindowRules } from "../../src/domain/rollout/window/window-gate.ts";
import { DAY_MS, DAYS, windowsAt } from "../../src/domain/rollout/window/windows.ts";
import { controlUpdates, QUEUES, refresh, type Control } from "../../src/temporal/messages.ts";
import type { RolloutInput, RolloutResult } from "../../src/workflows/inputs.ts";
import { createMemoryRollout, type MemoryRollout, type MemoryWave } from "../support/fakes/memory-rollout.ts";
import { openTimeSkipping } from "../support/workflows/time-skipping.ts";
import { replayAll, withWorkers } from "../support/workflows/workflow-run.ts";
import { eventually } from "../support/eventually.ts";
import { type Bundle } from "../support/workflows/bundles.ts";

let env: TestWorkflowEnvironment;
let workflowBundle: Bundle;
beforeAll(async () => void ({ env, workflowBundle } = await openTimeSkipping()));
const histories: { workflowId: string; history: unknown }[] = [];
afterAll(() => env.teardown());
afterAll(async () => {
  expect(await replayAll({ workflowBundle }, histories)).toEqual(histories.map(() => undefined));
});

const MIN = 60_000;
/** The tolerance for clock skew and activity duration. */
const SOON = 2 * MIN;
type Handle = WorkflowHandle<(input: RolloutInput) => Promise<RolloutResult>>;
type Running = { memory: MemoryRollout; handle: Handle; rules: WindowRules };

/** A daily two-hour window that opens `opensMin` minutes from now, by the test server's clock. */
async function windowIn(opensMin: number, timezone = "UTC"): Promise<WindowRules> {
  const nowMs = await env.currentTimeMs();
  const clock = (min: number): string =>
    new Date(nowMs + min * MIN).toLocaleTimeString("en-GB", { timeZone: timezone, hour: "2-digit", minute: "2-digit" });
  const window: Window = { days: [...DAYS], start: clock(opensMin), end: clock(opensMin + 120), timezone };
  return { windows: [window], healthWaitMs: 0 };
}

async function run(
  waves: MemoryWave[],
  rules: WindowRules,
  work: (at: Running) => Promise<void>,
  /** How far the clock of activities is behind Temporal's. */
  behindMs = 0,
): Promise<void> {
  const memory = createMemoryRollout({
    waves,
    windows: rules,
    now: async () => (await env.currentTimeMs()) - behindMs,
  });
  const { activities } = memory;
  const heartbeat = { maxHeartbeatThrottleInterval: "1s" } as const;
  await withWorkers({ env, workflowBundle, activities, queues: [QUEUES.observe], heartbeat }, async () => {
    const handle: Handle = await env.client.workflow.start("rollout", {
      workflowId: `rollout/demo/${randomUUID()}`,
      taskQueue: QUEUES.control,
      args: [{ fleet: "demo", n: 1 }],
    });
    await work({ memory, handle, rules });
    histories.push({ workflowId: handle.workflowId, history: await handle.fetchHistory() });
  });
}

const control = (handle: Handle, name: Control, reason = "a look first"): Promise<unknown> =>
  handle.executeUpdate(controlUpdates[name], { args: [{ by: "ada", reason }] });
const eventsOf = async (handle: Handle): Promise<number> => (await handle.fetchHistory()).events?.length ?? 0;
const opensAfter = ({ windows }: WindowRules, ms: number): number => {
  const at = windowsAt(windows, ms);
  return at.open ? ms : (at.opensMs ?? 0);
};

test.each(["UTC", "Australia/Lord_Howe", "America/Santiago", "Asia/Kolkata"])(
  "in %s a rollout starts when its window opens, and adds no events while it waits [V45]",
  async (zone) => {
    const rules = await windowIn(10 * 60, zone);
    await run([{ name: "rest" }], rules, async ({ memory, handle }) => {
      await eventually("it waits", () => memory.state() === "waiting_window");
      const opensMs = opensAfter(rules, await env.currentTimeMs());
      const before = await eventsOf(handle);
      expect(await handle.result()).toEqual({ state: "succeeded" });
      const [first] = memory.started;
      expect(first?.atMs).toBeGreaterThanOrEqual(opensMs);
      expect((first?.atMs ?? 0) - opensMs).toBeLessThan(SOON);
      expect((await eventsOf(handle)) - before).toBeLessThan(80);
    });
  },
);

test("if a worker's clock is behind, the window is checked every second until it opens there too", async () => {
  const rules = await windowIn(60);
  await run(
    [{ name: "rest" }],
    rules,
    async ({ memory, handle }) => {
      await eventually("it waits", () => memory.state() === "waiting_window");
      const before = await eventsOf(handle);
      expect(await handle.result()).toEqual({ state: "succeeded" });
      expect((await eventsOf(handle)) - before).toBeLessThan(250);
    },
    10_000,
  );
});

test("an approval that comes while the window is closed is kept, and the wave begins with the next opening", async () => {
  const rules = await windowIn(-30);
  await run([{ name: "canary" }, { name: "rest", approval: "required" }], rules, async ({ memory, handle }) => {
    await eventually("it waits for a person", () => memory.state() === "waiting_approval");
    await env.sleep("3h");
    const askedMs = await env.currentTimeMs();
    await control(handle, "approve");
    expect(await handle.result()).toEqual({ state: "succeeded" });
    const second = memory.started.find(({ k }) => k === 1);
    const opensMs = opensAfter(rules, askedMs);
    expect(opensMs).toBeGreaterThan(askedMs + 10 * 60 * MIN);
    expect(second?.atMs).toBeGreaterThanOrEqual(opensMs);
    expect((second?.atMs ?? 0) - opensMs).toBeLessThan(SOON);
  });
});

describe("while a rollout waits for a window", () => {
  test("a newer change ends it at once, with no host started", async () => {
    await run([{ name: "rest" }], await windowIn(10 * 60), async ({ memory, handle }) => {
      await eventually("it waits", () => memory.state() === "waiting_window");
      memory.supersede();
      await handle.signal(refresh, { cause: "a newer change" });
      expect(await handle.result()).toEqual({ state: "superseded" });
      expect(memory.started).toEqual([]);
    });
  });

  test("abort ends it at once", async () => {
    await run([{ name: "rest" }], await windowIn(10 * 60), async ({ memory, handle }) => {
      await eventually("it waits", () => memory.state() === "waiting_window");
      await control(handle, "abort");
      expect(await handle.result()).toEqual({ state: "aborted" });
      expect(memory.started).toEqual([]);
    });
  });

  test("a pause outlasts the opening; resume outside a window waits for the next one", async () => {
    const rules = await windowIn(60);
    await run([{ name: "rest" }], rules, async ({ memory, handle }) => {
      await eventually("it waits", () => memory.state() === "waiting_window");
      await control(handle, "pause");
      await env.sleep("4h");
      expect(memory.state()).toBe("paused");
      expect(memory.started).toEqual([]);
      const resumedMs = await env.currentTimeMs();
      await control(handle, "resume");
      expect(await handle.result()).toEqual({ state: "succeeded" });
      const [first] = memory.started;
      expect((first?.atMs ?? 0) - resumedMs).toBeGreaterThan(20 * 60 * MIN);
      expect((first?.atMs ?? 0) - resumedMs).toBeLessThan(DAY_MS);
    });
  });
});
