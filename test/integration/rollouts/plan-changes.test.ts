/** The incremental planner plans only the fleets that a change affects, with the same result as a full plan. */
import { randomBytes, randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { createPlanner, type Planner } from "../../../src/activities/plan/plan-changes.ts";
import { FULL_PASS_MS } from "../../../src/domain/rollout/plan/plan-scope.ts";
import type { Stop } from "../../../src/domain/rollout/plan/stops.ts";
import { blockFleet } from "../../../src/store/commit/commit-stops.ts";
import { transaction, type Db, type Pool } from "../../../src/store/database.ts";
import { readBrokenFleets } from "../../../src/store/plan/broken-fleets.ts";
import { endRolloutRow } from "../../../src/store/rollout/rollout-end.ts";
import { writtenByFullPlan } from "../../model/support/full-plan.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { applySnapshot, objectsFor } from "../../support/worlds/rollout-world.ts";

const OLD = "0.160.0";
const NEW = "0.161.0";
const HOUR_MS = 3_600_000;
const STOP: Stop = {
  kind: "abort",
  at: "2026-01-01T00:00:00.000Z",
  by: "ada",
  reason: "drops spans",
  rollout: "of commit 0123456789ab",
  version: NEW,
  configs: [],
};

let database: TestDatabase;
let pool: Pool;
let planner: Planner;
let revision: string;
let nowMs: number;
let deferMs: number;
let tests = 0;
/** The fleets of the running test. */
let [a, b] = ["", ""];

beforeAll(async () => {
  database = await createTestDatabase();
  ({ pool } = database);
});
afterAll(() => database.drop());

/** Each test starts with two fleets of two hosts each, all in the desired state. */
beforeEach(async () => {
  tests += 1;
  [a, b] = [`a${tests}`, `b${tests}`];
  [nowMs, deferMs] = [Date.now(), 0];
  planner = createPlanner({ pool, now: () => new Date(nowMs) }, () => deferMs);
  await pool.query("delete from agents; truncate rollouts, fleets cascade");
  for (const name of ["a-1", "a-2", "b-1", "b-2"]) await addHost(pool, name, name.startsWith("a") ? a : b);
  await commit(OLD);
  await plan();
  await pool.query(
    `update agents set remote_config_hash = w.config_hash, remote_config_status = 1 from wanted w where w.host = uid;
     update attempts set phase = 'succeeded', finished_at = now()`,
  );
  await settle();
});

async function addHost(db: Db, name: string, fleet: string): Promise<void> {
  await db.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, attributes, connected)
     values ($1, 'collector', 'test', 'token:t', $2, 'otelcol-contrib', $3, 'linux', 'amd64', jsonb_build_object('test', $4::text), true)`,
    [randomUUID(), name, OLD, fleet],
  );
}

/** Applies a snapshot with fleet `a` on `version` and fleet `b` on `OLD`. */
async function commit(version: string): Promise<void> {
  const other = objectsFor(b, OLD, {}, {}, {}).filter(({ kind }) => kind === "Fleet");
  await applySnapshot(pool, randomBytes(20).toString("hex"), [...objectsFor(a, version, {}, {}, {}), ...other]);
}

/** Runs the planner. Returns the fleets that it planned, or null if it planned all of them. */
async function plan(): Promise<string[] | null> {
  const planned = await planner.plan(() => undefined);
  ({ revision } = planned);
  return planned.fleets?.toSorted() ?? null;
}

async function settle(): Promise<void> {
  await expect.poll(plan, { interval: 0, timeout: 60_000 }).toEqual([]);
  expect(await writtenByFullPlan(pool, new Date(nowMs))).toEqual([]);
}

const set = (name: string, columns: string, db: Db = pool): Promise<unknown> =>
  db.query(`update agents set ${columns} where host_name = $1`, [name]);
const moveTo = (fleet: string): string => `attributes = '{"test": "${fleet}"}'`;

async function openAttempts(): Promise<string[]> {
  const { rows } = await pool.query<{ it: string }>(
    `select concat_ws(' ', fleet, n, host_name) as it from attempts join targets using (fleet, n, host, attempt)
      where finished_at is null order by 1`,
  );
  return rows.map(({ it }) => it);
}

type Case = [what: string, change: () => Promise<unknown>, isUrgent: boolean, fleets: string];

test.each<Case>([
  ["a heartbeat", () => set("a-1", "last_seen_at = now(), connected = true, healthy = true"), false, ""],
  ["a new host", () => addHost(pool, "a-3", a), true, "a"],
  ["a host that selects no fleet", () => addHost(pool, "c-1", "none"), true, ""],
  ["a disconnect", () => set("b-1", "connected = false"), true, "b"],
  ["a drifted version", () => set("a-1", "version = '0.159.0'"), false, "a"],
  ["a failed configuration", () => set("b-1", "remote_config_status = 3"), false, "b"],
  ["a move to another fleet", () => set("a-1", moveTo(b)), true, "ab"],
  ["a move out of all fleets", () => set("a-1", moveTo("none")), true, "a"],
  ["a namesake in another fleet", () => addHost(pool, "A-1", b), true, "ab"],
  ["a deleted host", () => pool.query("delete from agents where host_name = 'b-2'"), true, "b"],
  [
    "an older release's plan",
    () => pool.query("update wanted set version = '1.0.0' where fleet = $1", [a]),
    false,
    "a",
  ],
  ["a changed fleet row", () => pool.query("update fleets set baseline = null where name = $1", [b]), false, "b"],
  ["the stop of a commit", () => transaction(pool, (tx) => blockFleet(tx, { fleet: a, stop: STOP })), true, "a"],
])("after %s, only the affected fleets are planned", async (_what, change, isUrgent, fleets) => {
  await change();
  expect(await planner.isDue(revision)).toBe(isUrgent);
  expect(await plan()).toEqual([a, b].filter((name) => fleets.includes(name.charAt(0))));
  await settle();
  expect(await planner.isDue(revision)).toBe(false);
});

test("a commit plans all fleets, and a rollout that takes all its hosts needs no second plan", async () => {
  await commit(NEW);
  expect(await planner.isDue(revision)).toBe(true);
  expect(await plan()).toBeNull();
  expect(await plan()).toEqual([b]);
  await settle();
  expect(await openAttempts()).toEqual([`${a} 1 a-1`, `${a} 1 a-2`]);
});

test("a transaction that commits after a later one was planned is planned too", async () => {
  await transaction(pool, async (late) => {
    await set("a-1", "version = '0.159.0'", late);
    await set("b-1", "version = '0.159.0'");
    expect(await plan()).toEqual([b]);
    await settle();
  });
  expect(await plan()).toEqual([a]);
  expect(await openAttempts()).toEqual([`${a} 0 a-1`, `${b} 0 b-1`]);
});

test("the end of a rollout plans the fleets that its targets have moved to", async () => {
  await commit(NEW);
  await settle();
  await set("a-1", moveTo(b));
  await settle();
  expect(await openAttempts()).toEqual([`${a} 1 a-2`]);
  await transaction(pool, (tx) => endRolloutRow(tx, a, 1, "failed", "test", new Date(nowMs)));
  expect(await plan()).toEqual([a, b]);
  await settle();
});

test("reports of a rollout's hosts are batched, unless a host leaves its fleet", async () => {
  await commit(NEW);
  await settle();
  deferMs = HOUR_MS;
  await set("a-1", `version = '${NEW}', attributes = attributes || '{"service.version": "${NEW}"}'`);
  await set("a-2", "connected = false");
  expect(await planner.isDue(revision)).toBe(false);
  expect(await plan()).toEqual([]);
  await set("b-1", "connected = false");
  expect(await planner.isDue(revision)).toBe(true);
  expect(await plan()).toEqual([b]);
  deferMs = 1;
  await expect.poll(plan).toEqual([a]);
  deferMs = HOUR_MS;
  await set("a-2", moveTo(b));
  expect(await planner.isDue(revision)).toBe(true);
  expect(await plan()).toEqual([a, b]);
  expect(await openAttempts()).toEqual([`${a} 1 a-1`]);
});

test("a refused host is retried when the refusal expires, with no database change to trigger it", async () => {
  await set("a-1", "version = '0.159.0'");
  await settle();
  await pool.query(
    "update attempts set phase = 'cancelled', code = 'capability_off', finished_at = now() where finished_at is null",
  );
  await settle();
  expect(await openAttempts()).toEqual([]);
  nowMs += FULL_PASS_MS - 1;
  expect(await plan()).toEqual([a]);
  expect(await openAttempts()).toEqual([`${a} 0 a-1`]);
});

test.each([
  ["the periodic pass", () => (nowMs += FULL_PASS_MS)],
  ["a new process", () => (planner = createPlanner({ pool, now: () => new Date(nowMs) }))],
])("%s finds a change that left no row in plan_marks", async (_what, pass) => {
  await set("a-1", "version = '0.159.0'");
  await pool.query("delete from plan_marks");
  expect(await plan()).toEqual([]);
  pass();
  expect(await plan()).toBeNull();
  expect(await openAttempts()).toEqual([`${a} 0 a-1`]);
});

test("a backlog of plan marks is replaced by one mark for all fleets", async () => {
  await set("a-1", "version = '0.159.0'");
  await pool.query("alter table plan_marks alter id restart with 1000000");
  await set("b-1", "version = '0.159.0'");
  expect((await pool.query("select kind from plan_marks order by id")).rows).toEqual([
    { kind: "host" },
    { kind: "all" },
  ]);
  expect(await plan()).toBeNull();
});

test("an error while moving a host marks both fleets as broken, and a later plan moves the host", async () => {
  await commit(NEW);
  await settle();
  await pool.query(`
    create function refuse() returns trigger language plpgsql as $$ begin raise exception 'planted fault'; end $$;
    create trigger refuse before update on attempts for each row execute function refuse()`);
  await set("a-1", moveTo(b));
  const fleetOf = async () =>
    (await pool.query("select fleet from wanted join agents on uid = host where host_name = 'a-1'")).rows;
  const broken = async () => (await readBrokenFleets(pool)).map(({ fleet }) => fleet);
  try {
    await plan();
    await plan();
    expect([await broken(), await fleetOf()]).toEqual([[a, b], [{ fleet: a }]]);
    expect(await planner.isDue(revision)).toBe(false);
    expect((await pool.query("select from plan_marks where kind = 'fleet'")).rowCount).toBeGreaterThan(0);
  } finally {
    await pool.query("drop function refuse cascade");
  }
  await settle();
  expect([await broken(), await fleetOf()]).toEqual([[], [{ fleet: b }]]);
});
