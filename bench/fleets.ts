/**
 * One commit updates 200 fleets of 50 hosts. The baseline is one fleet of 10,000 hosts; `BENCH_BASELINE=no` skips it.
 * See rollout/scenario.ts for the other environment variables.
 */
import { rm, writeFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { startHosts } from "../src/demo/stage/stage.ts";
import { atMostTimes, median } from "./report.ts";
import { startMeter } from "./rollout/meter.ts";
import {
  compareWithOneFleet,
  CONNECTS,
  describeCost,
  hostsFor,
  idealMs,
  NEW_VERSION,
  OLD_VERSION,
  POLICY,
  push,
  readWallTimes,
  sizesOr,
  STEP_MS,
  until,
  untilConfigured,
  withInstallation,
  type Bench,
} from "./rollout/scenario.ts";

const FLEET_HOSTS = 50;
const [size = 0] = sizesOr([200 * FLEET_HOSTS]);
const names = Array.from({ length: Math.floor(hostsFor(size) / FLEET_HOSTS) }, (_, i) => `fleet-${i}`);
const hosts = names.length * FLEET_HOSTS;
const what = `${names.length} fleets of ${FLEET_HOSTS} hosts`;

const { cost, seconds } = await withInstallation(hosts, measure);
console.log(describeCost(what, hosts, cost));
console.log(`The policy's ideal is ${(idealMs(FLEET_HOSTS) / 1000).toFixed(0)} s.`);
const slowest = seconds.at(-1) ?? Number.NaN;
console.log(JSON.stringify(atMostTimes(`${what}: slowest rollout vs. median`, slowest, median(seconds), 1.5, "s")));
await compareWithOneFleet({ what, hosts, cost }, hosts);
console.log(`Load average: ${(loadavg()[0] ?? 0).toFixed(1)}.`);

async function measure(bench: Bench) {
  const { stage, api, db } = bench;
  const scenario = join(stage.services.folder.path, "scenario.yaml");
  const groups = names.map((name) => ({
    name,
    hosts: FLEET_HOSTS,
    version: OLD_VERSION,
    step: `${STEP_MS}ms`,
    attributes: { team: name },
  }));
  await writeFile(scenario, stringify({ connectPerSecond: CONNECTS, downloads: 64, groups }));
  await startHosts(stage, { realHosts: [], simArgs: [`--scenario=${scenario}`, "--table-seconds=0"] });
  await push(stage, "The bench fleets", async (work) => {
    await writeFile(join(work, "policies", "bench.yaml"), POLICY);
    await rm(join(work, "fleets", "demo.yaml"));
    await writeFleets(work, OLD_VERSION);
  });
  await untilConfigured(bench);
  const stopMeter = await startMeter(db);
  await push(stage, NEW_VERSION, (work) => writeFleets(work, NEW_VERSION));
  await until("succeeded", async () => {
    // Poll the rollout list as an operator would, so that its cost is part of the result.
    await api.get("/api/v1/rollouts");
    return (await db.query("select from rollouts where n > 0 and state = 'succeeded'")).rowCount === names.length;
  });
  return { cost: await stopMeter(), seconds: (await readWallTimes(db, "created_at")).map((ms) => ms / 1000) };
}

async function writeFleets(work: string, target: string): Promise<void> {
  for (const name of names) {
    const version = { distribution: "otelcol-contrib", target };
    const spec = { selector: { matchLabels: { team: name } }, blueprint: "demo", version, rolloutPolicy: "bench" };
    const fleet = { apiVersion: "myriarch.dev/v1alpha1", kind: "Fleet", metadata: { name }, spec };
    await writeFile(join(work, "fleets", `${name}.yaml`), stringify(fleet));
  }
}
