/** During an outage of a backend, no unrelated change discards a queue in memory, with or without the gate. */
import { beforeEach, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST } from "./support/examples.ts";
import type { Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
let isDown: boolean;
useDatabase((it) => (database = it));
const { count, accept } = helpersOf(() => world);
const NEW = { batch: 102 };
const PLAIN: Policy = { waves: [REST] };

const sectionsOf = (batch: number, endpoint = "a.test:4317") => ({
  receivers: { otlp: { protocols: { grpc: {} } } },
  processors: { batch: { send_batch_size: batch } },
  exporters: { debug: {}, otlp: { endpoint } },
  service: { pipelines: { traces: { receivers: ["otlp"], processors: ["batch"], exporters: ["otlp"] } } },
});
const change = (policy: Policy, endpoint?: string) =>
  world.commit({ ...NEW, policy, sections: sectionsOf(NEW.batch, endpoint) });
async function wait(...times: number[]) {
  for (const minutes of times) await world.wait(minutes);
  return [world.newest?.holds.data_flow?.flow ?? world.newest?.state, count(NEW)];
}
async function setDown(to: boolean) {
  isDown = to;
  await world.wait(1);
}

beforeEach(async () => {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  isDown = false;
  // An exporter gives up a request after five minutes, and keeps the later ones.
  const [up, down] = [
    { sent: 3_000, failed: 0, queueSize: 0 },
    { sent: 0, failed: 100, queueSize: 500 },
  ];
  for (const it of world.hosts)
    it.reports = () => ({
      exporters: [{ id: "otlp", signal: "traces", queueCapacity: 1_000, ...(isDown ? down : up) }],
    });
  await world.commit({ sections: sectionsOf(100) });
  await world.wait(11);
});

test.each([
  ["with", { ...PLAIN, dataFlow: { onNoEvidence: "continue" } }],
  ["without", PLAIN],
] satisfies [string, Policy][])(
  "%s the gate, a change waits, is held, and continues with the backend",
  async (_, policy) => {
    await setDown(true);
    await change(policy);
    expect(await wait(2)).toEqual(["running", 0]);
    expect(await wait(11, 11, 11)).toEqual(["queued_data", 0]);
    expect(await world.explain(must(world.hosts[0]))).toMatchObject({ todo: expect.stringContaining("resume") });
    await setDown(false);
    expect(await wait(1, 3, 3, 3)).toEqual(["succeeded", 2]);
  },
);

test("resume gives the queues up for this rollout only", async () => {
  await setDown(true);
  await change(PLAIN);
  await wait(11, 11, 11);
  await accept("resume");
  expect(await wait(1, 3)).toEqual(["succeeded", 2]);
  await world.commit({ batch: 103, sections: sectionsOf(103) });
  expect(await wait(1)).toEqual(["queued_data", 2]);
});

test("a new destination does not wait, and neither does a fix that restores the old one", async () => {
  await setDown(true);
  await change({ waves: [{ ...REST, bake: "30m" }] }, "b.test:4317");
  expect(await wait(1, 3)).toEqual(["baking", 2]);
  await world.commit({ batch: 103, policy: PLAIN, sections: sectionsOf(103) });
  await wait(1, 3);
  expect(count({ batch: 103 })).toBe(2);
});

test.each(["rollback", "revert"])("a %s does not wait, also for a host that was offline", async (how) => {
  await change({ waves: [{ ...REST, bake: "30m" }] });
  expect(await wait(1, 3)).toEqual(["baking", 2]);
  await setDown(true);
  await world.setConnected(must(world.hosts[0]), false);
  await (how === "rollback" ? accept("rollback") : world.commit({ batch: 100, sections: sectionsOf(100) }));
  await wait(1, 11);
  expect(count(NEW)).toBe(1);
  await accept("pause", { on: world.catchUp });
  await world.setConnected(must(world.hosts[0]), true);
  await wait(1);
  await accept("resume", { on: world.catchUp });
  await wait(1);
  expect(count(NEW)).toBe(0);
});

test.each([
  [undefined, "queued_data", 1],
  ["b.test:4317", undefined, 2],
])("a catch-up to the destination %s has the hold %s", async (endpoint, hold, changed) => {
  const host = must(world.hosts[0]);
  await world.setConnected(host, false);
  await change(PLAIN, endpoint);
  expect(await wait(11, 1, 3, 3)).toEqual(["succeeded", 1]);
  await accept("pause", { on: world.catchUp });
  await world.setConnected(host, true);
  await setDown(true);
  await accept("resume", { on: world.catchUp });
  await wait(11, 11, 11);
  expect([world.catchUp?.holds.data_flow?.flow, count(NEW)]).toEqual([hold, changed]);
});
