/**
 * What rollouts cost while they wait: 200 fleets of two simulated hosts, a quarter each paused in a wave, waiting for an
 * approval, outside their window, and baking. The baseline is the same installation before the rollouts. CPU is that of all
 * server processes, with PostgreSQL and Temporal. Then one more rollout must run, and a paused one must abort.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PARK_AFTER_MS } from "../src/activities/rollout/parked-waves.ts";
import { startHosts } from "../src/demo/stage/stage.ts";
import { atMost } from "./report.ts";
import { serverCpuMs, startMeter } from "./rollout/meter.ts";
import {
  NEW_VERSION,
  OLD_VERSION,
  SIMULATOR_ARGS,
  until,
  untilConfigured,
  withInstallation,
  type Bench,
} from "./rollout/scenario.ts";

const ROLLOUTS = Number(process.env["BENCH_ROLLOUTS"] ?? 200);
/** One round of the planner's watchdog. */
const MEASURED_MS = 60_000;
const MAX_PERCENT = 2;

const CANARY = { name: "canary", upTo: 1 };
const inThreeDays = new Date(Date.now() + 3 * 86_400_000).toUTCString().slice(0, 3).toLowerCase();
/** Policy specs, keyed by the state in which they make a rollout wait. */
const POLICIES = {
  paused: { spacing: "24h" },
  waiting_approval: { waves: [CANARY, { name: "rest", upTo: "100%", approval: "required" }] },
  waiting_window: { maintenanceWindows: [{ days: [inThreeDays], start: "01:00", end: "05:00", timezone: "UTC" }] },
  baking: { waves: [{ ...CANARY, bake: "24h" }] },
};
const STATES = Object.keys(POLICIES);
const FLEETS = Array.from({ length: ROLLOUTS }, (_, i) => ({
  name: `idle-${i}`,
  state: STATES[i % STATES.length] ?? "",
}));
const PAUSED = FLEETS.filter(({ state }) => state === "paused").map(({ name }) => name);

const document = (kind: string, name: string, spec: object): string =>
  JSON.stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name }, spec });
const policyName = (state: string): string => state.replace("_", "-");

function fleetOf(i: number, name: string, policy: string, version: string): string {
  const values = [2 * i + 1, 2 * i + 2].map((number) => `sim-${String(number).padStart(4, "0")}`);
  const selector = { matchExpressions: [{ key: "host.name", operator: "In", values }] };
  const spec = { selector, priority: 1_000, blueprint: "demo", version: { target: version }, rolloutPolicy: policy };
  return document("Fleet", name, spec);
}

/** `waiting`: whether the policies have their gates. */
async function commit({ stage }: Bench, version: string, lateVersion: string, waiting: boolean): Promise<void> {
  const common = { maxConcurrent: "100%", healthWait: "1s" };
  const documents = [
    document("RolloutPolicy", "plain", common),
    ...Object.entries(POLICIES).map(([state, spec]) =>
      document("RolloutPolicy", policyName(state), { ...common, ...(waiting && spec) }),
    ),
    ...FLEETS.map(({ name, state }, i) => fleetOf(i, name, policyName(state), version)),
    fleetOf(ROLLOUTS, "late", "plain", lateVersion),
  ];
  await stage.repository.commit("The idle fleets", (work) =>
    writeFile(join(work, "fleets", "idle.yaml"), `${documents.join("\n---\n")}\n`),
  );
}

async function count({ db }: Bench, rows: string, values: unknown[] = []): Promise<number> {
  return (await db.query(`select from ${rows}`, values)).rowCount ?? 0;
}

async function startWaiting(bench: Bench): Promise<void> {
  await commit(bench, NEW_VERSION, OLD_VERSION, true);
  const updated = "attempts where n = 1 and phase = 'succeeded' and fleet = any($1)";
  await until("a first host updated", async () => (await count(bench, updated, [PAUSED])) === PAUSED.length);
  for (const fleet of PAUSED) await bench.api.control(fleet, 1, "pause", { reason: "bench" });
  const waiting =
    "rollouts join jsonb_to_recordset($1) as f(name text, state text) using (state) where fleet = name and n = 1";
  await until("all waiting", async () => (await count(bench, waiting, [JSON.stringify(FLEETS)])) === ROLLOUTS);
}

/** Returns the CPU use of all server processes, in percent of one core. */
async function measure({ db }: Bench, what: string): Promise<number> {
  await sleep(PARK_AFTER_MS);
  const stop = await startMeter(db);
  await sleep(MEASURED_MS);
  const cost = await stop();
  const percentOf = (ms: number): number => (100 * ms) / MEASURED_MS;
  const parts = [...cost.cpuMs].map(([name, ms]) => `${name} ${percentOf(ms).toFixed(2)}`);
  console.log(`${what}, percent of a core: ${parts.join(", ")}.`);
  return percentOf(serverCpuMs(cost));
}

async function secondsUntil(bench: Bench, what: string, rows: string): Promise<string> {
  const startedAt = performance.now();
  await until(what, async () => (await count(bench, rows)) > 0);
  return `${((performance.now() - startedAt) / 1000).toFixed(0)} s`;
}

await withInstallation(2 * (ROLLOUTS + 1), async (bench) => {
  await commit(bench, OLD_VERSION, OLD_VERSION, false);
  await until("planned", async () => (await count(bench, "fleets where name = 'late'")) === 1);
  await startHosts(bench.stage, { realHosts: [], simArgs: SIMULATOR_ARGS });
  await untilConfigured(bench);
  const baseline = await measure(bench, "Without rollouts");
  await startWaiting(bench);
  const total = await measure(bench, `With ${ROLLOUTS} waiting rollouts`);
  await commit(bench, NEW_VERSION, NEW_VERSION, true);
  const late = await secondsUntil(
    bench,
    "one more rollout",
    "rollouts where fleet = 'late' and n = 1 and state = 'succeeded'",
  );
  await bench.api.control("idle-0", 1, "abort", { reason: "bench" });
  const aborted = await secondsUntil(bench, "an abort", "rollouts where fleet = 'idle-0' and state = 'aborted'");
  console.log(`Beside them, one more rollout succeeded in ${late}, and a paused one was aborted in ${aborted}.`);
  const added = atMost(
    `${ROLLOUTS} waiting rollouts, above the baseline`,
    total - baseline,
    MAX_PERCENT,
    "% of a core",
  );
  console.log(`In total: ${total.toFixed(2)}% with them, ${baseline.toFixed(2)}% without.`);
  console.log(JSON.stringify(added));
});
