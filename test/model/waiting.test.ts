/** A fix, a new host and a rollback must not wait for something that cannot proceed. */
import { expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, ASKS_FIRST, helpersOf, must } from "./support/examples.ts";
import { EDGE } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);

test("a fix does not queue behind a rollout that inherited a stop", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  await world.commit({ batch: 102, policy: { ...APPROVED, onNewChange: "queue" } });
  await accept("abort");
  await world.commit({ sampling: 2 });
  expect(world.newest?.holds).toHaveProperty("earlier_stop");
  await world.commit({ batch: 103 });
  expect([world.newest?.state, count({ batch: 103 })]).toEqual(["waiting_approval", 1]);
});

test("a follower's promoted first configuration reaches new hosts while a later change waits", async () => {
  world = await World.create(database, { hosts: 0 });
  await world.push({
    fleets: [
      { ...EDGE, follows: "lab", policy: ASKS_FIRST },
      { ...EDGE, fleet: "lab", sites: [] },
    ],
  });
  await world.join();
  await accept("promote");
  expect([world.newest?.state, count({ batch: 100 })]).toEqual(["waiting_approval", 1]);
  await world.commit({ batch: 102 });
  expect(world.newest?.holds).toHaveProperty("promotion");
  expect((await world.join()).config).toMatchObject({ batch: 100 });
});

test("the canary is rolled back while a host of a later wave has not answered its offer", async () => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({});
  await world.commit({ batch: 102, policy: APPROVED });
  await world.setBehavior(must(world.hosts.find(({ config }) => config?.batch === 100)), "slow");
  await accept("approve");
  await accept("rollback");
  expect([world.newest?.state, count({ batch: 102 })]).toEqual(["rolling_back", 0]);
});

test("after an aborted rollback, a host that kept the change is advised another rollback", async () => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({});
  await world.commit({ batch: 102 });
  const host = must(world.hosts[0]);
  await world.setConnected(host, false);
  await accept("rollback");
  await accept("abort");
  await world.setConnected(host, true);
  expect((await world.explain(host)).verdict).toBe("held");
  expect(await world.tryAdvice(host)).toMatchObject([{ control: "rollback", outcome: "applied" }]);
  await accept("rollback");
  expect(count({ batch: 100 })).toBe(2);
});

test.each([{}, { version: "0.161.0" }])(
  "hosts that replace all targets of a rollback get a canary, after the commit %j",
  async (later) => {
    world = await World.create(database, { hosts: 1 });
    await world.commit({});
    await world.commit({ batch: 102, policy: APPROVED });
    await accept("rollback");
    await world.setConnected(world.hosts, false);
    await world.delete(must(world.hosts[0]));
    await world.commit(later);
    for (let i = 0; i < 3; i += 1) await world.join();
    expect([world.newest?.n, world.newest?.state, count({ batch: 100 })]).toEqual([2, "paused", 3]);
    await accept("resume", { reapply: true });
    expect([world.newest?.state, count({ batch: 102, ...later })]).toEqual(["waiting_approval", 1]);
  },
);

test("a rename does not update a host that waits for a paused catch-up", async () => {
  world = await World.create(database, { hosts: 1 });
  await world.commit({ version: "0.161.0" });
  await accept("pause", { on: must(world.rollouts.find(({ n }) => n === 0)) });
  const host = await world.join();
  await world.commit({ fleet: "renamed" });
  expect([host.version, host.config]).toEqual(["0.160.0", null]);
});

test("a host that joins during an approval wait gets the change once, in the last wave [V7][F2]", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  await world.commit({ batch: 102, policy: APPROVED });
  const host = await world.join();
  expect([host.config?.batch, world.newest?.targets.length]).toEqual([100, 4]);
  await accept("approve");
  expect(world.newest?.targets.find((one) => one.host === host.name)).toMatchObject({ wave: 1, phase: "succeeded" });
  expect(world.receipts.flatMap((one) => (one.host === host ? [one.config?.batch] : []))).toEqual([100, 102]);
});
