/** History retention on the real engine: what it deletes, and that everything still works with the rest. */
import { beforeEach, expect, test } from "vitest";
import { explainWhole } from "../../src/api/views/explain-host.ts";
import { readAgent } from "../../src/store/agent/agent-list.ts";
import { createLoginLink } from "../../src/store/auth/sessions.ts";
import { pruneHistory } from "../../src/store/history/prune-history.ts";
import { useDatabase, type Database } from "./support/database.ts";
import type { Host } from "./support/hosts.ts";
import type { Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

const DAY_MS = 86_400_000;
const APPROVED: Policy = {
  waves: [
    { name: "canary", upTo: 1 },
    { name: "rest", upTo: "100%", approval: "required" },
  ],
};
let database: Database;
let world: World;
useDatabase((it) => (database = it));
beforeEach(async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
});

const column = async (text: string): Promise<unknown[]> =>
  (await database.pool.query<{ it: unknown }>(text)).rows.map(({ it }) => it);
const rollouts = () => column("select n as it from rollouts where n > 0 and fleet = 'edge' order by n");
const host = (index: number): Host => world.hosts[index] as Host;
const running = (): unknown[] => [...new Set(world.hosts.map((one) => `${one.version} ${one.config?.batch}`))];
/** A time two days after both the virtual clock and the database's clock. */
const later = (): Date => new Date(Math.max(world.clock.ms(), Date.now()) + 2 * DAY_MS);
async function configure(...batches: number[]): Promise<void> {
  for (const batch of batches) await world.commit({ batch });
}
async function explainAll(): Promise<unknown[]> {
  const all: unknown[] = [];
  for (const { uid } of world.hosts) {
    const agent = await readAgent(database.pool, uid);
    if (agent === undefined) throw new Error(`the server does not know ${uid}`);
    const { says, todo, version, configuration } = await explainWhole(database.pool, agent, new Date(world.clock.ms()));
    all.push({ says, todo, version, configuration });
  }
  return all;
}
/** Prunes all expired history, and checks that `explain` and the audit log are unchanged. */
async function prune() {
  const read = async () => [await explainAll(), await column("select seq as it from audit order by seq")];
  const before = await read();
  const { deleted, more } = await pruneHistory(database.pool, { keepHistoryForMs: DAY_MS }, later());
  expect([more, await read()]).toEqual([false, before]);
  return deleted;
}

test("nothing is deleted without a retention period, or before that period ends", async () => {
  await configure(101, 102, 103, 104);
  await pruneHistory(database.pool, {}, later());
  await pruneHistory(database.pool, { keepHistoryForMs: DAY_MS }, new Date(world.clock.ms()));
  expect(await rollouts()).toEqual([1, 2, 3, 4]);
});

test("old rollouts are deleted in batches, and a rollback still returns to the last known good state", async () => {
  await configure(101, 102, 103, 104, 105);
  const batch = { rollouts: 1, rows: 100 };
  expect(await pruneHistory(database.pool, { keepHistoryForMs: DAY_MS, batch }, later())).toMatchObject({
    deleted: { rollouts: 1 },
    more: true,
  });
  await prune();
  expect(await rollouts()).toEqual([4, 5]);
  for (const table of ["waves", "targets", "attempts", "offers", "rollout_log"])
    expect(await column(`select distinct n as it from ${table} where n > 0 order by n`), table).toEqual([4, 5]);
  // One snapshot each for the catch-up, the two rollouts, and the state before the older rollout.
  expect(await column("select 1 as it from snapshots")).toHaveLength(4);
  const batches = String.raw`select substring(encode(body, 'escape') from '10\d')::int as it from configs order by 1`;
  expect(await column(batches)).toEqual([100, 103, 104, 105, null]); // the last is the base configuration
  await world.control("rollback");
  await prune();
  await world.join();
  expect(running()).toEqual(["0.160.0 104"]);
});

test("retention keeps the rollouts that installed the running version and the version that a rollback would restore", async () => {
  await world.commit({ version: "0.161.0" });
  await configure(101, 102, 103);
  await prune();
  expect(await rollouts()).toEqual([1, 3, 4]);
  await world.commit({ version: "0.162.0" });
  await prune();
  expect(await rollouts()).toEqual([1, 4, 5]);
  await configure(104, 105);
  await prune();
  expect(await rollouts()).toEqual([5, 6, 7]);
});

