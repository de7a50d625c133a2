/**
 * A logical dump by pg_dump's method: COPY of every table in one snapshot. Not every PostgreSQL that standalone mode
 * runs comes with pg_dump. The migrations rebuild the schema, so a dump loads into any supported version.
 */
import { createReadStream, createWriteStream } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import pg from "pg";
import copy from "pg-copy-streams";
import { z } from "zod";
import { connectionConfig } from "./connections.ts";
import { applyMigrations, blockMigrations, pendingMigrations } from "./migrate.ts";

export const dumpSchema = z.object({
  migrations: z.array(z.string()),
  tables: z.array(z.object({ name: z.string(), columns: z.array(z.string()), rows: z.int() })),
  sequences: z.array(z.object({ name: z.string(), value: z.string() })),
});
export type Dump = z.output<typeof dumpSchema>;
type Table = { name: string; columns: string[] };

const fileOf = (folder: string, { name }: Table): string => join(folder, `${encodeURIComponent(name)}.copy`);
const targetOf = ({ name, columns }: Table): string =>
  `${pg.escapeIdentifier(name)} (${columns.map((column) => pg.escapeIdentifier(column)).join(", ")})`;

/** Writes one file for each table into `folder`. The server can keep running. */
export const dumpDatabase = (url: string, folder: string): Promise<Dump> =>
  inSession(url, async (client) => {
    // Before the snapshot, in which a table that a migration has rewritten would look empty.
    await blockMigrations(client);
    await client.query("begin isolation level repeatable read, read only");
    const tables: Dump["tables"] = [];
    for (const table of await listTables(client)) {
      const rows = copy.to(`copy ${targetOf(table)} to stdout`);
      await pipeline(send(client, rows), createWriteStream(fileOf(folder, table)));
      tables.push({ ...table, rows: rows.rowCount });
    }
    const migrations = await client.query<{ name: string }>("select name from migrations order by name");
    const sequences = await client.query<Dump["sequences"][number]>(
      `select sequencename::text as name, last_value::text as value from pg_sequences
        where schemaname = current_schema and last_value is not null`,
    );
    return { migrations: migrations.rows.map(({ name }) => name), tables, sequences: sequences.rows };
  });

/** Loads a dump into an empty database, in one transaction. Returns the tables that no migration creates. */
export const loadDatabase = (url: string, dump: Dump, folder: string): Promise<string[]> =>
  inSession(url, async (client) => {
    await client.query("begin");
    if ((await listTables(client)).length > 0) throw new Error("the database is not empty");
    const known = new Set(await pendingMigrations(client));
    const newer = dump.migrations.find((name) => !known.has(name));
    if (newer !== undefined)
      throw new Error(
        `the backup is from a newer release, which has the migration ${newer}. Restore it with that release`,
      );
    await applyMigrations(client, dump.migrations);
    // Triggers must not run, because their effects are in the dump too. This also lets tables load in any order.
    await client.query("set local session_replication_role = replica");
    const own = new Set((await listTables(client)).map(({ name }) => name));
    for (const table of dump.tables.filter(({ name }) => own.has(name))) {
      await client.query(`delete from ${pg.escapeIdentifier(table.name)}`); // some migrations insert rows
      const rows = copy.from(`copy ${targetOf(table)} from stdin`);
      await pipeline(createReadStream(fileOf(folder, table)), send(client, rows));
      if (rows.rowCount !== table.rows)
        throw new Error(`the table ${table.name} has ${rows.rowCount} of ${table.rows} rows`);
    }
    for (const { name, value } of dump.sequences)
      await client.query("select setval(to_regclass(quote_ident($1)), $2)", [name, value]);
    await client.query("commit");
    await client.query("analyze");
    return dump.tables.map(({ name }) => name).filter((name) => !own.has(name));
  });

/** Reads every table and builds its indexes anew. Fails on a damaged page and on duplicate keys. */
export const rebuildIndexes = (url: string): Promise<unknown> =>
  inSession(url, (client) => client.query("reindex schema public"));

const send = <T extends pg.Submittable>(client: pg.Client, statement: T): T => client.query(statement);

async function listTables(client: pg.Client): Promise<Table[]> {
  const { rows } = await client.query<Table>(
    `select c.relname::text as name, array_agg(a.attname::text order by a.attnum) as columns
       from pg_class c join pg_attribute a on a.attrelid = c.oid
      where c.relnamespace = to_regnamespace(quote_ident(current_schema)) and c.relkind = 'r'
        and a.attnum > 0 and not a.attisdropped and a.attgenerated = '' group by 1 order by 1`,
  );
  return rows;
}

/** Not from a pool, whose watchdog would take a COPY that waits for a slow disk for a dead connection. */
async function inSession<T>(url: string, work: (client: pg.Client) => Promise<T>): Promise<T> {
  const client = new pg.Client(connectionConfig(url, "myriarch-dump"));
  client.on("error", () => undefined); // the statement fails too
  try {
    await client.connect();
    await client.query("set datestyle = iso; set intervalstyle = postgres; set extra_float_digits = 3");
    return await work(client);
  } finally {
    await client.end();
  }
}
