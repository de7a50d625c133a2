/**
 * The CPU cost of flow reports from 10,000 idle hosts, for one `myriarchd --roles api` and its PostgreSQL: CPU time
 * with reports, minus CPU time with heartbeats alone. Every host's history is full, so each report overwrites an old
 * one. The hosts form 200 fleets, whose throughput history is full too.
 */
import { randomBytes, randomInt } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { BRAND, UPDATER_CAPABILITIES } from "../src/domain/brand.ts";
import { FLOW_TIMING, HISTORY_SAMPLES, SIGNALS, type FlowSummary } from "../src/domain/data-flow/summary.ts";
import { startServices } from "../src/embedded/services.ts";
import { createAgentClient, type AgentClient, type CustomSender } from "../src/protocol/agent-client.ts";
import { reportMessage } from "../src/protocol/data-flow.ts";
import { uuidV7 } from "../src/protocol/uid.ts";
import { openPool, type Pool } from "../src/store/database.ts";
import { storeFlowReports } from "../src/store/data-flow/flow-reports.ts";
import { migrate } from "../src/store/migrate.ts";
import { listProcesses, treeOf } from "../src/updater/host/processes.ts";
import { eventually } from "../test/support/eventually.ts";
import { enroll, startReplicas } from "../test/support/processes/replicas.ts";
import { FLEETS, insertFleetHistory, measureFleetHistory } from "./flow-history.ts";
import { atMost } from "./report.ts";

const HOSTS = Number(process.env["BENCH_HOSTS"] ?? 10_000);
const SERVICES = Array.from({ length: 20 }, (_, i) => `shop-service-${i}`);
const MAX_PERCENT = 5;
const CONNECTS_PER_SECOND = 500;
/** A report shifts its host's heartbeat schedule, so one full interval runs before the measured one. */
const MEASURED_MS = FLOW_TIMING.restEveryMs;

type Updater = AgentClient & CustomSender;
const newUid = (): string => uuidV7(Date.now(), randomBytes(10));
const collectors = Array.from({ length: HOSTS }, newUid);

const folder = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
const ends: (() => Promise<unknown>)[] = [() => rm(folder, { recursive: true, force: true })];
try {
  await measure();
} finally {
  for (const end of ends.toReversed()) await end();
}

async function measure(): Promise<void> {
  const services = await startServices({ dataDir: folder, log: () => undefined, env: {} });
  ends.push(() => services.stop());
  const pool = openPool(services.databaseUrl, () => undefined, 2);
  ends.push(() => pool.end());
  await migrate(pool);
  const token = await enroll(pool, "bench");
  await insertHistory(pool);
  const replicas = await startReplicas({ ...services, count: 1, agents: { acceptRate: 1_000 } });
  ends.push(() => replicas.stop());
  const [replica] = replicas.all;
  const updaters = await connect(pool, `ws://127.0.0.1:${replica.port}${BRAND.opampPath}`, token);
  const roots = [replica.pid() ?? 0, await postmasterPid(pool)];
  const firstMs = performance.now();
  await sendReports(updaters, firstMs);
  const [sinceMs, startedAt] = [Date.now(), await cpuOf(roots)];
  await sendReports(updaters, firstMs + MEASURED_MS);
  const reportedAt = await cpuOf(roots);
  await delay(MEASURED_MS);
  const endedAt = await cpuOf(roots);
  await eventually(
    "every report is stored",
    async () => (await count(pool, "flow_hosts where at >= $1", new Date(sinceMs))) >= HOSTS,
  );
  const percent = (i: number, from: number[], to: number[]) =>
    (((to[i] ?? 0) - (from[i] ?? 0)) * 100_000) / MEASURED_MS;
  const costs = ["API process", "PostgreSQL"].map((name, i) => {
    const [busy, quiet] = [percent(i, startedAt, reportedAt), percent(i, reportedAt, endedAt)];
    console.log(`${name}: ${busy.toFixed(1)}% of a core with reports, ${quiet.toFixed(1)}% without.`);
    return busy - quiet;
  });
  const total = costs.reduce((a, b) => a + b);
  console.log(JSON.stringify(atMost(`reports of ${HOSTS} hosts at rest`, total, MAX_PERCENT, "% of a core")));
  const { rows } = await pool.query<{ kib: number }>(
    "select pg_total_relation_size('flow_samples') / 1024.0::float8 as kib",
  );
  console.log(JSON.stringify(atMost("a host's full history", (rows[0]?.kib ?? 0) / HOSTS, 100, "KiB")));
  await measureFleetHistory(pool, `http://127.0.0.1:${replica.port}`);
  console.log(`Load average: ${loadavg()[0]?.toFixed(1)}.`);
}

