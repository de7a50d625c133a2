/**
 * One rollout over 29,700 hosts on three API replicas and three simulators, compared with a third of the hosts on one
 * replica and one simulator. `BENCH_BASELINE=no` skips that baseline. See rollout/scenario.ts for the other environment
 * variables.
 */
import { copyFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { join } from "node:path";
import { opampOf } from "../src/demo/stage/real-host.ts";
import { editYaml } from "../src/demo/stage/repository.ts";
import type { Stage } from "../src/demo/stage/stage.ts";
import { programPath, startProgram } from "../src/embedded/program.ts";
import { atMost, atMostTimes } from "./report.ts";
import { reportHistories } from "./rollout/histories.ts";
import {
  compareWithOneFleet,
  configureFleet,
  describeCost,
  hostsFor,
  idealMs,
  rollOut,
  SIMULATOR_ARGS,
  sizesOr,
  withInstallation,
} from "./rollout/scenario.ts";

const REPLICAS = 3;
const READY_MS = 15 * 60_000;
const [size = 0] = sizesOr([29_700]);
const each = Math.floor(hostsFor(size, REPLICAS) / REPLICAS);
const hosts = each * REPLICAS;
const what = `${hosts} hosts on ${REPLICAS} replicas`;

const { cost, wallMs, pauseMs } = await withInstallation(hosts, async (bench) => {
  const urls = [bench.stage.server.url];
  while (urls.length < REPLICAS) urls.push(await startReplica(bench.stage, `api-${urls.length}`));
  await Promise.all(urls.map((url, i) => startSimulator(bench.stage, `sim${i}`, url)));
  await configureFleet(bench);
  const rolled = await rollOut(bench);
  await reportHistories(bench.stage, what);
  return rolled;
});
console.log(describeCost(what, hosts, cost));
console.log(`Wall time: ${(wallMs / 1000).toFixed(0)} s, ${(wallMs / idealMs(hosts)).toFixed(1)} times the ideal.`);

console.log(JSON.stringify(atMost(`${what}: response to a pause`, pauseMs, 500, "ms")));
const smaller = await compareWithOneFleet({ what, hosts, cost }, each, 1.2);
if (smaller !== undefined)
  console.log(
    JSON.stringify(
      atMostTimes(
        `${what}: rows read per host vs. ${each} hosts`,
        cost.rowsRead / hosts,
        smaller.rowsRead / each,
        1.2,
        "rows",
      ),
    ),
  );
console.log(`Load average: ${(loadavg()[0] ?? 0).toFixed(1)}.`);

/** There is no load balancer, so each replica names itself in its download URLs. Returns its URL. */
async function startReplica({ services, server, programs }: Stage, name: string): Promise<string> {
  const { path, ports } = services.folder;
  const listen = `127.0.0.1:${await ports.take(name)}`;
  const config = join(path, "server", `${name}.yaml`);
  await copyFile(server.configFile, config);
  await editYaml(config, ["server"], { listen, publicUrl: `http://${listen}` });
  await editYaml(config, ["telemetry", "metricsListen"], `127.0.0.1:${await ports.take(`${name}-metrics`)}`);
  const args = ["--config", config, "--roles", "api"];
  programs.set(
    name,
    await startProgram({ name, script: programPath("myriarchd"), args, dataDir: path, readyMs: READY_MS }),
  );
  return `http://${listen}`;
}

async function startSimulator({ services, credentials, programs }: Stage, name: string, url: string): Promise<void> {
  const own = [`--server=${opampOf(url)}`, `--token-file=${credentials.enrollmentTokenFile}`, `--prefix=${name}`];
  const args = [...own, `--hosts=${each}`, ...SIMULATOR_ARGS];
  const script = programPath("myriarch-sim");
  programs.set(name, await startProgram({ name, script, args, dataDir: services.folder.path, readyMs: READY_MS }));
}
