/** Prepared statements on a real server: plans are reused, but never outlive the table size or schema that they fit. */
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { openPool, transaction, type Db, type Pool } from "../../../src/store/database.ts";
import { isPreparable, MAX_PREPARED, PLAN_LIFE_MS, PoolStatements } from "../../../src/store/prepared-statements.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

let db: TestDatabase;
/** One connection, so that every statement runs in the same session. */
let pool: Pool;
let nowMs = 0;

beforeAll(async () => void (db = await createTestDatabase()));
afterAll(() => db.drop());
beforeEach(async () => {
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  pool = openPool(db.url, () => undefined, 1);
  onTestFinished(async () => {
    clock.mockRestore();
    await pool.end();
  });
  await db.pool.query(`drop table if exists things;
    create table things (id int primary key, size int) with (autovacuum_enabled = false); analyze things`);
});

const LOOKUP = "select size from things where id = $1";
const FILL = "insert into things select generate_series(1, $1::int)";

async function repeat(on: Db, text: string, values: unknown[]): Promise<void> {
  for (let i = 0; i < 10; i++) await on.query(text, values);
}
async function prepared(): Promise<{ statement: string; name: string; generic: number }[]> {
  const text = "select statement, name, generic_plans::int as generic from pg_prepared_statements";
  return (await pool.query({ text })).rows;
}
async function scanOfLookup(): Promise<unknown> {
  await pool.query(LOOKUP, [1]);
  const { name } = (await prepared()).find(({ statement }) => statement === LOOKUP) ?? {};
  return (await pool.query(`explain (format json) execute ${name}(1)`)).rows[0]["QUERY PLAN"][0].Plan["Node Type"];
}

test("a repeated statement reuses its plan, and one with a long array never does", async () => {
  await repeat(pool, LOOKUP, [1]);
  await repeat(pool, "select size from things where id = any($1)", [Array.from({ length: 500 }, (_, i) => i)]);
  expect(await prepared()).toMatchObject([{ statement: LOOKUP, generic: 4 }]);
});

test("a plan for an empty table is dropped when this process fills the table", async () => {
  await repeat(pool, LOOKUP, [1]);
  expect(await scanOfLookup()).toBe("Seq Scan");
  await pool.query(FILL, [5_000]);
  expect(await scanOfLookup()).toBe("Index Scan");
});

test("a plan for an empty table expires when another process fills the table", async () => {
  await repeat(pool, LOOKUP, [1]);
  await db.pool.query(FILL, [5_000]);
  expect(await scanOfLookup()).toBe("Seq Scan");
  nowMs += PLAN_LIFE_MS + 1;
  expect(await scanOfLookup()).toBe("Index Scan");
});

test("a column that another replica adds fails no statement", async () => {
  await db.pool.query(FILL, [1]);
  const texts = ["select * from things where id = $1", "select id from (select * from things) t where id = $1"];
  for (const text of texts) await repeat(pool, text, [1]);
  await db.pool.query("alter table things add column color text");
  const rows = await transaction(pool, async (tx) => [
    ...(await tx.query(texts[0] ?? "", [1])).rows,
    ...(await tx.query(texts[1] ?? "", [1])).rows,
  ]);
  expect(rows).toEqual([{ id: 1, size: null, color: null }, { id: 1 }]);
});

test("a changed column type fails a prepared statement only once", async () => {
  await repeat(pool, LOOKUP, [1]);
  await db.pool.query("alter table things alter size type text");
  await expect(transaction(pool, (tx) => tx.query(LOOKUP, [1]))).rejects.toMatchObject({ code: "0A000" });
  await transaction(pool, (tx) => repeat(tx, LOOKUP, [1]));
});

test("a connection prepares at most MAX_PREPARED statements, and runs further ones unnamed", async () => {
  const add = async (on: Db, i: number): Promise<unknown> =>
    (await on.query(`select ${i} + $1::int as sum`, [1])).rows[0].sum;
  for (let i = 0; i < MAX_PREPARED; i++) for (let round = 0; round < 2; round++) await add(pool, i);
  expect(await prepared()).toHaveLength(MAX_PREPARED);
  await add(pool, MAX_PREPARED);

  expect([await add(pool, 7), await add(pool, MAX_PREPARED)]).toEqual([8, MAX_PREPARED + 1]);
  expect(await prepared()).toHaveLength(MAX_PREPARED);
});

test("a slow statement is planned for each call, unless all statements are slow", () => {
  const [quiet, overloaded] = [new PoolStatements(), new PoolStatements()];
  for (let i = 0; i < 200; i++) overloaded.timed("select 1", 0, 50);
  for (const statements of [quiet, overloaded]) statements.timed(LOOKUP, 0, 200);
  expect([quiet, overloaded].map((it) => it.mayPrepare(LOOKUP, [1], 201))).toEqual([false, true]);
});

test.each([
  ["select count(*), 2 * 3, ';' from t", true],
  ["with x as (select * from t) select id from x", true],
  ["select id, t.* from t", false],
  ["select distinct on (id) * from t", false],
  ["update t set a = (1) returning *", false],
  ["select 1; select 2", false],
  ["begin", false],
])("%s can be prepared: %s", (text, expected) => {
  expect(isPreparable(text)).toBe(expected);
});
