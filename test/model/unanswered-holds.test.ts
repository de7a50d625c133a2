/** `returnAfter` reverts a host that may be losing data, and the hold stays until a user answers. */
import { beforeEach, expect, test } from "vitest";
import { mentioning } from "../support/mentioning.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { CANARY, helpersOf, must, REST } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
let canary: Host;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);
const NEW = { batch: 102 };
const hold = () => world.newest?.holds.data_flow?.flow;
const shownFlow = async () =>
  (await readViews(database.pool, must(world.newest), world.clock.tick())).api.waves[0]?.dataFlow;
const wait = async (times: number) => {
  for (let at = 0; at < times; at += 1) await world.wait(11);
};

beforeEach(async () => {
  world = await World.create(database, { hosts: 3, hasFlow: true });
  await world.commit({});
  await world.wait(11);
  const dataFlow = { onNoEvidence: "continue", returnAfter: "30m" } as const;
  await world.commit({ ...NEW, policy: { waves: [{ ...CANARY, bake: "60m" }, REST], dataFlow } });
  canary = must(world.hosts.find(({ config }) => config?.batch === NEW.batch));
  canary.isIdle = true;
  await wait(2);
  expect([hold(), count(NEW)]).toEqual(["unconfirmed", 1]);
});

test("the canary is reverted, and resume gives it the change again", async () => {
  await wait(4);
  expect([hold(), count(NEW)]).toEqual(["unanswered", 0]);
  canary.isIdle = false;
  await accept("resume");
  await wait(8);
  expect([world.newest?.state, count(NEW)]).toEqual(["succeeded", 3]);
});

test("a retry checks the canary again", async () => {
  await wait(4);
  canary.isIdle = false;
  await accept("retry");
  await wait(8);
  expect([world.newest?.state, count(NEW)]).toEqual(["succeeded", 3]);
});

test("a pause does not keep the change on the canary", async () => {
  await accept("pause");
  await wait(4);
  expect([world.newest?.state, hold(), count(NEW)]).toEqual(["paused", "unanswered", 0]);
});

test("the hold stays while the canary is offline, and the canary is reverted when it returns", async () => {
  expect(await shownFlow()).toMatchObject({ returnsAt: expect.any(String) });
  await world.setConnected(canary, false);
  await wait(4);
  expect([world.newest?.state, count(NEW)]).toEqual(["paused", 1]);
  const { returnsAt, noReturn } = must(await shownFlow());
  expect([returnsAt, noReturn]).toEqual([undefined, mentioning(canary.name, "offline")]);
  await world.setConnected(canary, true);
  await wait(4);
  expect([world.newest?.state, hold(), count(NEW)]).toEqual(["paused", "unanswered", 0]);
});

test("a short disconnect, as at a restart of the server, neither renews the hold nor delays the revert", async () => {
  const since = world.newest?.holds.data_flow?.at;
  await world.setConnected(canary, false);
  await world.wait(1);
  await world.setConnected(canary, true);
  await world.wait(1);
  expect(world.newest?.holds.data_flow?.at).toBe(since);
  await wait(2);
  expect(count(NEW)).toBe(0);
});

test("the next commit reverts the canary at once, because its own rollout may wait", async () => {
  const [{ n }, waves] = [must(world.newest), [{ ...CANARY, approval: "required" as const }, REST]];
  await world.commit({ batch: 103, policy: { waves, dataFlow: { onNoEvidence: "continue", returnAfter: "30m" } } });
  await wait(1);
  expect([world.newest?.n, count(NEW), count({ batch: 103 })]).toEqual([n + 1, 0, 0]);
});

test("an abort moves no host, so the rollout and its successor name the canary that may lose data", async () => {
  await accept("abort");
  await wait(1);
  const aborted = must(world.newest);
  await world.commit({ ...NEW, endpoint: "localhost:5317" });
  const advice = `rollback of ${aborted.fleet}/${aborted.n}`;
  expect([aborted.state, world.newest?.state, count(NEW)]).toEqual(["aborted", "paused", 1]);
  for (const { reason } of [aborted, must(world.newest)])
    expect([reason.includes(canary.name), reason.includes(advice)]).toEqual([true, true]);
});
