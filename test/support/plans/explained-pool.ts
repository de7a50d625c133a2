/** A pool that records the work of each statement, as PostgreSQL counts it. */
import { openPool, type Pool } from "../../../src/store/database.ts";

/** `rows` is the most rows that any one plan node has read. `pages` is the total number of buffers used. */
export type StatementWork = { text: string; rows: number; pages: number };

type PlanNode = {
  "Actual Rows": number;
  "Actual Loops": number;
  "Rows Removed by Filter"?: number;
  "Rows Removed by Join Filter"?: number;
  "Shared Hit Blocks": number;
  "Shared Read Blocks": number;
  Plans?: PlanNode[];
};

const LOGGED = ["min_duration=0", "level=notice", "format=json", "analyze=on", "buffers=on", "timing=off"];
const EXPLAINED = [
  "session_preload_libraries=auto_explain",
  ...[...LOGGED, "parameter_max_length=0"].map((setting) => `auto_explain.log_${setting}`),
];

/** The pool appends to `statements`. */
export function openExplainedPool(databaseUrl: string): { pool: Pool; statements: StatementWork[] } {
  const url = new URL(databaseUrl);
  url.searchParams.set("options", EXPLAINED.map((setting) => `-c ${setting}`).join(" "));
  const pool = openPool(url.href, () => undefined);
  const statements: StatementWork[] = [];
  pool.on("connect", (client) =>
    client.on("notice", ({ message = "" }) => {
      if (message.startsWith("duration:")) statements.push(workOf(message));
    }),
  );
  return { pool, statements };
}

function workOf(message: string): StatementWork {
  const logged = JSON.parse(message.slice(message.indexOf("{"))) as { "Query Text": string; Plan: PlanNode };
  return {
    text: logged["Query Text"].replaceAll(/\s+/g, " ").slice(0, 100),
    rows: mostRows(logged.Plan),
    pages: logged.Plan["Shared Hit Blocks"] + logged.Plan["Shared Read Blocks"],
  };
}

function mostRows(node: PlanNode): number {
  const each = node["Actual Rows"] + (node["Rows Removed by Filter"] ?? 0) + (node["Rows Removed by Join Filter"] ?? 0);
  return Math.max(each * node["Actual Loops"], ...(node.Plans ?? []).map(mostRows));
}
