/** A fleet's first configuration does not silently remove a component with traffic from a collector. */
import { expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { EDGE, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";
import { showStatus } from "../../src/api/views/show-status.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept } = helpersOf(() => world);
const GATED: Policy = { waves: [REST], dataFlow: { onNoEvidence: "continue" } };

const sectionsOf = (receivers: string[], batch = 100) => ({
  receivers: Object.fromEntries(receivers.map((id) => [id, id === "otlp" ? { protocols: { grpc: {} } } : {}])),
  processors: { batch: { send_batch_size: batch } },
  exporters: { debug: {}, otlp: { endpoint: "a.test:4317" } },
  service: { pipelines: { traces: { receivers, processors: ["batch"], exporters: ["otlp"] } } },
});

/** `busy`: the receivers that have traffic until the host gets a configuration. */
function carry(host: Host, busy: string[]): void {
  host.reports = () => {
    const ids = host.config === null ? busy : ["otlp"];
    return {
      receivers: ids.map((id) => ({ id, signal: "traces", accepted: 3_000, refused: 0 })),
      exporters: [
        { id: "otlp", signal: "traces", sent: 3_000 * ids.length, failed: 0, queueSize: 0, queueCapacity: 1_000 },
      ],
    };
  };
}
async function adopt(receivers: string[], busy = receivers): Promise<Host> {
  const host = await world.join({ isAdopted: true });
  const effective = Buffer.from(
    JSON.stringify({ ...sectionsOf(receivers), extensions: { opamp: { instance_uid: host.uid } } }),
  );
  await database.pool.query("update agents set effective_config = $2 where uid = $1", [host.uid, effective]);
  carry(host, busy);
  return host;
}
async function start(hosts: number, policy: Policy): Promise<void> {
  world = await World.create(database, { hosts, hasFlow: true });
  for (const it of world.hosts) carry(it, []);
  await world.commit({ policy, sections: sectionsOf(["otlp"]) });
  await world.wait(11);
  // A host joins before `adopt` has stored its effective configuration.
  await world.freeze("edge");
}
async function settle(): Promise<void> {
  for (const minutes of [2, 2, 2, 2]) await world.wait(minutes);
}
async function proceed(): Promise<void> {
  await world.wait(1);
  await world.unfreeze();
  await settle();
}
const areConfigured = (...hosts: Host[]): boolean[] => hosts.map(({ config }) => config !== null);

test.each([1, 0])(
  "in a fleet of %i, only the host that would lose traffic waits, for one confirmation",
  async (hosts) => {
    await start(hosts, GATED);
    const losing = await adopt(["otlp", "zipkin"]);
    const others = [await adopt(["otlp"]), await adopt(["otlp", "zipkin"], ["otlp"]), await world.join()];
    for (const it of others.slice(2)) carry(it, []);
    await proceed();
    expect([world.catchUp?.holds.data_flow?.flow, ...areConfigured(losing, ...others)]).toEqual([
      "adoption",
      false,
      true,
      true,
      true,
    ]);

    const at = { pool: database.pool, temporalLinks: { namespace: "" }, now: world.clock.tick() };
    for (const shown of [(await showStatus(at, null, {})).problems, await world.explain(losing)])
      for (const word of ["receiver zipkin", "myrctl import", "resume"]) expect(JSON.stringify(shown)).toContain(word);
    const late = await world.join();
    carry(late, []);
    await world.wait(1);
    expect(areConfigured(late, losing)).toEqual([true, false]);

    await accept("resume", { on: world.catchUp });
    await settle();
    await settle();
    expect([world.catchUp?.holds, ...areConfigured(losing)]).toEqual([{}, true]);
    expect(world.receipts.filter((it) => it.host === losing)).toHaveLength(1);
  },
);

test.each([1, 0])("in a fleet of %i, a commit that keeps the receiver needs no confirmation", async (size) => {
  await start(size, GATED);
  const hosts = [await adopt(["otlp", "zipkin"]), await adopt(["otlp", "zipkin"])];
  await proceed();
  expect(areConfigured(...hosts)).toEqual([false, false]);
  for (const host of hosts) {
    const own = host.reports?.() ?? {};
    host.reports = () => own;
  }
  await world.commit({ batch: 102, sections: sectionsOf(["otlp", "zipkin"], 102) });
  await settle();
  await settle();
  expect([world.catchUp?.holds, ...hosts.map(({ config }) => config?.batch)]).toEqual([{}, 102, 102]);
});

test("a policy without the gate checks no removal", async () => {
  await start(1, { waves: [REST] });
  const host = await adopt(["otlp", "zipkin"]);
  await proceed();
  expect(areConfigured(host)).toEqual([true]);
});

test("a host that a catch-up moves from another fleet waits too", async () => {
  world = await World.create(database, { hosts: ["a", "lab"], hasFlow: true });
  const host = must(world.hosts[1]);
  for (const it of world.hosts) carry(it, []);
  const own = [{ id: "zipkin", signal: "traces", accepted: 3_000, refused: 0 } as const];
  const { reports } = host;
  host.reports = () => ({ ...reports?.(), receivers: own });
  await world.push({
    fleets: [
      { ...EDGE, sites: ["a"], policy: GATED, sections: sectionsOf(["otlp"]) },
      { ...EDGE, fleet: "lab", sites: ["lab"], policy: GATED, batch: 102, sections: sectionsOf(["zipkin"], 102) },
    ],
  });
  await settle();
  await world.setSite(host, "a");
  await settle();
  expect([world.catchUp?.holds.data_flow?.flow, host.config?.batch]).toEqual(["adoption", 102]);
});
