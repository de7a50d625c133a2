/** What a piece of work costs an installation: CPU by process, and PostgreSQL's own counters. Linux only. */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Db } from "../../src/store/database.ts";

export type Cost = {
  cpuMs: Map<string, number>;
  /** Rows read by sequential scans, plus index entries read. */
  rowsRead: number;
  rowsWritten: number;
  walBytes: number;
};

/** Classifies processes by command line. The first match wins, and an unmatched process counts toward its parent. */
const PROCESSES: readonly [name: string, commandLine: RegExp][] = [
  ["API", /--roles\0api/],
  ["worker", /--roles\0worker/],
  ["PostgreSQL", /^[^\0]*\/postgres\0/],
  ["Temporal", /^[^\0]*temporal[^\0/]*\0/],
  ["depots", /myriarch-depot/],
  ["simulator", /myriarch-sim/],
];
const MS_PER_TICK = 10;
/** An idle session of PostgreSQL reports its counters after 10 s at the latest. */
const COUNTERS_LATE_MS = 11_000;
const TOP_STATEMENTS = Number(process.env["BENCH_STATEMENTS"] ?? 0);

/** Settings of the benchmark's PostgreSQL. `jit` is on by default, and does nothing in a build without it. */
export const POSTGRES_SETTINGS: Record<string, string> = {
  jit: "on",
  ...(TOP_STATEMENTS > 0 && {
    shared_preload_libraries: "pg_stat_statements",
    "pg_stat_statements.track_planning": "on",
  }),
};

export const serverCpuMs = ({ cpuMs }: Cost): number =>
  [...cpuMs].reduce((sum, [name, ms]) => (name === "simulator" ? sum : sum + ms), 0);

/** Resolves with a function that ends the measurement. */
export async function startMeter(db: Db): Promise<() => Promise<Cost>> {
  if (TOP_STATEMENTS > 0) await db.query("create extension if not exists pg_stat_statements");
  await sleep(COUNTERS_LATE_MS);
  if (TOP_STATEMENTS > 0) await db.query("select pg_stat_statements_reset()");
  const [before, tablesBefore, cpuBefore] = [await readCounters(db), await readTables(db), readCpu()];
  return async () => {
    const cpuMs = new Map([...readCpu()].map(([name, ms]) => [name, ms - (cpuBefore.get(name) ?? 0)]));
    if (TOP_STATEMENTS > 0) await printStatements(db);
    await sleep(COUNTERS_LATE_MS);
    const [after, tables] = [await readCounters(db), await readTables(db)];
    const cost = { cpuMs, rowsRead: 0, rowsWritten: 0, walBytes: after - before };
    for (const [name, table] of tables) {
      const read = table.read - (tablesBefore.get(name)?.read ?? 0);
      const written = table.written - (tablesBefore.get(name)?.written ?? 0);
      if (TOP_STATEMENTS > 0 && read + written > 1_000) console.error(`${name}: ${read} read, ${written} written`);
      cost.rowsRead += read;
      cost.rowsWritten += written;
    }
    return cost;
  };
}

async function readCounters(db: Db): Promise<number> {
  const { rows } = await db.query<{ wal: number }>("select (pg_current_wal_insert_lsn() - '0/0')::float8 as wal");
  return rows[0]?.wal ?? 0;
}

type Table = { name: string; read: number; written: number };

async function readTables(db: Db): Promise<Map<string, Table>> {
  const { rows } = await db.query<Table>(
    `select relname as name, (n_tup_ins + n_tup_upd + n_tup_del)::float8 as written,
        (seq_tup_read + (select coalesce(sum(idx_tup_read), 0) from pg_stat_user_indexes i where i.relid = t.relid))::float8 as read
       from pg_stat_user_tables t order by read desc`,
  );
  return new Map(rows.map((row) => [row.name, row]));
}

async function printStatements(db: Db): Promise<void> {
  const { rows } = await db.query<{ line: string }>(
    `select format('%7s %7s %6s %7s %8s %7s  %s', round(total_exec_time), round(total_plan_time), calls, rows,
        shared_blks_hit + shared_blks_read, round(wal_bytes / 1024), left(regexp_replace(query, '\\s+', ' ', 'g'), 150)) as line
       from pg_stat_statements order by total_exec_time + total_plan_time desc limit $1`,
    [TOP_STATEMENTS],
  );
  const total = await db.query<{ line: string }>(
    `select format('%7s %7s %6s %7s %8s %7s  all statements', round(sum(total_exec_time)), round(sum(total_plan_time)), sum(calls),
        sum(rows), sum(shared_blks_hit + shared_blks_read), round(sum(wal_bytes) / 1024)) as line from pg_stat_statements`,
  );
  const lines = [...total.rows, ...rows].map(({ line }) => line);
  console.error(["exec ms plan ms  calls    rows   blocks WAL KiB", ...lines].join("\n"));
}

type Process = { pid: number; parent: number; ms: number; commandLine: string };

/** CPU milliseconds of this process's descendants by name, including their children that have exited. */
function readCpu(): Map<string, number> {
  const all = readdirSync("/proc").flatMap((entry) => (/^\d+$/.test(entry) ? readProcess(Number(entry)) : []));
  const children = Map.groupBy(all, ({ parent }) => parent);
  const cpuMs = new Map(PROCESSES.map(([name]) => [name, 0]));
  const visit = (pid: number, inherited: string | undefined): void => {
    for (const child of children.get(pid) ?? []) {
      const name = PROCESSES.find(([, pattern]) => pattern.test(child.commandLine))?.[0] ?? inherited;
      if (name !== undefined) cpuMs.set(name, (cpuMs.get(name) ?? 0) + child.ms);
      visit(child.pid, name);
    }
  };
  visit(process.pid, undefined);
  return cpuMs;
}

function readProcess(pid: number): Process[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // After the name: state, parent, and from the twelfth field on utime, stime, cutime and cstime.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const ms = fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) * MS_PER_TICK;
    return [{ pid, parent: Number(fields[1]), ms, commandLine: readFileSync(`/proc/${pid}/cmdline`, "utf8") }];
  } catch {
    // The process has exited.
    return [];
  }
}
