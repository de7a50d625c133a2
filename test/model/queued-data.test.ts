/** A rollout does not restart a collector whose exporter keeps data for a backend that is down. */
import { beforeEach, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must, REST } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { World } from "./support/world.ts";
import { showRolloutLoss } from "../../src/api/views/show-queue-loss.ts";
import { showStatus } from "../../src/api/views/show-status.ts";
import { findStalled, showStall } from "../../src/api/views/show-stall.ts";
import type { FlowSummary } from "../../src/domain/data-flow/summary.ts";
import { readHostLosses } from "../../src/store/data-flow/queue-losses.ts";
import { getRollout } from "../../src/store/rollout/rollouts.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { count, accept } = helpersOf(() => world);
const NEW = { batch: 102 };

beforeEach(async () => {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  await world.commit({});
  await world.wait(11);
  for (const host of world.hosts) host.isQueueing = true;
  await world.wait(1);
  await world.commit({ ...NEW, policy: { waves: [REST], dataFlow: { onNoEvidence: "continue" } } });
  await world.wait(2);
  expect([world.newest?.state, count(NEW)]).toEqual(["running", 0]);
});

test("hosts are changed once their queues have drained", async () => {
  const rollout = must(await getRollout(database.pool, "edge", must(world.newest).n));
  expect(await showStall(database.pool, rollout, world.clock.tick())).toMatchObject({
    waitCode: "queued_data",
    todo: expect.any(String),
  });
  for (const host of world.hosts) host.isQueueing = false;
  for (let at = 0; at < 4; at += 1) await world.wait(3);
  expect([world.newest?.state, count(NEW)]).toEqual(["succeeded", 2]);
  expect(await showRolloutLoss(database.pool, rollout)).toEqual({});
  // A long list examines only the rollouts in which nothing has happened lately.
  const many = Array.from({ length: 4 }, () => rollout);
  for (const [ago, found] of [
    ["-1 hour", 0],
    ["1 hour", 4],
  ] as const) {
    await database.pool.query("update rollouts set announced_at = now() - $1::interval", [ago]);
    expect(await findStalled(database.pool, many)).toHaveLength(found);
  }
});

async function giveUpQueues(): Promise<void> {
  for (let at = 0; at < 3; at += 1) await world.wait(11);
  expect([world.newest?.holds.data_flow?.flow, count(NEW)]).toEqual(["queued_data", 0]);
  await accept("resume");
}

test("after a resume, the rollout and the host report the lost queue", async () => {
  await giveUpQueues();
  expect(count(NEW)).toBeGreaterThan(0);
  await world.wait(1);
  const changed = world.hosts.filter(({ config }) => config?.batch === NEW.batch);
  expect((await showRolloutLoss(database.pool, must(world.newest))).queueLoss).toMatchObject({ hosts: changed.length });
  expect((await world.explain(must(changed[0]))).queueLoss).toMatchObject({ hosts: 1, isCertain: true });
});

const loss = async () => (await showRolloutLoss(database.pool, must(world.newest))).queueLoss;
const COUNTS = { sent: 1, failed: 0, queueSize: 0, queueCapacity: 1_000 };
const SKIPPED = { exporters: [{ id: "otlp", signal: "logs", ...COUNTS, skippedLines: true }] } as const;

async function listed(visible: string[] | null) {
  const at = { pool: database.pool, temporalLinks: { namespace: "" }, now: world.clock.tick() };
  const { problems } = await showStatus(at, visible, {});
  return problems.filter(({ kind }) => kind === "restart_loss");
}

async function report(host: Host, fields: Partial<FlowSummary>) {
  host.reports = () => fields;
  await world.wait(1);
}

test("the rollout reports skipped lines that the updater finds later, until they are repeated", async () => {
  for (const host of world.hosts) host.isQueueing = false;
  for (let at = 0; at < 4; at += 1) await world.wait(3);
  expect([count(NEW), await loss()]).toEqual([2, undefined]);
  const [host, other] = [must(world.hosts[0]), must(world.hosts[1])];
  // A restarted updater reports under another run.
  await report(host, { run: "second", ...SKIPPED });
  expect(await loss()).toMatchObject({ hosts: 1, isCertain: false, items: null });
  expect(await listed(null)).toMatchObject([{ severity: "warning", hosts: [{ uid: host.uid }] }]);
  expect(await listed(["other"])).toEqual([]);
  await report(host, { run: "second", repeatedRuns: ["first"] });
  await report(other, { repeatedRuns: ["second"] });
  expect(await loss()).toMatchObject({ hosts: 1 });
  await report(host, { run: "second", repeatedRuns: ["second"] });
  expect([await loss(), (await world.explain(host)).queueLoss, await listed(null)]).toEqual([undefined, undefined, []]);
});

test.each([
  ["are still stored", false],
  ["are gone", true],
])("skipped lines count for their own restart after a later one, if its samples %s", async (_, areGone) => {
  for (const host of world.hosts) host.isQueueing = false;
  for (let at = 0; at < 4; at += 1) await world.wait(3);
  const host = must(world.hosts[0]);
  const changedMs = host.startedMs;
  host.startedMs = world.clock.ms();
  await world.wait(1);
  if (areGone) await database.pool.query("delete from flow_samples");
  const reportSkipAt = (startMs: number) => {
    host.reports = () => ({ ...SKIPPED, skipAgesMs: [world.clock.ms() - startMs] });
    return world.wait(1);
  };
  // No rollout has caused the later restart.
  await reportSkipAt(host.startedMs);
  expect([count(NEW), await loss()]).toEqual([2, undefined]);
  await reportSkipAt(changedMs);
  expect(await loss()).toMatchObject({ hosts: 1, isCertain: false });
});

test("skipped lines count for each rollout that restarted the host between two reports", async () => {
  const [host, lastReport] = [must(world.hosts[0]), new Date(world.clock.ms())];
  for (const it of world.hosts) it.isQueueing = false;
  for (let at = 0; at < 4; at += 1) await world.wait(3);
  const first = must(world.newest).n;
  await world.commit({ batch: 103, policy: { waves: [REST], dataFlow: { onNoEvidence: "continue" } } });
  for (let at = 0; at < 4; at += 1) await world.wait(3);
  await database.pool.query("delete from flow_samples where at > $1", [lastReport]);
  await report(host, SKIPPED);
  const rollouts = (await readHostLosses(database.pool, host.uid)).map(({ n }) => n);
  expect(rollouts).toEqual([first, first + 1]);
});

test("skipped lines are added once to a lost queue, which stays when they are repeated", async () => {
  await giveUpQueues();
  await world.wait(1);
  const host = must(world.hosts.find(({ config }) => config?.batch === NEW.batch));
  const lost = async () =>
    (await readHostLosses(database.pool, host.uid)).flatMap((it) => it.queues.map((queue) => queue.exporter));
  for (let times = 0; times < 3; times += 1) await report(host, SKIPPED);
  expect(await lost()).toEqual(["debug", "otlp"]);
  await report(host, { repeatedRuns: [String(host.startedMs)] });
  expect(await lost()).toEqual(["debug"]);
});
