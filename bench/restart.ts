/** How soon offers continue after the server was down in the middle of a rollout. `BENCH_HOSTS` sets the size. */
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { editYaml } from "../src/demo/stage/repository.ts";
import { opampOf } from "../src/demo/stage/real-host.ts";
import { startHosts } from "../src/demo/stage/stage.ts";
import { programPath, startProgram, type Program } from "../src/embedded/program.ts";
import { atMost, withoutTarget, type Figure } from "./report.ts";
import {
  configureFleet,
  NEW_VERSION,
  push,
  SIMULATOR_ARGS,
  sizesOr,
  until,
  withInstallation,
  type Bench,
} from "./rollout/scenario.ts";

const DOWN_MS = 20_000;
const TARGET_S = 15;
const [HOSTS = 0] = sizesOr([1_000]);
/** The number of hosts that go offline during the outage and never return. */
const LEAVING = Math.ceil(HOSTS / 100);
/** The `maxConcurrent` of the policy. */
const BATCH = Math.ceil(HOSTS / 10);
const RETURNING = HOSTS - LEAVING;

async function startLeavingHosts({ stage }: Bench): Promise<Program> {
  const program = await startProgram({
    name: "leaving",
    script: programPath("myriarch-sim"),
    args: [
      `--server=${opampOf(stage.server.url)}`,
      `--token-file=${stage.credentials.enrollmentTokenFile}`,
      `--hosts=${LEAVING}`,
      "--prefix=leaving",
      ...SIMULATOR_ARGS,
    ],
    readyMs: 180_000,
    dataDir: stage.services.folder.path,
  });
  stage.programs.set("leaving", program);
  return program;
}

/** Returns the time when the new server process was started. */
async function restart({ stage }: Bench, leaving: Program): Promise<Date> {
  await stage.programs.get("myriarchd")?.stop();
  await Promise.all([leaving.stop(), sleep(DOWN_MS)]);
  const starting = new Date();
  stage.programs.set("myriarchd", await stage.server.start());
  console.log(`The server was down for ${((DOWN_MS + Date.now() - Number(starting)) / 1000).toFixed(0)} s.`);
  return starting;
}

async function measure(bench: Bench): Promise<Figure[]> {
  const { stage, db } = bench;
  const read = async <T>(text: string, ...values: unknown[]): Promise<T[]> =>
    (await db.query<{ it: T }>(text, values)).rows.map(({ it }) => it);
  const leaving = await startLeavingHosts(bench);
  await startHosts(stage, { realHosts: [], simArgs: SIMULATOR_ARGS });
  await configureFleet({ ...bench, hosts: HOSTS });
  await push(stage, NEW_VERSION, (work) =>
    editYaml(join(work, "fleets", "demo.yaml"), ["spec", "version", "target"], NEW_VERSION),
  );
  await until(
    "in the third wave",
    async () => (await read("select from rollouts where n = 1 and wave >= 2")).length > 0,
  );

  const since = await restart(bench, leaving);
  const returns = (): Promise<Date[]> =>
    read(
      "select min(at) as it from agent_connections where event = 'connected' and at > $1 group by uid order by 1",
      since,
    );
  const offers = (): Promise<Date[]> => read("select sent_at as it from offers where sent_at > $1 order by 1", since);
  await until("all back", async () => (await returns()).length >= RETURNING * 2);
  await until("a batch of offers sent", async () => (await offers()).length >= BATCH);
  const holds = await read("select from audit where action = 'restore.detect'");
  if (holds.length > 0) throw new Error("the restart was mistaken for a restore");

  const [times, sent] = [await returns(), await offers()];
  const after = (at: Date | undefined, offer = 0): number => (Number(sent[offer]) - Number(at)) / 1000;
  const name = `${HOSTS} hosts: first offer after the return of`;
  return [
    atMost(`${name} the last agent`, after(times.at(-1)), TARGET_S, "s"),
    atMost(`${name} half of the agents`, after(times[RETURNING]), TARGET_S, "s"),
    withoutTarget(atMost(`${name} the first agent`, after(times[0]), TARGET_S, "s")),
    atMost(
      `${HOSTS} hosts: ${BATCH} offers after the return of the last agent`,
      after(times.at(-1), BATCH - 1),
      TARGET_S,
      "s",
    ),
  ];
}

for (const figure of await withInstallation(RETURNING, measure)) console.log(JSON.stringify(figure));
console.log(`Load average: ${(loadavg()[0] ?? 0).toFixed(1)}.`);
