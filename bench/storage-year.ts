/** Projects a standalone data folder after a year with 100 hosts and a rollout a day. Part of `storage`. */
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Connection } from "@temporalio/client";
import { editYaml } from "../src/demo/stage/repository.ts";
import { openStage, startHosts } from "../src/demo/stage/stage.ts";
import { createTourApi } from "../src/demo/tour/api.ts";
import { RESERVE_BYTES } from "../src/domain/disk-space.ts";
import { MAX_LOG_BYTES } from "../src/embedded/child.ts";
import { openPool } from "../src/store/database.ts";
import { sumDailyRounds } from "./idle-rounds.ts";
import { atMost, withoutTarget } from "./report.ts";
import { configureFleet, NEW_VERSION, OLD_VERSION, push, until, withoutDiscovery } from "./rollout/scenario.ts";
import { compactSize } from "./table-sizes.ts";

const [HOSTS, DAYS, MIB] = [100, 365, 1024 ** 2];
/** The default of `temporal.retention`. It counts from the end of a run, and a periodic workflow's run lasts weeks. */
const [RETAINED_DAYS, LONGEST_RUN_DAYS] = [90, 50];
/** Allows for dead rows and half-full index pages. */
const BLOAT = 2;
/** The limits that `flow` measures, for the hosts and their fleet. */
const FLOW_BYTES = HOSTS * 104 * 1024 + MIB;
/** `max_wal_size` of the embedded PostgreSQL. */
const WAL_BYTES = 256 * MIB;
/** Four programs, each with a full log and a rotated one. */
const LOG_BYTES = 4 * 2 * MAX_LOG_BYTES;
/** Longer than a Git poll, a check of the planner, and the time for which a sweep outlasts its work. */
const IDLE_MS = 65_000;

const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
const stage = await openStage({
  dataDir,
  log: (line) => console.error(line),
  simulated: HOSTS,
  pollInterval: "60s",
  configureServer: withoutDiscovery,
});
const db = openPool(stage.services.databaseUrl, () => undefined, 1);
const connection = Connection.lazy({ address: stage.services.temporalAddress });
const api = createTourApi(stage.server.url, stage.credentials.adminToken);
try {
  await project();
} finally {
  await Promise.all([db.end(), connection.close()]);
  await stage.stop();
  await rm(dataDir, { recursive: true, force: true });
}

async function project(): Promise<void> {
  const simArgs = ["--step-ms=50", "--downloads=64", `--initial-version=${OLD_VERSION}`, "--traffic=steady"];
  await startHosts(stage, { realHosts: [], simArgs });
  await configureFleet({ stage, api, db, hosts: HOSTS });
  const before = { tables: await tableBytes(), ...readTemporal() };
  await rollOut();
  console.error("rolled out; measuring the idle installation");
  await sleep(IDLE_MS);
  const after = { tables: await tableBytes(), ...readTemporal() };
  const [tables, file] = [after.tables - before.tables, after.file - before.file];
  // The file grows by whole pages, so small amounts are measured as events, and scaled as in the rollout.
  const idle = ((await idleEventBytes()) * file) / (after.events - before.events);
  const { rows } = await db.query<{ bytes: number }>(
    "select sum(pg_database_size(oid))::float8 as bytes from pg_database",
  );
  const parts = {
    "PostgreSQL's tables": Number(rows[0]?.bytes) + BLOAT * (DAYS * tables + FLOW_BYTES),
    "Temporal's files":
      (await bytesIn(join(dataDir, "temporal"))) + RETAINED_DAYS * file + (RETAINED_DAYS + LONGEST_RUN_DAYS) * idle,
    "WAL, logs and the reserve, at their limits": WAL_BYTES + LOG_BYTES + RESERVE_BYTES,
  };
  print("100 hosts: a rollout in PostgreSQL", tables);
  print("100 hosts: a rollout in Temporal", file);
  print("an idle day in Temporal", idle, 2);
  for (const [name, bytes] of Object.entries(parts)) print(`a year: ${name}`, bytes);
  print("a year: total, without archives", sum(Object.values(parts)), 2_000);
}

async function rollOut(): Promise<void> {
  await push(stage, NEW_VERSION, async (work) => {
    await editYaml(join(work, "policies", "bench.yaml"), ["spec", "healthWait"], "1s");
    const gate = { window: "3s", maxWait: "10s", onNoEvidence: "continue" };
    await editYaml(join(work, "policies", "bench.yaml"), ["spec", "dataFlow"], gate);
    await editYaml(join(work, "fleets", "demo.yaml"), ["spec", "version", "target"], NEW_VERSION);
  });
  await until("succeeded", async () => (await api.rollout("demo", 1)).state === "succeeded");
}

/** The events of an idle day: whatever a minute writes, and the rarer rounds. */
async function idleEventBytes(): Promise<number> {
  const start = await eventBytesWhenQuiet();
  await sleep(IDLE_MS);
  const written = readTemporal().events - start;
  console.log(`${written} bytes of history in ${IDLE_MS / 1000} idle seconds.`);
  return written * 24 * 60 + (await sumDailyRounds(new Client({ connection }), eventBytesWhenQuiet, "bytes"));
}

async function eventBytesWhenQuiet(): Promise<number> {
  for (;;) {
    const { events } = readTemporal();
    await sleep(1_500);
    if (readTemporal().events === events) return events;
  }
}

/** Reads the file, because Temporal's API does not show the histories of rejected starts. */
function readTemporal(): { file: number; events: number } {
  const sqlite = new DatabaseSync(join(dataDir, "temporal", "temporal.db"), { readOnly: true });
  const read = (sql: string): number => Number(Object.values(sqlite.prepare(sql).get() ?? {})[0]);
  try {
    const file = read("pragma page_count") * read("pragma page_size");
    return { file, events: read("select sum(length(data)) from history_node") };
  } finally {
    sqlite.close();
  }
}

/** Without the tables that have a fixed limit. */
async function tableBytes(): Promise<number> {
  return sum([...(await compactSize(db, ["events", "flow_hosts", "flow_samples", "flow_sums"])).values()]);
}

async function bytesIn(folder: string): Promise<number> {
  return sum(await Promise.all((await readdir(folder)).map(async (name) => (await stat(join(folder, name))).size)));
}

function sum(values: number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function print(name: string, bytes: number, maxMb?: number): void {
  const figure = atMost(name, bytes / 1e6, maxMb ?? Infinity, "MB");
  console.log(JSON.stringify(maxMb === undefined ? withoutTarget(figure) : figure));
}
