/**
 * A database of its own for each integration test file, on the server of the global set-up, with every migration applied:
 * a copy of one that was migrated once, since a copy costs a tenth of the migrations.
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
  /** Closes the pool and drops the database, whoever is still connected. */
  drop(): Promise<void>;
};

export async function createTestDatabase(serverUrl: string = ownServices().databaseUrl): Promise<TestDatabase> {
  const name = `t_${randomBytes(6).toString("hex")}`;
  const template = await (templates[serverUrl] ??= ensureTemplate(serverUrl));
  await onServer(serverUrl, [`create database ${name} template ${template}`]);
  const url = urlOf(serverUrl, name);
  // A session that `drop` or a test ends while idle is no failure of the test.
  const pool = openPool(url, () => undefined);
  // A new session costs as much as a hundred statements, and this pool does not live long.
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

/** Afterwards the server has a template with these very migrations; processes that ask together make one. */
async function ensureTemplate(serverUrl: string): Promise<string> {
  const hash = createHash("sha256");
  for (const name of (await readdir(MIGRATIONS)).toSorted())
    hash.update(name).update(await readFile(new URL(name, MIGRATIONS)));
  const name = `migrated_${hash.digest("hex").slice(0, 16)}`;
  await onServer(serverUrl, ["select pg_advisory_lock(1)"], async (client) => {
    // only what is complete is marked as a template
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

/** Beside a running server, whose last writes lock the same rows in another order. It gives way before they would deadlock. */
export async function deleteAgents(pool: Pool): Promise<void> {
  await eventually("the agents are deleted", () =>
    pool.query("select set_config('lock_timeout', '50ms', true); delete from agents").then(
      () => true,
      (error: { code?: string }) => (error.code === LOCK_NOT_AVAILABLE ? false : Promise.reject(error)),
    ),
  );
}
const LOCK_NOT_AVAILABLE = "55P03";
