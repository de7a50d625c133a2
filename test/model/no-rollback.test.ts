/** Hosts that could not be rolled back wait for a user, and a rollback is not undone by accident. */
import { describe, expect, test } from "vitest";
import { listRollouts } from "../../src/store/rollout/rollouts.ts";
import { readDatabaseMetrics } from "../../src/store/views/metrics.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, AT_ONCE, DAY, helpersOf, must, UNGATED } from "./support/examples.ts";
import { INSTALLED } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";
import { mentioning } from "../support/mentioning.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);

const [UNSIGNED, NEW] = [{ version: "0.150.0" }, { version: "0.162.0" }];
const holdsOf = (rollout = world.newest): string[] => Object.keys(must(rollout).holds);
const shown = async () => (await readViews(database.pool, must(world.newest), world.clock.tick())).api;

/** Three hosts run a version without an archive, and a commit upgrades them. */
async function upgrade(policy = UNGATED): Promise<void> {
  world = await World.create(database, { hosts: 0 });
  for (let i = 0; i < 3; i += 1) await world.join(UNSIGNED);
  await world.commit(UNSIGNED);
  await world.commit({ ...NEW, policy });
  await world.wait(DAY);
}

describe("hosts run a version without an archive", () => {
  test("no host is upgraded until one resume with a reason, which also covers later hosts [C29]", async () => {
    await upgrade();
    expect([count(UNSIGNED), holdsOf()]).toEqual([3, ["no_rollback"]]);
    expect(await shown()).toMatchObject({ reason: mentioning(UNSIGNED.version, 3), advice: { primary: null } });
    expect((await world.explain(must(world.hosts[0]))).todo).toContain("upload");
    expect(await world.control("resume", { reason: "" })).toMatchObject({ code: "reason_required" });
    await accept("resume");
    expect([count(NEW), world.newest?.state]).toEqual([3, "succeeded"]);
    await world.join({ version: "0.151.0", isAdopted: true });
    await world.wait(DAY);
    expect(count(NEW)).toBe(4);
  });

  test("the resume of a pause does not accept it", async () => {
    await upgrade();
    await accept("pause");
    await accept("resume");
    await world.wait(DAY);
    expect([count(UNSIGNED), holdsOf()]).toEqual([3, ["no_rollback"]]);
  });

  test("a fix for a revoked version is not held", async () => {
    world = await World.create(database, { hosts: 2 });
    await world.commit({});
    await world.setRevoked(INSTALLED, true);
    await world.commit({ ...NEW, policy: AT_ONCE });
    expect(count(NEW)).toBe(2);
  });

  test("a rollback that returns nobody is shown and listed as failed", async () => {
    await upgrade();
    await accept("resume");
    await accept("rollback");
    expect(await shown()).toMatchObject({ state: "failed", substate: "rollback_incomplete", notRolledBack: 3 });
    const listed = async (state: "failed" | "rolled_back") =>
      (await listRollouts(database.pool, { states: [state] })).length;
    expect([await listed("failed"), await listed("rolled_back")]).toEqual([1, 0]);
    const metrics = await readDatabaseMetrics(database.pool);
    expect(metrics.filter(({ name }) => name === "myriarch_rollouts").flatMap(({ labels }) => labels)).toEqual(
      expect.not.arrayContaining(["rolled_back"]),
    );
  });
});

describe("a host without an archive comes later", () => {
  test("it holds the rollout that it joins", async () => {
    world = await World.create(database, { hosts: 2 });
    await world.commit({});
    await world.commit({ ...NEW, policy: APPROVED });
    const late = await world.join({ ...UNSIGNED, isAdopted: true });
    await accept("approve");
    await world.wait(DAY);
    expect([late.version, holdsOf()]).toEqual([UNSIGNED.version, ["no_rollback"]]);
  });

  test("it waits in the catch-up, which still updates other hosts and new ones", async () => {
    world = await World.create(database, { hosts: 2 });
    await world.commit({});
    await world.commit({ ...NEW, policy: AT_ONCE });
    const unsigned = await world.join({ ...UNSIGNED, isAdopted: true });
    await world.wait(DAY);
    expect([unsigned.version, holdsOf(world.catchUp)]).toEqual([UNSIGNED.version, ["no_rollback"]]);
    expect((await world.explain(unsigned)).todo).toContain("resume edge/0");
    const [signed, fresh] = [await world.join({ isAdopted: true }), await world.join(UNSIGNED)];
    await world.wait(DAY);
    expect([unsigned, signed, fresh].map(({ version }) => version)).toEqual([
      UNSIGNED.version,
      NEW.version,
      NEW.version,
    ]);
    await accept("resume", { on: world.catchUp });
    expect([count(NEW), holdsOf(world.catchUp)]).toEqual([5, []]);
  });
});

test("after a rollback, retry needs reapply and a reason", async () => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({});
  await world.commit({ ...NEW, policy: AT_ONCE });
  await accept("rollback");
  expect(await world.control("retry")).toMatchObject({ code: "control_conflict" });
  expect(await world.control("retry", { reapply: true, reason: " " })).toMatchObject({ code: "reason_required" });
  const { state, controls, advice } = await shown();
  expect([count(NEW), state, advice.controls]).toEqual([0, "rolled_back", []]);
  expect(controls.find(({ name }) => name === "retry")).toMatchObject({ needsReapply: true, needsReason: true });
  await accept("retry", { reapply: true });
  expect(count(NEW)).toBe(2);
});

test.each(["resume", "retry"] as const)("%s of a later commit that carries the change needs them too", async (name) => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({});
  await world.commit({ ...NEW, policy: AT_ONCE });
  await accept("rollback");
  await world.commit({ ...NEW, batch: 200, policy: AT_ONCE });
  if (name === "retry") await accept("abort");
  expect(await world.control(name)).toMatchObject({ code: "control_conflict" });
  expect(await world.control(name, { reapply: true, reason: " " })).toMatchObject({ code: "reason_required" });
  expect((await shown()).controls.find((it) => it.name === name)).toMatchObject({ needsReapply: true });
  expect(count(NEW)).toBe(0);
  await accept(name, { reapply: true });
  expect(count(NEW)).toBe(2);
});
