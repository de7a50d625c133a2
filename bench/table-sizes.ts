import type { Pool } from "../src/store/database.ts";

export type Sizes = ReadonlyMap<string, number>;

/** Bytes of each table with its indexes, without dead rows. */
export async function compactSize(db: Pool, except: string[] = []): Promise<Sizes> {
  const { rows } = await db.query<{ name: string }>(
    "select tablename as name from pg_tables where schemaname = current_schema() and tablename <> all($1)",
    [except],
  );
  const tables = rows.map(({ name }) => name);
  await db.query(`vacuum full ${tables.join(", ")}`);
  const sizes = await db.query<{ name: string; bytes: number }>(
    "select name, pg_total_relation_size(name)::float8 as bytes from unnest($1::text[]) as name",
    [tables],
  );
  return new Map(sizes.rows.map(({ name, bytes }) => [name, bytes]));
}
