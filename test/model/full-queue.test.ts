/** A host is not restarted while log lines wait for room in its queue on disk, unless a user gives them up. */
import { beforeEach, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST, runs } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import type { Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";
import { admit } from "../../src/domain/rollout/admission/admit.ts";
import { readSamplingFacts } from "../../src/store/diagnostics/sample-hosts.ts";
import { strandingReturns } from "../../src/store/rollback/stranding-returns.ts";
import { getRollout } from "../../src/store/rollout/rollouts.ts";
import { readReturns } from "../../src/store/rollback/read-returns.ts";
import { readRollback } from "../../src/store/rollback/read-rollback.ts";

let database: Database;
let world: World;
let host: Host;
let isFull: boolean;
useDatabase((it) => (database = it));
const { count, accept } = helpersOf(() => world);
const NEW = { batch: 102 };
const PLAIN: Policy = { waves: [REST] };
const POLICIES = [
  ["with", { ...PLAIN, dataFlow: { onNoEvidence: "continue" } }],
  ["without", PLAIN],
] as const satisfies [string, Policy][];

const sectionsOf = (batch: number, endpoint = "a.test:4317") => ({
  receivers: { otlp: { protocols: { grpc: {} } } },
  processors: { batch: { send_batch_size: batch } },
  exporters: { debug: {}, otlp: { endpoint, sending_queue: { storage: "file_storage" } } },
  extensions: { file_storage: { directory: "/a" } },
  service: {
    extensions: ["file_storage"],
    pipelines: {
      traces: { receivers: ["otlp"], processors: ["batch"], exporters: ["debug"] },
      logs: { receivers: ["otlp"], exporters: ["otlp"] },
    },
  },
});
const change = (policy: Policy, endpoint?: string) =>
  world.commit({ ...NEW, policy, sections: sectionsOf(NEW.batch, endpoint) });
async function settle() {
  for (const minutes of [1, 3, 3]) await world.wait(minutes);
  return [world.newest?.holds.data_flow?.flow ?? world.newest?.state, count(NEW)];
}
async function setFull(to: boolean) {
  isFull = to;
  await world.wait(1);
}

beforeEach(async () => {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  [host, isFull] = [must(world.hosts[0]), false];
  const sending = { sent: 3_000, failed: 0, queueSize: 0, queueCapacity: 1_000 };
  const full = { queueSize: 990, delaysLines: true } as const;
  for (const it of world.hosts)
    it.reports = () => ({
      exporters: [
        { ...sending, id: "debug", signal: "traces" },
        { ...sending, id: "otlp", signal: "logs", ...(it === host && isFull && full) },
      ],
    });
  await world.commit({ sections: sectionsOf(100) });
  await world.wait(11);
});

test.each(POLICIES)("%s the gate, a host waits until its queue has room, however long", async (_, policy) => {
  await setFull(true);
  await change(policy);
  // The gate keeps the other host on the old state, as the last one that delivers.
  const others = "dataFlow" in policy ? 0 : 1;
  for (const minutes of [11, 11, 11]) await world.wait(minutes);
  expect([await settle(), runs(host, NEW)]).toEqual([["queue_full", others], false]);
  await setFull(false);
  expect(await settle()).toEqual(["succeeded", 2]);
});

test.each(POLICIES)("%s the gate, resume gives the lines up for this rollout only", async (_, policy) => {
  await setFull(true);
  await change(policy);
  await settle();
  await accept("resume");
  expect(await settle()).toEqual(["succeeded", 2]);
  await world.commit({ batch: 103, sections: sectionsOf(103) });
  const [hold] = await settle();
  expect([hold, runs(host, NEW)]).toEqual(["queue_full", true]);
});

test("a change of the destination does not wait", async () => {
  await setFull(true);
  await change(PLAIN, "b.test:4317");
  expect(await settle()).toEqual(["succeeded", 2]);
});

test("a rollback does not wait, and its preview warns", async () => {
  await change({ waves: [{ ...REST, bake: "30m" }] });
  expect(await settle()).toEqual(["baking", 2]);
  await setFull(true);
  const row = must(await getRollout(database.pool, "edge", must(world.newest).n));
  const returns = await readReturns(database.pool, row, (await readRollback(database.pool, row)).scope);
  expect([...(await strandingReturns(database.pool, returns)).keys()]).toEqual([host.uid]);
  await accept("rollback");
  expect(await settle()).toEqual(["rolled_back", 0]);
});

async function catchUpWithFullQueue(endpoint?: string) {
  await world.setConnected(host, false);
  await change(PLAIN, endpoint);
  await world.wait(11);
  expect(await settle()).toEqual(["succeeded", 1]);
  await accept("pause", { on: world.catchUp });
  await world.setConnected(host, true);
  await setFull(true);
  await accept("resume", { on: world.catchUp });
  await settle();
}

test("a catch-up to a new destination does not wait", async () => {
  await catchUpWithFullQueue("b.test:4317");
  expect(count(NEW)).toBe(2);
});

test("any other catch-up waits", async () => {
  await catchUpWithFullQueue();
  expect([world.catchUp?.holds.data_flow?.flow, count(NEW)]).toEqual(["queue_full", 1]);
  await setFull(false);
  await settle();
  expect(count(NEW)).toBe(2);
});

test("a sample, which reloads the collector, is not taken", async () => {
  await setFull(true);
  const facts = await readSamplingFacts(database.pool, "edge", host.uid, world.clock.tick());
  expect(admit(facts)).toMatchObject({ is: "waits", code: "full_queue" });
});
