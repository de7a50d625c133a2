/** A fleet is deleted from Git or renamed, and its name returns. */
import { beforeEach, describe, expect, test } from "vitest";
import type { Impact } from "../../src/store/commit/commit-impact.ts";
import { readFleetFacts } from "../../src/store/commit/fleet-facts.ts";
import { readGitopsState } from "../../src/store/gitops/gitops.ts";
import { readFleet } from "../../src/store/rollout/rollouts.ts";
import { applySnapshot } from "../support/worlds/rollout-world.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, ASKS_FIRST, helpersOf, must } from "./support/examples.ts";
import { EDGE, objectsOf, type Fleet } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);

const LAB: Fleet = { ...EDGE, fleet: "lab", sites: ["z"] };
const OLD: Fleet = { ...EDGE, sites: ["a"] };
const BAD: Fleet = { ...OLD, batch: 102, policy: { ...APPROVED, onNewChange: "queue" } };
const NEW: Fleet = { ...EDGE, sites: ["b"], batch: 200 };
const push = (...fleets: Fleet[]) => world.push({ fleets: [...fleets, LAB] });

/** The batch sizes that a new host receives. */
async function join(site: string): Promise<number[]> {
  const host = await world.join({ site });
  return world.receipts.flatMap((it) => (it.host === host ? (it.config?.batch ?? []) : []));
}

beforeEach(async () => {
  world = await World.create(database, { hosts: 2 });
  await push(OLD);
  await push({ ...OLD, batch: 101 });
});

test("a new fleet gets neither the state nor the pauses of the deleted one, and cannot return to it", async () => {
  const good = world.newest;
  await push(BAD);
  await accept("pause");
  await accept("pause", { on: world.catchUp });
  await push();
  await push(NEW);
  expect(await readFleet(database.pool, "edge")).toMatchObject({ provenCommit: null, held: null, firstN: 3 });
  expect(await join("b")).toEqual([200]);
  expect(await world.rollBackFleet("edge")).toBe(false);
  expect(await world.rollBackFleet("edge", 1)).toBe(false);
  expect(await world.control("rollback", { on: good, isWhole: true })).toMatchObject({ code: "control_conflict" });
  await push({ ...NEW, batch: 102 });
  expect(world.newest).toMatchObject({ n: 3, state: "succeeded" });
  expect(await world.rollBackFleet("edge", 0)).toBe(true);
  expect(count({ batch: 200 })).toBe(1);
});

test("hosts that already wait get the new configuration, even if the planner has missed the deletion", async () => {
  await push(BAD);
  const host = await world.join({ site: "b" });
  await applySnapshot(database.pool, "d".repeat(40), objectsOf({ fleets: [LAB], inventory: {} }));
  await push(NEW);
  expect(world.receipts.filter((it) => it.host === host)).toMatchObject([{ config: { batch: 200 } }]);
  expect(world.newest).toMatchObject({ n: 2, state: "superseded" });
});

test("the deleted fleet's aborted version does not block a first install", async () => {
  await push({ ...BAD, version: "0.162.0" });
  await accept("abort");
  await push();
  await push({ ...NEW, version: "0.162.0" });
  expect(await world.enroll("b")).toMatchObject({ version: "0.162.0", config: { batch: 200 } });
});

test("retired hosts that the selector still matches do not make it the same fleet", async () => {
  await world.setConnected(world.hosts, false);
  await push();
  await push({ ...OLD, batch: 200 });
  expect(await join("a")).toEqual([200]);
});

test.each([true, false])(
  "a reverted deletion keeps the stop and the good state (connected: %s)",
  async (isConnected) => {
    await push(BAD);
    await accept("abort");
    await world.setConnected(world.hosts, isConnected);
    await push();
    await push(BAD);
    expect(await join("a")).toEqual([101]);
    await world.setConnected(world.hosts, true);
    expect(count({ batch: 102 })).toBe(1);
    expect(await world.rollBackFleet("edge")).toBe(true);
    expect(count({ batch: 101 })).toBe(3);
  },
);

test("a new fleet with the same selector does not release a stopped change", async () => {
  await push(BAD);
  await accept("abort");
  for (const host of world.hostsOf("edge")) await world.delete(host);
  await push();
  await push({ ...BAD, sampling: 2 });
  expect(await join("a")).toEqual([]);
  expect(world.newest?.holds).toHaveProperty("earlier_stop");
});

test("the deleted fleet's hosts keep their stop", async () => {
  await push(BAD);
  await accept("abort");
  await push();
  await push(NEW);
  await push(NEW, { ...OLD, fleet: "rim", batch: 102 });
  expect(world.newestOf("rim")?.state).toBe("paused");
  expect(count({ batch: 102 })).toBe(1);
});

const LEGACY: Fleet = { ...OLD, fleet: "legacy", batch: 101 };
const batchesOf = (fleet: string) => world.hostsOf(fleet).map(({ config }) => config?.batch);

