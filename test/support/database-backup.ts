/** Backs up and restores a test's database. Uses the commands in docs/operate/backup.md if `pg_dump` is new enough. */
import { spawnSync } from "node:child_process";
import pg from "pg";
import { ownServices } from "./own-services.ts";
import { blockOf, runShell } from "./page-commands.ts";

const SERVER_MAJOR = 18;

function hasTools(): boolean {
  const { status, stdout } = spawnSync("/bin/sh", ["-c", "pg_dump --version"], { encoding: "utf8" });
  return status === 0 && Number(/\d+/.exec(stdout)?.[0]) >= SERVER_MAJOR;
}

/** Returns a function that restores the backup. No server may use the database during the backup or the restore. */
export async function backUp(url: string, folder: string): Promise<() => Promise<void>> {
  const name = new URL(url).pathname.slice(1);
  const drop = `drop database ${name} with (force)`;
  const run = (tool: string) => runShell(blockOf("docs/operate/backup.md", tool), folder, { DATABASE_URL: url });
  if (hasTools()) {
    await run("pg_dump");
    return async () => {
      await onServer(drop, `create database ${name}`);
      await run("pg_restore");
    };
  }
  console.warn(`no pg_dump ${SERVER_MAJOR} on PATH: PostgreSQL copies the database itself`);
  await onServer(
    `select pg_terminate_backend(pid, 60000) from pg_stat_activity where datname = '${name}'`,
    `create database ${name}_backup template ${name}`,
  );
  return () => onServer(drop, `alter database ${name}_backup rename to ${name}`);
}

async function onServer(...statements: string[]): Promise<void> {
  const client = new pg.Client({ connectionString: ownServices().databaseUrl });
  await client.connect();
  try {
    for (const statement of statements) await client.query(statement);
  } finally {
    await client.end();
  }
}
