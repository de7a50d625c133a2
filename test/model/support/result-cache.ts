/**
 * Round trips are most of the model's cost, and most statements repeat on unchanged tables. Their results are reused.
 * A trigger on every table reports each written row with a notice, which arrives before the statement's result.
 */
import type pg from "pg";

export type Result = { rows: unknown[]; rowCount: number | null };
export type ResultCache = {
  /** Returns a cached result if it is still valid, and otherwise calls `run`. Calls must not overlap. */
  get(text: string, values: readonly unknown[], run: () => Promise<Result>): Promise<Result>;
  /** Empties the cache. Call it after changes that send no notice: a rollback, or another connection's writes. */
  forget(): void;
};
/** `tables` lists the tables that the result depends on. It is undefined if the statement is never cached. */
type Statement = { tables: string[] | undefined; results: Map<string, { at: number; result: Result }> };

const WRITTEN = "MW001";
const ANY_TABLE = "*";
const TABLES = "select tablename as name from pg_tables where schemaname = 'public'";
/** Finds the views and functions that prevent caching, because they are volatile or may read tables indirectly. */
const OPAQUE = `select viewname as name from pg_views where schemaname = 'public'
  union select proname from pg_proc where provolatile = 'v' or pronamespace = 'public'::regnamespace`;
const CLOCKS = /\b(now|age|pg_\w+|\w+_timestamp|current_\w+|localtime\w*)\b/i;

export async function createResultCache(client: pg.Client): Promise<ResultCache> {
  const namesOf = async (text: string): Promise<Set<string>> =>
    new Set((await client.query<{ name: string }>(text)).rows.map(({ name }) => name));
  const [tables, opaque] = [await namesOf(TABLES), await namesOf(OPAQUE)];
  await reportWrites(client, tables);
  const statements = new Map<string, Statement>();
  const writtenAt = new Map<string, number>();
  /** Counts writes and notifications. */
  let effects = 0;
  client.on("notification", () => (effects += 1));
  client.on("notice", ({ code, message = "" }) => {
    if (code === WRITTEN) writtenAt.set(message, (effects += 1)).set(ANY_TABLE, effects);
  });
  return {
    async get(text, values, run) {
      const statement = statements.get(text) ?? { tables: dependenciesOf(text, tables, opaque), results: new Map() };
      statements.set(text, statement);
      if (statement.tables === undefined) return run();
      const key = JSON.stringify(values, (_, value: unknown) => (isNumeric(value) ? String(value) : value));
      const kept = statement.results.get(key);
      if (kept !== undefined && statement.tables.every((table) => (writtenAt.get(table) ?? 0) <= kept.at))
        return copyOf(kept.result);
      const at = effects;
      const { rows, rowCount } = await run();
      if (effects === at) statement.results.set(key, { at, result: copyOf({ rows, rowCount }) });
      return { rows, rowCount };
    },
    forget: () => statements.forEach(({ results }) => results.clear()),
  };
}

/** Numbers become strings in the cache key, because JSON cannot represent a bigint or Infinity. */
const isNumeric = (value: unknown): boolean => typeof value === "bigint" || typeof value === "number";

async function reportWrites(client: pg.Client, tables: ReadonlySet<string>): Promise<void> {
  await client.query(`create function report_write() returns trigger language plpgsql as
    $$ begin raise notice using errcode = '${WRITTEN}', message = tg_table_name; return null; end $$`);
  for (const table of tables)
    await client.query(
      `create trigger report_write after insert or update or delete on ${table} for each row execute function report_write()`,
    );
}

function dependenciesOf(text: string, tables: ReadonlySet<string>, opaque: ReadonlySet<string>): string[] | undefined {
  const words = [...new Set(text.toLowerCase().replaceAll("for update", "").match(/\w+/g))];
  if (CLOCKS.test(text) || words.some((word) => opaque.has(word))) return undefined;
  // Even a write that finds no row runs triggers, which may read anything.
  if (words.some((word) => ["insert", "update", "delete"].includes(word))) return [ANY_TABLE];
  return ["select", "with"].includes(words[0] ?? "") ? words.filter((word) => tables.has(word)) : undefined;
}

/** Callers may change their rows. `structuredClone` would turn buffers into plain byte arrays. */
function copyOf<T>(value: T): T {
  if (Array.isArray(value)) return value.map(copyOf) as T;
  if (typeof value !== "object" || value === null || value instanceof Date || value instanceof Buffer) return value;
  const copy = { ...value };
  for (const key in copy) if (typeof copy[key] === "object") copy[key] = copyOf(copy[key]);
  return copy;
}
