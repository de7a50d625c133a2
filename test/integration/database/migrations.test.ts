/** The migration lock, and which releases can start on which schema (docs/operate/upgrade.md). */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { migrate, RELEASES } from "../../../src/store/migrate.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

let db: TestDatabase;
let folder: string;
beforeEach(async () => {
  db = await createTestDatabase();
  folder = `${await mkdtemp(join(tmpdir(), "myriarch-migrations-"))}/`;
});
afterEach(async () => {
  await db.drop();
  await rm(folder, { recursive: true });
});

/** Runs the migrations of a future release, which is `ahead` releases after this one and adds these files. */
async function startLater(ahead: number, files: Record<string, string>) {
  for (const [name, text] of Object.entries(files)) await writeFile(folder + name, text);
  return migrate(db.pool, folder, RELEASES.length + ahead);
}

test("processes that start together on an empty database apply each file once", async () => {
  await db.pool.query("drop schema public cascade; create schema public");
  const results = await Promise.all([1, 2, 3, 4].map(() => migrate(db.pool)));
  const files = await readdir(new URL("../../../src/store/migrations/", import.meta.url));
  expect(results.flatMap(({ applied }) => applied)).toEqual(files.toSorted());
});

test("a failed migration also rolls back the earlier migrations of the same run", async () => {
  const files = { "9001-a.sql": "create table a ()", "9002-b.sql": "select 1 / 0" };
  await expect(startLater(1, files)).rejects.toThrow("division by zero");
  expect(await startLater(1, { "9002-b.sql": "select 1" })).toEqual({ applied: Object.keys(files) });
});

test("a release starts on the schema of the next one, and not on that of the one after", async () => {
  await startLater(1, { "9001-a.sql": "create table a ()", "9002-b.sql": "create table b ()" });
  await startLater(2, {}); // the release after the next starts, without new migrations
  expect(await migrate(db.pool)).toEqual({ applied: [] });
  await startLater(2, { "9003-c.sql": "drop table a" });
  await expect(migrate(db.pool)).rejects.toMatchObject({ code: "schema_too_new", detail: { ahead: 2 } });
  expect(await startLater(1, {})).toEqual({ applied: [] });
});

test("release 0.2.0, which counts itself as the first, starts on the schema of 0.3", async () => {
  await db.pool.query("update migrations set release = $1", [RELEASES.indexOf("0.3") + 1]);
  expect(await migrate(db.pool, folder, 1)).toEqual({ applied: [] });
});

test("the list of releases ends with the version in package.json", async () => {
  const text = await readFile(new URL("../../../package.json", import.meta.url), "utf8");
  const { version } = JSON.parse(text) as { version: string };
  expect(RELEASES.at(-1)).toBe(version.split(".", 2).join("."));
});
