/**
 * Gives each integration test file its own migrated database, on the server that the global setup started. It is copied
 * from a template, which takes a tenth of the time of running the migrations.
 */
import { createHash, randomBytes } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import pg from "pg";
import { openPool, type Pool } from "../../src/store/database.ts";
import { migrate } from "../../src/store/migrate.ts";
import { eventually } from "./eventually.ts";
import { ownServices } from "./own-services.ts";

export type TestDatabase = {
  url: string;
  pool: Pool;
  /** Closes the pool and drops the database, even if clients are still connected. */
  drop(): Promise<void>;
};

export async function createTestDatabase(serverUrl: string = ownServices().databaseUrl): Promise<TestDatabase> {
  const name = `t_${randomBytes(6).toString("hex")}`;
  const template = await (templates[serverUrl] ??= ensureTemplate(serverUrl));
  await onServer(serverUrl, [`create database ${name} template ${template}`]);
  const url = urlOf(serverUrl, name);
  // Ignore errors of idle connections, because `drop` or a test may terminate them.
  const pool = openPool(url, () => undefined);
  // Keep idle connections: a new one costs as much as a hundred statements, and this pool is short-lived.
  pool.options.idleTimeoutMillis = 0;
  return {
    url,
    pool,
    drop: async () => {
      await pool.end();
      await onServer(serverUrl, [`drop database if exists ${name} with (force)`]);
    },
  };
}

const MIGRATIONS = new URL("../../src/store/migrations/", import.meta.url);
/** One template per server, cached for this process. */
const templates: Record<string, Promise<string>> = {};

/** Returns the name of a template database with the current migrations. Concurrent processes create it only once. */
async function ensureTemplate(serverUrl: string): Promise<string> {
  const hash = createHash("sha256");
  for (const name of (await readdir(MIGRATIONS)).toSorted())
    hash.update(name).update(await readFile(new URL(name, MIGRATIONS)));
  const name = `migrated_${hash.digest("hex").slice(0, 16)}`;
  await onServer(serverUrl, ["select pg_advisory_lock(1)"], async (client) => {
    // A database is marked as a template only after all migrations have succeeded.
    const { rowCount } = await client.query("select from pg_database where datname = $1 and datistemplate", [name]);
    if (rowCount === 1) return;
    await client.query(`drop database if exists ${name} with (force)`);
    await client.query(`create database ${name}`);
    const pool = openPool(urlOf(serverUrl, name), () => undefined);
    try {
      await migrate(pool);
    } finally {
      await pool.end();
    }
    await client.query(`alter database ${name} with is_template true allow_connections false`);
  });
  return name;
}

function urlOf(serverUrl: string, database: string): string {
  const url = new URL(serverUrl);
  url.pathname = `/${database}`;
  return url.href;
}

async function onServer(
  serverUrl: string,
  statements: readonly string[],
  work: (client: pg.Client) => Promise<void> = async () => undefined,
): Promise<void> {
  const client = new pg.Client({ connectionString: serverUrl });
  await client.connect();
  try {
    for (const statement of statements) await client.query(statement);
    await work(client);
  } finally {
    await client.end();
  }
}

/**
 * Deletes all agents while a server is running. The server locks the same rows in another order, so this uses a short
 * lock timeout and retries to avoid a deadlock.
 */
export async function deleteAgents(pool: Pool): Promise<void> {
  await eventually("the agents are deleted", () =>
    pool.query("select set_config('lock_timeout', '50ms', true); delete from agents").then(
      () => true,
      (error: { code?: string }) => (error.code === LOCK_NOT_AVAILABLE ? false : Promise.reject(error)),
    ),
  );
}
const LOCK_NOT_AVAILABLE = "55P03";
