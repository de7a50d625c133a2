/** Each round of the planner adds to its history, so its periodic check asks for one only if there is work. */
import { MockActivityEnvironment } from "@temporalio/testing";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createPlanner } from "../../../src/activities/plan/plan-changes.ts";
import { createFleetWatcher } from "../../../src/activities/plan/watch-fleets.ts";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { FULL_PASS_MS } from "../../../src/domain/rollout/plan/plan-scope.ts";
import { addMarks } from "../../../src/store/plan/plan-marks.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { eventually } from "../../support/eventually.ts";
import { applySnapshot } from "../../support/worlds/rollout-world.ts";

let database: TestDatabase;
let world: { status: string; asked: number; nowMs: number };
beforeEach(async () => {
  database = await createTestDatabase();
  world = { status: "RUNNING", asked: 0, nowMs: Date.now() };
});
afterEach(() => database.drop());

const describe = async () => {
  world.asked += 1;
  return { runId: "r", status: { name: world.status }, raw: { workflowExecutionInfo: { firstRunId: "r" } } };
};

test.each<[string, () => unknown]>([
  ["a workflow is lost", () => (world.status = "FAILED")],
  ["a change is not urgent", () => addMarks(database.pool, [{ kind: "fleet", key: "f" }])],
  ["a rollout needs a signal", () => database.pool.query("update rollouts set needs_signal = true")],
  ["all fleets are due for a plan", () => (world.nowMs += FULL_PASS_MS)],
])("the planner rests beside a waiting rollout until %s", async (_, change) => {
  const { pool } = database;
  const deps = {
    pool,
    client: {
      workflow: { getHandle: () => ({ describe }) },
      withDeadline: (_at: number, call: () => unknown) => call(),
    },
    listener: { on: () => () => undefined },
    timings: { leastWakeMs: 1, fingerprintMs: 1 },
    now: () => new Date(world.nowMs),
  } as unknown as RolloutDeps;
  await applySnapshot(pool, "c".repeat(40), []);
  const planner = createPlanner(deps);
  const { revision: fingerprint } = await planner.plan(() => undefined);
  await pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, policy) values ('f', 1, 'change', 'key', 'commit', '{}');
     delete from plan_marks`,
  );
  const input = { fingerprint, quantumMs: 0, idleMs: Infinity };
  // A retry does not rest, so that the next wait counts its attempts from one.
  const retried = new MockActivityEnvironment({ attempt: 2 }).run(createFleetWatcher(deps, planner), input);
  expect([await retried, world.asked]).toMatchObject([{ reason: "quantum" }, 0]);
  const watching = new MockActivityEnvironment().run(createFleetWatcher(deps, planner), input);
  await eventually("several checks", () => world.asked > 4);
  await change();
  expect(await watching).toMatchObject({ reason: "quantum" });
});