/** Three signals, each with a receiver, a processor, an exporter and every service. */
function summaryOf(items: number): FlowSummary {
  return {
    run: "mjm9x0a1",
    uptimeMs: 86_400_000,
    windowMs: FLOW_TIMING.restEveryMs,
    receivers: SIGNALS.map((signal) => ({ id: "otlp", signal, accepted: items, refused: 0 })),
    processors: SIGNALS.map((signal) => ({ id: "memory_limiter", signal, incoming: items, outgoing: items })),
    exporters: SIGNALS.map((signal) => ({
      id: "otlp_http",
      signal,
      sent: items,
      failed: 0,
      queueSize: 0,
      queueCapacity: 1_000,
    })),
    memoryBytes: 150_000_000,
    restarts: 0,
    offered: {
      files: { lines: items, unsure: 0, forMs: 86_400_000, moved: [] },
      ports: [4317, 4318].map((port) => ({ port, isLoopback: false, local: 2, remote: 5 })),
      requests: { 200: 60, OK: 60 },
    },
    complaints: { isFromStart: true, rows: [] },
    services: {
      attributes: [],
      groups: SIGNALS.map((signal) => ({
        signal,
        exporters: ["otlp_http"],
        counts: SERVICES.map((name) => ({ name, count: randomInt(1, 1_000), pauseMs: randomInt(2_000, 10_000) })),
        unnamed: 0,
        rest: 0,
      })),
    },
  };
}

/** The collectors are only rows: they send no flow reports. */
async function insertHistory(pool: Pool): Promise<void> {
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential)
     select unnest($1::uuid[]), 'collector', '', 'token:' || id from enrollment_tokens`,
    [collectors],
  );
  await pool.query(
    `insert into wanted (host, fleet, commit) select host, 'fleet-' || i % $2, 'bench' from unnest($1::uuid[]) with ordinality as c(host, i)`,
    [collectors, FLEETS],
  );
  await insertFleetHistory(pool);
  const atMs = Date.now();
  await storeFlowReports(
    pool,
    collectors.map((host) => ({ host, atMs, report: summaryOf(5_000) })),
  );
  await pool.query(
    `insert into flow_samples (host, slot, at, report)
     select host, slot, at, report from generate_series(0, $1 - 1) slot cross join flow_hosts on conflict do nothing`,
    [HISTORY_SAMPLES],
  );
  await pool.query("vacuum analyze");
  // Otherwise PostgreSQL writes the inserted history during the measurement.
  await pool.query("checkpoint");
}

async function connect(pool: Pool, endpoint: string, token: string): Promise<Updater[]> {
  const updaters: Updater[] = [];
  ends.push(() => Promise.all(updaters.map((it) => it.stop())));
  for (const collector of collectors) {
    const agentDescription = {
      identifyingAttributes: new Map([["service.name", BRAND.updaterServiceName]]),
      nonIdentifyingAttributes: new Map([
        [BRAND.attributes.collectorUid, collector],
        [BRAND.attributes.features, BRAND.features.dataFlow],
      ]),
    };
    const updater = createAgentClient({
      endpoint,
      headers: { authorization: `Bearer ${token}` },
      instanceUid: newUid(),
      capabilities: BigInt(UPDATER_CAPABILITIES),
      state: () => ({ agentDescription }),
      onMessage: () => undefined,
      log: { info: () => undefined, warn: () => undefined },
    });
    updater.start();
    if (updaters.push(updater) % (CONNECTS_PER_SECOND / 10) === 0) await delay(100);
  }
  const isLinked = async () => (await count(pool, "agents where connected and link = $1", "linked")) === HOSTS;
  await eventually("every updater is linked", isLinked, 300_000, { pause: () => delay(500) });
  await pool.query("vacuum analyze agents");
  return updaters;
}

/** One report from each updater, evenly spread over the interval that begins at `startMs`. */
async function sendReports(updaters: readonly Updater[], startMs: number): Promise<void> {
  const gapMs = MEASURED_MS / HOSTS;
  for (const [i, updater] of updaters.entries()) {
    updater.sendCustom(reportMessage(summaryOf(1_000 + i)));
    const earlyMs = startMs + (i + 1) * gapMs - performance.now();
    if (earlyMs > 0) await delay(earlyMs);
  }
}

async function count(pool: Pool, rows: string, value: unknown): Promise<number> {
  return (await pool.query<{ n: number }>(`select count(*)::int as n from ${rows}`, [value])).rows[0]?.n ?? 0;
}

async function postmasterPid(pool: Pool): Promise<number> {
  const { rows } = await pool.query<{ pid: number }>("select pg_backend_pid() as pid");
  const backend = (await listProcesses()).find(({ pid }) => pid === rows[0]?.pid);
  if (backend === undefined) throw new Error("PostgreSQL does not run on this machine");
  return backend.parent;
}

/** CPU seconds of each process tree, including children that have ended. */
async function cpuOf(roots: readonly number[]): Promise<number[]> {
  const all = await listProcesses();
  const ticksOf = async (pid: number): Promise<number> => {
    const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => ""); // ended just now
    return stat
      .slice(stat.lastIndexOf(")") + 2)
      .split(" ")
      .slice(11, 15)
      .reduce((sum, ticks) => sum + Number(ticks), 0);
  };
  const trees = roots.map((root) => Promise.all(treeOf(all, root).map(({ pid }) => ticksOf(pid))));
  return (await Promise.all(trees)).map((ticks) => ticks.reduce((a, b) => a + b, 0) / 100);
}
