/**
 * What the rollout benchmarks share: an installation, simulated hosts on real OpAMP connections, and a four-wave policy.
 * `BENCH_HOSTS` sets the sizes, `MYRIARCH_POSTGRES_BIN` the PostgreSQL build, and `BENCH_STATEMENTS=30` prints the 30
 * most expensive statements on standard error. `BENCH_PAUSES=10` reports the slowest of ten pauses, which only a large
 * fleet has time for.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { openStage, startHosts, type Stage } from "../../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../../src/demo/tour/api.ts";
import { createFacts } from "../../src/demo/tour/facts.ts";
import { openFilesLimit } from "../../src/sim/open-files.ts";
import { openPool, type Pool } from "../../src/store/database.ts";
import { atMostTimes, withoutTarget } from "../report.ts";
import { POSTGRES_SETTINGS, serverCpuMs, startMeter, type Cost } from "./meter.ts";

/** An attempt has five steps, plus one step's time for the collector to start. An update therefore takes 2 s. */
const STEPS = 6;
export const STEP_MS = 333;
const HOST_MS = STEPS * STEP_MS;
const HEALTH_WAIT_MS = 2_000;
const SHARES = [1, 10, 50, 100];
const CAP_SHARE = 10;
/** Each host has two connections. `OTHER_FILES` is the reserve for a process's other open files. */
const FILES_PER_HOST = 2;
const OTHER_FILES = 200;
/** Hosts per second, two connections each: below the server's limit (`agents.acceptRate`, 200). */
export const CONNECTS = 80;
/** Polls as often as one operator's web UI does. Faster polling would distort the measurement. */
const PATIENTLY = { withinMs: 30 * 60_000, againMs: 1_000 };
export const [OLD_VERSION, NEW_VERSION] = ["0.161.0", "0.162.0"];

export const SIMULATOR_ARGS = [
  `--step-ms=${STEP_MS}`,
  `--connect-per-second=${CONNECTS}`,
  "--downloads=64",
  `--initial-version=${OLD_VERSION}`,
];

export const POLICY = `apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata: {name: bench}
spec:
  waves:
${SHARES.slice(0, -1)
  .map((share) => `    - {name: upto-${share}, upTo: "${share}%"}`)
  .join("\n")}
  maxConcurrent: "${CAP_SHARE}%"
  healthWait: ${HEALTH_WAIT_MS / 1000}s
`;

export type Bench = { stage: Stage; api: TourApi; db: Pool; hosts: number };

export const sizesOr = (sizes: number[]): number[] => process.env["BENCH_HOSTS"]?.split(",").map(Number) ?? sizes;

/** Caps `size` at the number of hosts that the open file limit allows for `processes` processes. */
export function hostsFor(size: number, processes = 1): number {
  const most = Math.floor((openFilesLimit() - OTHER_FILES) / FILES_PER_HOST) * processes;
  if (size <= most) return size;
  console.log(`${size} hosts need more than ${openFilesLimit()} open files in a process: measured with ${most}.`);
  return most;
}

export const withoutDiscovery = (file: string): Promise<void> => editYaml(file, ["artifacts", "discoverEvery"], "0s");

/** Runs `work` on a new installation. `work` must start the hosts. */
export async function withInstallation<T>(hosts: number, work: (bench: Bench) => Promise<T>): Promise<T> {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
  const stage = await openStage({
    dataDir,
    log: (line) => console.error(line),
    simulated: hosts,
    // The production default. `push` triggers the fetch explicitly.
    pollInterval: "60s",
    configureServer: withoutDiscovery,
    postgresSettings: POSTGRES_SETTINGS,
    ...(process.env["MYRIARCH_POSTGRES_BIN"] && { postgresMajor: "any" as const }),
  });
  const db = openPool(stage.services.databaseUrl, () => undefined, 1);
  try {
    return await work({ stage, api: createTourApi(stage.server.url, stage.credentials.adminToken), db, hosts });
  } finally {
    await db.end();
    await stage.stop();
    await rm(dataDir, { recursive: true, force: true });
  }
}

/** One fleet on one API process and one simulator. */
export async function rollOutOneFleet(bench: Bench): Promise<Rolled> {
  await startHosts(bench.stage, { realHosts: [], simArgs: SIMULATOR_ARGS });
  await configureFleet(bench);
  return rollOut(bench);
}

export async function push(stage: Stage, message: string, edit: (work: string) => Promise<void>): Promise<void> {
  await stage.repository.commit(message, edit);
  await post(stage, "/gitops/sync", {});
}

export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const facts = createFacts(
    () => undefined,
    () => performance.now(),
  );
  await facts.until(what, isSo, PATIENTLY);
}

/** Every host gets its first configuration, so that what is measured starts from a settled fleet. */
export async function configureFleet(bench: Bench): Promise<void> {
  await push(bench.stage, "The bench fleet", async (work) => {
    await writeFile(join(work, "policies", "bench.yaml"), POLICY);
    await editYaml(join(work, "fleets", "demo.yaml"), ["spec", "rolloutPolicy"], "bench");
  });
  await untilConfigured(bench);
}

