/** Trigger-maintained counts equal a recount. Like release 0.1.0, these statements are unaware of the counts. */
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { transaction, type Pool } from "../../../src/store/database.ts";
import { migrate } from "../../../src/store/migrate.ts";
import { countByPhase } from "../../../src/store/rollout/counts.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { miscounts } from "../../support/rows/miscounts.ts";
import { insertManyTargets } from "../../support/rows/rollout-rows.ts";

const MIGRATIONS = fileURLToPath(new URL("../../../src/store/migrations/", import.meta.url));
const LAST_OF_RELEASE = "0053";
const ALL = { fleet: "demo", n: 1, k: null, direction: "forward" } as const;

const again = (direction: string, phase: string): string =>
  `with again as (update targets t set attempt = t.attempt + 1, from_version = '0.160.0', way_back = '${phase}' from attempts a
       where (a.fleet, a.n, a.host, a.attempt) = (t.fleet, t.n, t.host, t.attempt) and a.phase = '${phase}' and t.ord % 3 = 0
       returning t.fleet, t.n, t.host, t.attempt, t.wave)
   insert into attempts (fleet, n, host, attempt, wave, direction) select *, '${direction}' from again`;

let database: TestDatabase;
let pool: Pool;

beforeAll(async () => {
  database = await createTestDatabase();
  ({ pool } = database);
  await pool.query("drop schema public cascade; create schema public");
  const folder = await mkdtemp(join(tmpdir(), "myriarch-counts-"));
  const filter = (path: string): boolean => !path.endsWith(".sql") || basename(path).slice(0, 4) <= LAST_OF_RELEASE;
  await cp(MIGRATIONS, folder, { recursive: true, filter });
  await migrate(pool, `${folder}/`);
  await rm(folder, { recursive: true });
  await insertManyTargets(pool, 200);
  await pool.query("insert into wanted (host, fleet, commit) select uid, 'demo', 'c1' from agents");
  await pool.query(again("forward", "failed"));
  await migrate(pool);
});
afterAll(() => database.drop());

test("the migration counts the rows that exist, without attempts that a retry replaced", async () => {
  expect(await miscounts(pool)).toEqual([]);
  expect(await countByPhase(pool, ALL)).toMatchObject({ pending: 85, failed: 11, succeeded: 60 });
});

test("every kind of write keeps the counts correct", async () => {
  for (const statement of [
    `with moved as (update targets set wave = 1 where wave is null and ord < 20 returning host, attempt)
     update attempts a set wave = 1 from moved m where (a.host, a.attempt) = (m.host, m.attempt)`,
    "update attempts set phase = 'offered', offered_at = now(), deadline_at = now() where phase = 'pending' and wave = 1",
    "update attempts set code = 'moved' where phase = 'downloading' and wave = 0",
    "update attempts set phase = 'succeeded', finished_at = now() where phase = 'health_wait'",
    "update attempts set regressed_at = now(), failure_class = 'regressed' where phase = 'succeeded' and wave = 0",
    "update targets set joined = ord % 7 = 0, was_changed = ord % 5 = 0, way_back = case when ord % 4 = 0 then 'no' else 'yes' end",
    again("back", "succeeded"),
    "update attempts set phase = 'succeeded', offered_at = now(), finished_at = now() where direction = 'back' and wave = 0",
    again("back", "succeeded"),
    "update agents set connected = false",
    "update attempts set error = 'changes no count'",
    "delete from attempts a using targets t where t.host = a.host and a.attempt < t.attempt and t.ord < 100",
    `insert into wanted (host, fleet, commit) select host, case when ord % 2 = 0 then 'other' end, 'c2' from targets where ord < 50
     on conflict (host) do update set fleet = excluded.fleet`,
    "delete from agents where uid in (select host from targets where ord between 60 and 70)",
  ]) {
    expect((await pool.query(statement)).rowCount, statement).toBeGreaterThan(0);
    expect(await miscounts(pool), statement).toEqual([]);
  }
});

test("two writers of the same count do not wait for each other, and one that rolls back leaves no trace", async () => {
  const { pending = 0 } = await countByPhase(pool, ALL);
  const cancel = `update attempts set phase = 'cancelled', finished_at = now() where host = (select host from targets where ord = $1)`;
  await transaction(pool, async (tx) => {
    await tx.query(cancel, [130]);
    await pool.query(cancel, [131]);
    const undone = transaction(pool, async (third) => {
      await third.query(cancel, [132]);
      throw new Error("undone");
    });
    await expect(undone).rejects.toThrow("undone");
    expect((await countByPhase(pool, ALL)).pending).toBe(pending - 1);
  });
  expect((await countByPhase(pool, ALL)).pending).toBe(pending - 2);
  expect(await miscounts(pool)).toEqual([]);
});

test("a deleted rollout leaves no counts", async () => {
  await pool.query("delete from attempts; delete from targets");
  expect((await pool.query("select from attempt_counts union all select from target_counts")).rowCount).toBe(0);
});
