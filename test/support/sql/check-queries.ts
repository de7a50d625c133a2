/** Checks queries against the schema of a database. */
import pg from "pg";
import type { Checker } from "typescript/unstable/sync";
import { describeStatement } from "./describe.ts";
import type { Query } from "./find-queries.ts";
import { compareRow } from "./row-types.ts";

/** `code` is the SQLSTATE if PostgreSQL refuses the statement. */
export type Problem = { file: string; line: number; code: string; message: string };

export async function checkQueries(pool: pg.Pool, checker: Checker, queries: readonly Query[]): Promise<Problem[]> {
  const { rows } = await pool.query<{ oid: number; typname: string }>("select oid, typname from pg_type");
  const types = new Map(rows.map((it) => [it.oid, it.typname]));
  const problems = new Map<string, Problem>();
  const client = await pool.connect();
  try {
    for (const query of queries) {
      const { file, line } = query;
      const report = (code: string, message: string) =>
        problems.set(`${file}:${line} ${message}`, { file, line, code, message });
      if ("unresolved" in query) report("unresolved", query.unresolved);
      if ("untypedRows" in query) report("untyped_rows", "rows are read from a query without a row type");
      if (!("texts" in query)) continue;
      for (const text of query.texts.flatMap(splitSettings)) {
        try {
          const { parameters, fields } = await describeStatement(client, text);
          if (query.parameters !== undefined && query.parameters !== parameters)
            report("parameter_count", `the statement takes ${parameters} values, but gets ${query.parameters}`);
          if (query.row === undefined) continue;
          const columns = fields.map((it, i) => ({
            name: query.arrayRows ? String(i) : it.name,
            type: types.get(it.dataTypeID) ?? "unknown",
          }));
          for (const { code, message } of compareRow(checker, query.row, columns)) report(code, message);
        } catch (error) {
          if (!(error instanceof pg.DatabaseError)) throw error;
          report(error.code ?? "refused", error.message);
        }
      }
    }
  } finally {
    client.release();
  }
  return [...problems.values()];
}

/** Splits a batch of `begin` and `set` statements, because PostgreSQL can describe only one statement at a time. */
const splitSettings = (text: string): string[] => (/^(begin|set)\b/.test(text) ? text.split(";") : [text]);
