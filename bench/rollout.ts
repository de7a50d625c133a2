/**
 * A rollout over 1,000 and over 10,000 simulated hosts in four waves, over real OpAMP connections, against API and worker
 * processes: wall time against the ideal of its policy, a pause in the last wave, and the size of every history.
 * `BENCH_HOSTS=500` takes another number.
 */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { parse } from "yaml";
import { editYaml } from "../src/demo/stage/repository.ts";
import { openStage, startHosts, type Stage } from "../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../src/demo/tour/api.ts";
import { createFacts } from "../src/demo/tour/facts.ts";
import { openFilesLimit } from "../src/sim/open-files.ts";
import { atMost, atMostTimes, growthOf } from "./report.ts";

const SIZES = process.env["BENCH_HOSTS"]?.split(",").map(Number) ?? [1_000, 10_000];
/** Five steps of an attempt, one of which waits as long again for the collector to come up: a host answers in 2 s. */
const STEPS = 6;
const STEP_MS = 333;
const HOST_MS = STEPS * STEP_MS;
/** Two connections of a host, and what else a process has open. */
const FILES_PER_HOST = 2;
const OTHER_FILES = 200;
const HEALTH_WAIT_MS = 2_000;
const SHARES = [1, 10, 50, 100];
/** The number of a fleet's catch-up, which gives hosts their first configuration. */
const CATCH_UP = 0;
const CAP_SHARE = 10;
/** Hosts per second, two connections each: below what the server lets in (`agents.acceptRate`, 200). */
const CONNECTS = 80;
/** As often as the page of one operator reads it: whoever asks more often measures himself. */
const PATIENTLY = { withinMs: 30 * 60_000, againMs: 1_000 };

const policy = `apiVersion: myriarch.dev/v1alpha1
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

type Measured = { hosts: number; seconds: number; events: number };

let smaller: Measured | undefined;
for (const size of SIZES) {
  const measured = await measure(hostsFor(size));
  if (smaller !== undefined) reportGrowth(smaller, measured);
  smaller = measured;
}

function reportGrowth(small: Measured, large: Measured): void {
  for (const [what, unit] of [
    ["wall time", "seconds"],
    ["longest history", "events"],
  ] as const) {
    const sized = (it: Measured) => ({ work: it.hosts, cost: it[unit] });
    console.log(
      JSON.stringify(growthOf(`${what}, ${large.hosts} vs. ${small.hosts} hosts`, sized(small), sized(large), unit)),
    );
  }
}

/** As many as this machine lets one process hold connections of. */
function hostsFor(size: number): number {
  const most = Math.floor((openFilesLimit() - OTHER_FILES) / FILES_PER_HOST);
  if (size <= most) return size;
  console.log(
    `${size} hosts need ${size * FILES_PER_HOST + OTHER_FILES} open files in a process: measured with ${most}.`,
  );
  return most;
}

async function measure(hosts: number): Promise<Measured> {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
  const stage = await openStage({ dataDir, log: (line) => console.error(line), simulated: hosts });
  try {
    const api = createTourApi(stage.server.url, stage.credentials.adminToken);
    await startHosts(stage, {
      realHosts: [],
      simArgs: [
        `--step-ms=${STEP_MS}`,
        `--connect-per-second=${CONNECTS}`,
        "--downloads=64",
        "--initial-version=0.161.0",
      ],
    });
    await configureEverybody(stage, api);
    const wallMs = await rollOut(stage, api, hosts, "0.162.0");
    report(hosts, wallMs);
    const events = await reportHistories(stage, hosts);
    const load = loadavg()[0] ?? 0;
    console.log(`Load average: ${load.toFixed(1)}.`);
    return { hosts, seconds: wallMs / 1000, events };
  } finally {
    await stage.stop();
    await rm(dataDir, { recursive: true, force: true });
  }
}

/** First commit: every host gets its configuration; what is measured starts from a settled fleet. */
async function configureEverybody(at: Stage, api: TourApi): Promise<void> {
  await at.repository.commit("The bench fleet", async (work) => {
    await writeFile(join(work, "policies", "bench.yaml"), policy);
    const fleet = join(work, "fleets", "demo.yaml");
    await editYaml(fleet, ["spec", "rolloutPolicy"], "bench");
    parse(await readFile(fleet, "utf8"));
  });
  const { until } = createFacts(
    () => undefined,
    () => performance.now(),
  );
  const isConfigured = async (): Promise<boolean> =>
    (await api.rollout("demo", CATCH_UP)).counts.succeeded === at.simulated;
  await until("configured", isConfigured, PATIENTLY);
}

/** From the push until the rollout has succeeded, in milliseconds. */
async function rollOut(at: Stage, api: TourApi, hosts: number, version: string): Promise<number> {
  const { until } = createFacts(
    () => undefined,
    () => performance.now(),
  );
  await at.repository.commit(version, (work) =>
    editYaml(join(work, "fleets", "demo.yaml"), ["spec", "version", "target"], version),
  );
  await until("begun", async () => (await api.rollout("demo", 1)).state === "running", PATIENTLY);
  const startedAt = performance.now();
  let controlMs = 0;
  await until("in the last wave", async () => (await api.rollout("demo", 1)).wave === SHARES.length - 1, PATIENTLY);
  const asked = performance.now();
  await api.control("demo", 1, "pause", { reason: "bench" });
  controlMs = performance.now() - asked;
  await api.control("demo", 1, "resume", {});
  await until("succeeded", async () => (await api.rollout("demo", 1)).state === "succeeded", PATIENTLY);
  console.log(JSON.stringify(atMost(`${hosts} hosts: response to a pause`, controlMs, 1_000, "ms")));
  return performance.now() - startedAt;
}

function report(hosts: number, wallMs: number): void {
  const cap = Math.ceil((hosts * CAP_SHARE) / 100);
  const upTo = SHARES.map((share) => Math.ceil((hosts * share) / 100));
  const sizes = upTo.map((size, i) => size - (upTo[i - 1] ?? 0));
  const batches = sizes.reduce((sum, size) => sum + Math.ceil(size / cap), 0);
  const idealMs = batches * (HOST_MS + HEALTH_WAIT_MS);
  console.log(
    `${hosts} hosts, waves of ${sizes.join(", ")}, ${cap} at a time. Ideal = ${batches} batches × (${HOST_MS} ms on the host + ${HEALTH_WAIT_MS} ms health wait) = ${idealMs / 1000} s.`,
  );
  console.log(JSON.stringify(atMostTimes(`${hosts} hosts: wall time`, wallMs / 1000, idealMs / 1000, 1.15, "s")));
}

/** Resolves with the events of the longest. */
async function reportHistories(at: Stage, hosts: number): Promise<number> {
  const connection = await Connection.connect({ address: at.services.temporalAddress });
  const client = new Client({ connection });
  let [events, bytes] = [0, 0];
  for await (const { workflowId } of client.workflow.list({ query: 'WorkflowId STARTS_WITH "rollout/demo/1"' })) {
    const { historyLength, raw } = await client.workflow.getHandle(workflowId).describe();
    const size = Number(raw.workflowExecutionInfo?.historySizeBytes ?? 0);
    console.log(`${workflowId}: ${historyLength} events, ${(size / 1024).toFixed(1)} KiB`);
    events = Math.max(events, historyLength);
    bytes = Math.max(bytes, size);
  }
  await connection.close();
  console.log(JSON.stringify(atMost(`${hosts} hosts: longest history`, events, 4_000, "events")));
  console.log(JSON.stringify(atMost(`${hosts} hosts: largest history`, bytes / 1024 ** 2, 4, "MB")));
  return events;
}
