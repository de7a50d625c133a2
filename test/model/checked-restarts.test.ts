/** Each host's own change is checked for stored state and merged series before its offer, in rollouts and catch-ups. */
import { expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST, runs } from "./support/examples.ts";
import type { Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { count, accept } = helpersOf(() => world);
const NEW = { batch: 102 };
const PLAIN: Policy = { waves: [REST] };
const GATED: Policy = { ...PLAIN, dataFlow: { onNoEvidence: "continue" } };
const SITE = "{{ agent.attributes.site }}";

const sectionsOf = (
  { queue = "a", log = "a", group = "a", key = "zz", hostName = "{{ agent.hostName }}" },
  batch = 100,
) => ({
  receivers: { otlp: { protocols: { grpc: {} } }, kafka: { group_id: group } },
  processors: {
    batch: { send_batch_size: batch },
    resource: {
      attributes: [
        { key, action: "delete" },
        { key: "host.name", action: "upsert", value: hostName },
      ],
    },
  },
  exporters: {
    debug: { sampling_initial: 1, sending_queue: { storage: "file_storage" } },
    prometheusremotewrite: { endpoint: "https://metrics.test", wal: { directory: `/${log}` } },
  },
  extensions: { file_storage: { directory: `/${queue}` } },
  service: {
    extensions: ["file_storage"],
    pipelines: {
      traces: { receivers: ["otlp"], processors: ["batch"], exporters: ["debug"] },
      metrics: { receivers: ["kafka"], processors: ["resource"], exporters: ["prometheusremotewrite"] },
    },
  },
});
type Settings = Parameters<typeof sectionsOf>[0];

async function start(): Promise<void> {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  const sending = { sent: 3_000, failed: 0, queueSize: 0, queueCapacity: 1_000 };
  for (const it of world.hosts)
    it.reports = () => ({
      exporters: [
        { ...sending, id: "debug", signal: "traces" },
        { ...sending, id: "prometheusremotewrite", signal: "metrics" },
      ],
    });
  await world.commit({ sections: sectionsOf({}) });
  await world.wait(11);
}
const change = (settings: Settings, policy: Policy) =>
  world.commit({ ...NEW, policy, sections: sectionsOf(settings, NEW.batch) });

test.each([
  [{ queue: "b" }, PLAIN, "queue_in_use"],
  [{ group: "b" }, GATED, "removal"],
  [{ key: "job" }, GATED, "removal"],
])("%j is held although the rollout's sample has missed it", async (settings, policy, cause) => {
  await start();
  await change(settings, { ...policy, waves: [{ ...REST, approval: "required" }] });
  await database.pool.query("update queue_exemptions set stranded = null");
  await database.pool.query("update flow_streams set stream = stream - 'abandons' - 'merges'");
  await accept("approve");
  await world.wait(1);
  expect([world.newest?.holds.data_flow?.flow, count(NEW)]).toEqual([cause, 0]);
  await accept("resume");
  expect(count(NEW)).toBeGreaterThan(0);
});

test.each([
  [{ log: "b" }, PLAIN, "queue_in_use"],
  [{ log: "b" }, GATED, "queue_in_use"],
  [{ hostName: "web" }, GATED, "removal"],
  [{ hostName: "{{ agent.hostName }}.test" }, GATED, undefined],
])("%j under %j has the hold %s", async (settings, policy, cause) => {
  await start();
  await change(settings, policy);
  expect([world.newest?.holds.data_flow?.flow, count(NEW) === 0]).toEqual([cause, cause !== undefined]);
});

test("a catch-up holds a host whose new attribute moves its queue", async () => {
  world = await World.create(database, { hosts: 1, hasFlow: true });
  await world.commit({ sections: sectionsOf({ queue: SITE }) });
  await world.wait(11);
  const { length } = world.receipts;
  await world.setSite(must(world.hosts[0]), "elsewhere");
  await world.wait(2);
  expect([world.catchUp?.holds.data_flow?.flow, world.receipts.length]).toEqual(["queue_in_use", length]);
});

test.each(["queue", "group"])("an adopted host waits only if its first configuration abandons its %s", async (what) => {
  await start();
  if (what === "group") await world.commit({ policy: GATED });
  await accept("pause", { on: world.catchUp });
  const hosts = [];
  for (const value of ["a", "own"]) {
    const host = await world.join({ isAdopted: true });
    const effective = Buffer.from(JSON.stringify(sectionsOf({ [what]: value })));
    await database.pool.query("update agents set effective_config = $2 where uid = $1", [host.uid, effective]);
    hosts.push(host);
  }
  await accept("resume", { on: world.catchUp });
  for (const minutes of [2, 2, 2]) await world.wait(minutes);
  expect(hosts.map((it) => runs(it, { batch: 100 }))).toEqual([true, false]);
  await accept("resume", { on: world.catchUp });
  expect(count({ batch: 100 })).toBe(4);
});

test.each(["rollback", "revert"])("a host that was offline during a %s returns without a hold", async (how) => {
  await start();
  await change({ queue: "b" }, { waves: [{ ...REST, bake: "30m" }] });
  await accept("resume");
  await world.wait(1);
  await world.setConnected(must(world.hosts[0]), false);
  await (how === "rollback" ? accept("rollback") : world.commit({ batch: 100, sections: sectionsOf({}) }));
  for (const minutes of [1, 11]) await world.wait(minutes);
  expect(count(NEW)).toBe(1);
  await world.setConnected(must(world.hosts[0]), true);
  await world.wait(2);
  expect(count(NEW)).toBe(0);
});