export const untilConfigured = ({ db, hosts }: Bench): Promise<void> =>
  until(
    "configured",
    async () =>
      (await db.query("select from attempts where phase = 'succeeded' and not is_replaced")).rowCount === hosts,
  );

export type Rolled = { cost: Cost; wallMs: number; pauseMs: number; freezeMs: number };

const PAUSES = Number(process.env["BENCH_PAUSES"] ?? 1);
/** The time grows a little, so that the pauses meet different steps of a batch. */
const BETWEEN_PAUSES_MS = 2_750;

/** Rolls a new version out to the fleet, with a pause and a freeze in the last wave. */
export async function rollOut({ stage, api, db }: Bench): Promise<Rolled> {
  const stopMeter = await startMeter(db);
  await push(stage, NEW_VERSION, (work) =>
    editYaml(join(work, "fleets", "demo.yaml"), ["spec", "version", "target"], NEW_VERSION),
  );
  await until("in the last wave", async () => (await api.rollout("demo", 1)).wave === SHARES.length - 1);
  const pauses: number[] = [];
  while (pauses.length < PAUSES) {
    if (pauses.length > 0) await delay(BETWEEN_PAUSES_MS + 250 * pauses.length);
    pauses.push(await timed(() => api.control("demo", 1, "pause", { reason: "bench" })));
    await api.control("demo", 1, "resume", {});
  }
  if (PAUSES > 1) console.log(`Pauses: ${pauses.map(Math.round).join(", ")} ms.`);
  const pauseMs = Math.max(...pauses);
  const freezeMs = await timed(() => post(stage, "/freezes", { reason: "bench" }));
  await post(stage, "/freezes/lift", {});
  await until("succeeded", async () => (await api.rollout("demo", 1)).state === "succeeded");
  const cost = await stopMeter();
  const [wallMs = Number.NaN] = await readWallTimes(db, "started_at");
  return { cost, wallMs, pauseMs, freezeMs };
}

/** Rolls the finished rollout back. Returns the time from the request until an offer is sent. */
export async function timeRollback({ api, db }: Bench): Promise<number> {
  const askedMs = Date.now();
  await api.control("demo", 1, "rollback", { reason: "bench" });
  const readSent = async (): Promise<Date | null> =>
    (await db.query<{ at: Date | null }>("select min(sent_at) as at from offers where direction = 'back'")).rows[0]
      ?.at ?? null;
  await until("a rollback offer sent", async () => (await readSent()) !== null);
  return Number(await readSent()) - askedMs;
}

/** Each rollout's duration in milliseconds, from its creation or the start of its first wave. Shortest first. */
export async function readWallTimes(db: Pool, from: "created_at" | "started_at"): Promise<number[]> {
  const { rows } = await db.query<{ ms: number }>(
    `select extract(epoch from finished_at - ${from})::float8 * 1000 as ms from rollouts where n > 0 order by 1`,
  );
  return rows.map(({ ms }) => ms);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

async function post({ server, credentials }: Stage, path: string, body: object): Promise<void> {
  const response = await fetch(`${server.url}/api/v1${path}`, {
    method: "POST",
    headers: { authorization: `Bearer ${credentials.adminToken}`, "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${path} returned ${response.status}: ${text}`);
}

/** The least time that the policy allows for a fleet of this size. */
export function idealMs(hosts: number): number {
  const cap = Math.ceil((hosts * CAP_SHARE) / 100);
  const upTo = SHARES.map((share) => Math.ceil((hosts * share) / 100));
  const batches = upTo.reduce((sum, size, i) => sum + Math.ceil((size - (upTo[i - 1] ?? 0)) / cap), 0);
  return batches * (HOST_MS + HEALTH_WAIT_MS);
}

export function describeCost(what: string, hosts: number, cost: Cost): string {
  const cpu = [...cost.cpuMs].map(([name, ms]) => `${name} ${(ms / 1000).toFixed(1)}`).join(", ");
  const perHost = (total: number): string => (total / hosts).toFixed(1);
  return (
    `${what}. CPU seconds: ${cpu}. Per host: ${perHost(serverCpuMs(cost))} ms of server CPU, ${perHost(cost.rowsRead)} rows read, ` +
    `${perHost(cost.rowsWritten)} rows written, ${perHost(cost.walBytes / 1024)} KiB of WAL.`
  );
}

/** Measures one fleet of `hosts` hosts too, and prints the server's CPU per host of `ours` against it. */
export async function compareWithOneFleet(
  ours: { what: string; hosts: number; cost: Cost },
  hosts: number,
  factor?: number,
): Promise<Cost | undefined> {
  if (process.env["BENCH_BASELINE"] === "no") return undefined;
  const { cost } = await withInstallation(hosts, rollOutOneFleet);
  console.log(describeCost(`One fleet of ${hosts} hosts`, hosts, cost));
  const name = `${ours.what}: server CPU per host vs. one fleet of ${hosts}`;
  const figure = atMostTimes(name, serverCpuMs(ours.cost) / ours.hosts, serverCpuMs(cost) / hosts, factor ?? 1, "ms");
  console.log(JSON.stringify(factor === undefined ? withoutTarget(figure) : figure));
  return cost;
}
