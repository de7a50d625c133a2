/** A wave whose hosts are all gone chooses others, and no later wave starts without their proof. */
import { describe, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { CANARY, helpersOf, must, REST, runs } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { EDGE, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept } = helpersOf(() => world);

const CHANGE = { batch: 102 };
const POLICY: Policy = {
  waves: [
    { ...CANARY, bake: "30m" },
    { ...REST, approval: "required" },
  ],
};
const updated = () => world.hostsOf("edge").filter((host) => host.isConnected && runs(host, CHANGE));
const canary = () => must(updated()[0]);
const standing = () => [world.newest?.state, updated().length];

async function start() {
  world = await World.create(database, { hosts: 4 });
  await world.push({
    fleets: [
      { ...EDGE, sites: ["a"] },
      { ...EDGE, fleet: "lab", sites: ["b"] },
    ],
  });
}

async function remove(host: Host) {
  await world.setConnected(host, false);
  await world.delete(host);
}

async function revoke(host: Host) {
  await database.pool.query(
    `with denied as (insert into denied_certificates (subject, reason, denied_by) values ('stolen', '', 'ada') on conflict do nothing)
     update agents set credential = 'cert:stolen' where uid = $1`,
    [host.uid],
  );
  await world.setConnected(host, false);
}

describe.each<[string, (host: Host) => Promise<unknown>]>([
  ["deleted", (host) => world.delete(host)],
  ["revoked", revoke],
  ["moved", (host) => world.setSite(host, "b")],
])("the only canary is %s", (_how, lose) => {
  test.each([
    ["baking", 20],
    ["waiting_approval", 31],
  ])("in the state %s, and another one bakes in full", async (state, minutes) => {
    await start();
    await world.commit({ ...CHANGE, policy: POLICY });
    await world.wait(minutes);
    expect(standing()).toEqual([state, 1]);
    await lose(canary());
    await world.wait(1);
    expect(standing()).toEqual(["baking", 1]);
    await world.wait(25);
    expect(standing()).toEqual(["baking", 1]);
    await world.wait(6);
    expect(standing()).toEqual(["waiting_approval", 1]);
    await accept("approve");
    expect(standing()).toEqual(["succeeded", 3]);
  });
});

test("a canary that is deleted during its update is replaced, but not during a pause", async () => {
  await start();
  await world.commit({ ...CHANGE, policy: { ...POLICY, healthWait: "2m" } });
  await accept("pause");
  await remove(canary());
  expect(standing()).toEqual(["paused", 0]);
  await accept("resume");
  expect(standing()).toEqual(["running", 1]);
});

test("an approved wave does not start if the replacement fails, even after that host is deleted", async () => {
  await start();
  await world.commit({ ...CHANGE, policy: { ...POLICY, tolerates: 1 } });
  await world.wait(31);
  const first = canary();
  await world.setConnected(first, false);
  await accept("approve");
  await world.wait(6);
  for (const host of world.hosts) await world.setBehavior(host, "fails");
  const before = world.receipts.length;
  await world.delete(first);
  await world.wait(6);
  await remove(must(world.receipts[before]).host);
  await world.wait(60);
  expect(standing()).toEqual(["paused", 0]);
  expect(new Set(world.receipts.slice(before).map(({ host }) => host)).size).toBe(1);
});

test("a change that drives its canaries away stops at the second, and resume tries one more", async () => {
  await start();
  await world.commit({ ...CHANGE, policy: POLICY });
  await world.setSite(canary(), "b");
  await world.setSite(canary(), "b");
  await world.wait(60);
  expect(world.newest).toMatchObject({ state: "paused", holds: { no_evidence: { lacks: "attrition" } } });
  expect(updated()).toEqual([]);
  await accept("resume");
  expect(standing()).toEqual(["baking", 1]);
});

test("without a connected replacement, the rollout is held until one connects", async () => {
  await start();
  await world.commit({ ...CHANGE, policy: POLICY });
  await world.wait(31);
  const first = canary();
  await world.setConnected(world.hosts, false);
  await world.delete(first);
  await world.wait(1);
  await world.wait(6);
  expect(world.newest).toMatchObject({ state: "paused", holds: { no_evidence: { lacks: "hosts" } } });
  await world.setConnected(world.hosts, true);
  expect(standing()).toEqual(["baking", 1]);
});