test("retention keeps the last rollout that an offline host received", async () => {
  await configure(101);
  await world.setConnected(host(0), false);
  for (const batch of [102, 103, 104]) {
    await world.commit({ batch });
    await world.wait(24 * 60);
  }
  await prune();
  expect(await rollouts()).toEqual([1, 3, 4]);
});

test("retention keeps a stop, even after the fleet is renamed", async () => {
  await configure(101, 102, 103);
  await world.commit({ batch: 999, policy: APPROVED });
  await world.control("abort");
  await world.commit({ fleet: "renamed" });
  expect(await prune()).toMatchObject({ rollouts: 1 });
  await world.commit({ sampling: 2 });
  expect(world.newest).toMatchObject({ fleet: "renamed", state: "paused" });
  await world.control("rollback");
  expect(running()).toEqual(["0.160.0 103"]);
});

test("retention keeps the last rollouts of a renamed fleet, however many follow under its former name", async () => {
  await configure(101, 102, 103);
  await world.commit({ fleet: "renamed", sites: ["a"] });
  await world.push({ fleets: [{ ...world.head, fleet: "edge", sites: ["b"] }, world.head] });
  await world.join({ site: "b" });
  await configure(201, 202);
  await prune();
  expect(await rollouts()).toEqual([2, 3, 4, 5]);
});

test("retention removes deleted hosts and superseded attempts from a catch-up", async () => {
  const [gone, flaky] = [host(0), host(1)];
  await world.setConnected(gone, false);
  await world.delete(gone);
  await world.setConnected(flaky, false);
  await configure(101);
  await world.wait(24 * 60);
  await world.setConnected(flaky, true);
  const attempts = () => column("select attempt as it from attempts where n = 0 order by attempt");
  expect(await attempts()).toEqual([1, 1, 1, 2]);
  expect(await prune()).toMatchObject({ catchUpTargets: 1, catchUpAttempts: 1 });
  expect(await attempts()).toEqual([1, 2]);
  expect(await column("select attempt as it from offers where n = 0 order by attempt")).toEqual([1, 2]);
});

test("executor jobs are pruned after their offers, and first-install offers once their updater is deleted", async () => {
  await configure(101, 102, 103);
  await database.pool.query(
    `with job as (insert into executor_jobs (fleet, n, executor, type, definition, params, direction, distribution, version,
         opened_at, ended_at) select 'edge', n, 'awx', 'awx', '{}', '{}', 'forward', 'd', '1', now(), now()
       from unnest('{1,3}'::int[]) n returning id, n)
     update offers o set job = job.id from job where o.n = job.n`,
  );
  await database.pool.query(
    `insert into offers (host, recipient, kind, direction, fleet, closed_at, close_reason)
     select uid, uid, 'package', 'forward', 'edge', now(), 'installed'
       from unnest(array[gen_random_uuid(), (select uid from agents where kind = 'updater' limit 1)]) uid`,
  );
  expect(await prune()).toMatchObject({ executorJobs: 1, offers: 1 });
  expect(await column("select n as it from executor_jobs")).toEqual([3]);
  expect(await column("select kind as it from offers where n is null and host in (select uid from agents)")).toEqual([
    "package",
  ]);
});

test("the answers to controls are deleted with their rollout", async () => {
  for (const batch of [101, 102, 103]) {
    await world.commit({ batch, policy: APPROVED });
    await world.control("approve");
  }
  const answered = () => column("select distinct split_part(key, '/', 2)::int as it from idempotency order by 1");
  expect(await answered()).toEqual([1, 2, 3]);
  await prune();
  expect(await answered()).toEqual([2, 3]);
});

test("a new sign-in link deletes the expired ones", async () => {
  for (const [principal, ms] of Object.entries({ expired: 0, first: DAY_MS, second: DAY_MS + 1 }))
    await createLoginLink(database.pool, { principal, role: "admin", now: new Date(ms) });
  expect(await column("select principal as it from login_links order by 1")).toEqual(["first", "second"]);
});
