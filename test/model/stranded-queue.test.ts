/** A change that abandons a queue on disk waits until the queue has drained, or until a user gives it up. */
import { beforeEach, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST, runs } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import type { Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";
import { readRolloutLosses } from "../../src/store/data-flow/queue-losses.ts";

let database: Database;
let world: World;
let host: Host;
useDatabase((it) => (database = it));
const { count, accept } = helpersOf(() => world);
const NEW = { batch: 102 };
const GATED: Policy = { waves: [REST], dataFlow: { onNoEvidence: "continue" } };

const move = (policy: Policy = { waves: [REST] }) => world.commit({ ...NEW, queueAt: "/b", policy });
const losses = () => readRolloutLosses(database.pool, must(world.newest));
async function setQueueing(isQueueing: boolean): Promise<void> {
  host.isQueueing = isQueueing;
  await world.wait(2);
}

beforeEach(async () => {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  host = must(world.hosts[0]);
  await world.commit({ queueAt: "/a" });
  await world.wait(11);
});

test.each([
  ["with", GATED, ["data_flow"]],
  ["without", undefined, []],
])("%s the gate, only draining releases a host", async (_, policy, holds) => {
  await setQueueing(true);
  await move(policy);
  for (const minutes of [3, 11, 11, 11]) await world.wait(minutes);
  expect([runs(host, NEW), Object.keys(must(world.newest).holds)]).toEqual([false, holds]);
  await setQueueing(false);
  for (const minutes of [3, 3]) await world.wait(minutes);
  expect([world.newest?.state, count(NEW), await losses()]).toEqual(["succeeded", 2, []]);
});

test("resume gives the queue up, and the loss is reported", async () => {
  await setQueueing(true);
  await move(GATED);
  await world.wait(3);
  await accept("resume");
  await world.wait(1);
  expect(await losses()).toMatchObject([{ cause: "change", queues: [{ isOnDisk: true }] }]);
});

test("a rollback does not wait, and reports the queue that it leaves behind", async () => {
  await move();
  await setQueueing(true);
  await accept("rollback");
  expect(count(NEW)).toBe(0);
  await world.wait(1);
  expect(await losses()).toMatchObject([{ cause: "rollback", queues: [{ isOnDisk: true }] }]);
});

test("a host that missed the rollout drains before it catches up", async () => {
  await setQueueing(true);
  await world.setConnected(host, false);
  await move();
  await world.wait(11);
  await world.setConnected(host, true);
  await world.wait(2);
  expect([world.newest?.state, count(NEW)]).toEqual(["succeeded", 1]);
  await setQueueing(false);
  expect(count(NEW)).toBe(2);
});
