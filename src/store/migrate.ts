/** Forward-only migrations: numbered SQL files, applied once each, under one advisory lock (docs/adr/0006). */
import { readdir, readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import type { ClientBase } from "pg";
import { failure } from "../domain/errors.ts";
import { transaction, type Pool } from "./database.ts";

const FOLDER = fileURLToPath(new URL("./migrations/", import.meta.url));
/** The advisory lock that serializes migrations across processes and replicas. */
const LOCK = 7_319_042;
/**
 * Every release so far, oldest first, this one last. Patch releases remove nothing from the schema and do not count.
 * Release 0.2 (migrations up to 0075) shipped as the first of this list. If it had its own entry, it would see the
 * schema of 0.3 as two releases ahead, and refuse to start.
 */
export const RELEASES: readonly string[] = ["0.1 and 0.2", "0.3", "0.4", "0.5", "0.6", "0.7"];

/**
 * Applies all pending migrations. Concurrent callers wait. Fails with `schema_too_new`, and changes nothing, if the
 * schema is two or more releases ahead, because it may then lack columns that this release reads.
 */
export async function migrate(pool: Pool, folder = FOLDER, release = RELEASES.length): Promise<{ applied: string[] }> {
  return transaction(pool, async (tx) => {
    await tx.query("select pg_advisory_xact_lock($1)", [LOCK]);
    const applied = await pendingMigrations(tx, folder, release);
    await applyMigrations(tx, applied, folder);
    await tx.query("update migrations set release = $1 where name = any($2)", [release, applied]);
    return { applied };
  });
}

export async function applyMigrations(tx: ClientBase, names: readonly string[], folder = FOLDER): Promise<void> {
  await tx.query(
    "create table if not exists migrations (name text primary key, at timestamptz not null default now())",
  );
  for (const name of names) {
    await tx.query(await readFile(folder + name, "utf8"));
    await tx.query("insert into migrations (name) values ($1)", [name]);
  }
}

/** Makes migrations wait until this session ends. */
export const blockMigrations = (session: ClientBase): Promise<unknown> =>
  session.query("select pg_advisory_lock_shared($1)", [LOCK]);

/** The files that `migrate` would apply. It changes nothing, and fails with `schema_too_new` as `migrate` does. */
export async function pendingMigrations(db: ClientBase, folder = FOLDER, release = RELEASES.length): Promise<string[]> {
  const files = (await readdir(folder)).filter((name) => /^\d{4}-.*\.sql$/.test(name)).toSorted();
  if ((await db.query("select where to_regclass('migrations') is not null")).rowCount === 0) return files;
  const ahead = (await newestRelease(db)) - release;
  if (ahead > 1) throw failure("schema_too_new", { ahead });
  const done = new Set((await db.query<{ name: string }>("select name from migrations")).rows.map((row) => row.name));
  return files.filter((name) => !done.has(name));
}

/** Reads the `release` column through JSON, because it does not exist until a migration adds it. */
async function newestRelease(tx: ClientBase): Promise<number> {
  const { rows } = await tx.query<{ release: number | null }>(
    "select max((to_jsonb(m)->>'release')::int) as release from migrations m",
  );
  return rows[0]?.release ?? 0;
}