describe.each(["two commits", "one commit"])("a fleet is renamed and its name is reused in %s", (how) => {
  async function reuse(legacy = LEGACY): Promise<void> {
    if (how === "two commits") await push(legacy);
    await push(NEW, { ...legacy, selectorOf: "edge" });
    expect(await join("b")).toEqual([200]);
  }

  test.each(["open", "aborted"])("its rollback leaves the new fleet and its %s rollout alone", async (state) => {
    const on = world.newest;
    await join("a");
    await reuse();
    await world.commit({ batch: 201 });
    await world.commit({ batch: 202, policy: ASKS_FIRST });
    if (state === "aborted") await accept("abort");
    const readNew = async () => [await readFleet(database.pool, "edge"), world.newest, batchesOf("edge")];
    const before = await readNew();
    if (state === "open") expect(await world.rollBackFleet("legacy")).toBe(true);
    else await accept("rollback", { on });
    expect(batchesOf("legacy")).toEqual([100, 100, 100]);
    expect(await join("a")).toEqual([100]);
    expect(await readNew()).toEqual(before);
    expect(await world.control("retry", { on })).toMatchObject({ code: "control_conflict" });
    expect(await world.rollBackFleet("edge", 0)).toBe(true);
    expect([batchesOf("edge"), count({ batch: 100 })]).toEqual([[200], 4]);
  });

  test("its running rollback finishes, and does not delay the new fleet", async () => {
    const [on, slow] = [world.newest, must(world.hosts[0])];
    await world.setBehavior(slow, "slow");
    await accept("rollback");
    await reuse();
    await world.commit({ batch: 201 });
    const stateOf = () => world.rollouts.find(({ fleet, n }) => fleet === on?.fleet && n === on.n)?.state;
    expect([stateOf(), batchesOf("edge")]).toEqual(["rolling_back", [201]]);
    await world.setBehavior(slow, "ok");
    expect([stateOf(), batchesOf("legacy")]).toEqual(["rolled_back", [100, 100]]);
    expect([await join("a"), await join("b")]).toEqual([[100], [201]]);
  });

  test("its paused change stays paused, and can be rolled back", async () => {
    await push(BAD);
    await accept("pause");
    await reuse({ ...BAD, fleet: "legacy" });
    expect([world.newestOf("legacy")?.state, count({ batch: 102 })]).toEqual(["paused", 1]);
    expect(await world.rollBackFleet("legacy")).toBe(true);
    expect(batchesOf("legacy")).toEqual([101, 101]);
  });

  test("it can be rolled back after a revert", async () => {
    await reuse();
    await world.commit({ batch: 201 });
    await push({ ...LEGACY, fleet: "edge" });
    expect(await world.rollBackFleet("edge")).toBe(true);
    expect(await join("a")).toEqual([100]);
    expect([count({ batch: 100 }), count({ batch: 201 })]).toEqual([3, 1]);
  });
});

test.each([200, 201])(
  "a name's second fleet does not take the first one's rollouts to a new name (%i)",
  async (batch) => {
    await push(LEGACY);
    await push(NEW, LEGACY);
    await join("b");
    await world.commit({ batch });
    await world.commit({ fleet: "rim" });
    expect(await world.rollBackFleet("legacy")).toBe(true);
    expect([batchesOf("legacy"), await join("b")]).toEqual([[100, 100], [batch]]);
  },
);

test("a new fleet that takes a host from the renamed one keeps its own rollout when that one is rolled back", async () => {
  await push({ ...LEGACY, sites: ["a", "b"] });
  await join("b");
  await push(NEW, LEGACY);
  expect(await world.rollBackFleet("legacy")).toBe(true);
  expect([batchesOf("legacy"), batchesOf("edge")]).toEqual([[100, 100], [200]]);
});

test("a new host of a split-off fleet gets nothing from a new fleet with its source's name", async () => {
  const part: Fleet = { ...OLD, fleet: "part", priority: 1, batch: 102, policy: ASKS_FIRST };
  await push({ ...OLD, batch: 101 }, part);
  await push(part);
  await push(NEW, part);
  expect([await join("b"), await join("a")]).toEqual([[200], [101]]);
});

test("a control on a commit finds a renamed fleet's rollouts there, and not in the fleet with its former name", async () => {
  const { generation: arrival } = await readGitopsState(database.pool);
  await push(LEGACY);
  await push(NEW, LEGACY);
  const impact = {
    fleets: new Map([
      ["edge", []],
      ["legacy", []],
    ]),
    isIn: async () => true,
  } as unknown as Impact;
  expect(await readFleetFacts(database.pool, { commit: "", base: "", head: "", arrival, impact })).toMatchObject([
    { fleet: "edge", carriers: [] },
    { fleet: "legacy", carriers: [{ fleet: "edge", n: 1 }] },
  ]);
});
