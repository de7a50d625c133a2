/** Two API processes with separate disks, a worker, and a PostgreSQL that restarts. The tests run in order. */
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { Child } from "../../../src/embedded/child.ts";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";
import { startPostgres, type Postgres } from "../../../src/embedded/postgres.ts";
import { isAwaitingStop, readProcesses } from "../../../src/store/stops/api-processes.ts";
import { eventually } from "../../support/eventually.ts";
import { lowPort } from "../../support/low-port.ts";
import { mentioning } from "../../support/mentioning.ts";
import { myrctl } from "../../support/myrctl.ts";
import { ownServices } from "../../support/own-services.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });
const closers: (() => unknown)[] = [];
const quiet = (): void => undefined;
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 180_000, interval: 100 });
const waves = ["a", "b"].map((name) => ({ name, upTo: name === "a" ? 1 : "100%", approval: "required" }));

let it: SmallInstallation;
let postgres: Postgres;
let startDatabase: () => Promise<unknown>;
/** Gets the stops. The hosts are connected to the other process. */
let second: Child;
let address: string;

const column = async (text: string) => (await it.db.pool.query({ text, rowMode: "array" })).rows.flat() as unknown[];
const run = (line: string, env = {}) => myrctl(line.split(" "), { ...it.env, ...env });
const control = (line: string) => poll(() => run(`${line} --reason test`)).toMatchObject({ code: 0 });
const rollout = async (): Promise<unknown> => JSON.parse((await run("describe rollout demo/1 -o json")).out);
const freezes = () => column("select set_by from freezes where not ended");
const sent = () => column("select id from offers where n = 1 and sent_at is not null");

async function startSecond(): Promise<void> {
  const env = {
    MYRIARCH_SERVER_LISTEN: address,
    MYRIARCH_TELEMETRY_METRICS_LISTEN: `127.0.0.1:${await lowPort()}`,
    MYRIARCH_ARTIFACTS_STAGING_DIR: join(it.root, "second/staging"),
  };
  second = await it.start("api", { env });
  await poll(async () => (await fetch(`http://${address}/readyz`)).status).toBe(200);
}

/** Sends a pause while PostgreSQL is down. After its return, the other processes have an offer to send. */
async function pauseInOutage(wave: string, meanwhile: () => unknown): Promise<void> {
  await poll(rollout).toMatchObject({ state: "waiting_approval", waveName: wave });
  await postgres.stop();
  const answer = await run("pause demo/1", { MYRIARCH_SERVER: `http://${address}` });
  expect(answer).toMatchObject({ code: 3, err: mentioning("database_unavailable") });
  await meanwhile();
  await startDatabase();
  await control(`approve demo/1 --wave ${wave}`);
  await poll(rollout).toMatchObject({ waitCode: "stop_not_stored", counts: { offered: 1 } });
}

async function prepare(): Promise<void> {
  const dataDir = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
  await chmod(dataDir, 0o711);
  const folder = await openDataFolder(dataDir, quiet);
  const options = { dataDir: folder.path, ports: folder.ports, log: quiet, settings: { fsync: "off" } };
  startDatabase = async () => (postgres = await startPostgres(options));
  await startDatabase();
  closers.push(
    () => rm(dataDir, { recursive: true, force: true }),
    () => folder.release(),
    () => postgres.stop(),
  );
  const services = { ...ownServices(), databaseUrl: postgres.url };
  it = await prepareInstallation(["0.160.0", "0.161.0"], (close) => closers.push(close), services);
  await editYaml(it.server.configFile, ["artifacts", "discoverEvery"], "0s");
  address = `127.0.0.1:${await lowPort()}`;
  await Promise.all([it.start("worker"), it.start("api"), startSecond()]);
  await poll(async () => (await fetch(`${it.server.url}/readyz`)).json()).toMatchObject({ degraded: false });
  await it.simulate(2, quiet);
  await poll(() => column("select 1 from agents where link = 'linked' and kind = 'updater'")).toHaveLength(2);
  const push = (version: string, policy: object) =>
    it.repository.commit(version, async (work) => {
      await editYaml(join(work, "policies/demo.yaml"), ["spec"], { ...policy, healthWait: "1s" });
      await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
    });
  await push("0.160.0", { waves: [] });
  await poll(() => column("select phase from attempts")).toEqual(["succeeded", "succeeded"]);
  await push("0.161.0", { waves });
}
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

test("a replica that reaches the restarted database first waits for the one with the stop", async () => {
  await prepare();
  await pauseInOutage("a", () => second.signal("SIGSTOP"));
  second.signal("SIGCONT");
  await poll(rollout).toMatchObject({
    state: "paused",
    holds: { operator: { by: expect.not.stringMatching("system") as string } },
  });
  await eventually("the stop is settled", async () => !(await isAwaitingStop(it.db.pool)));
  expect([await sent(), await freezes()]).toEqual([[], []]);
  await control("resume demo/1");
});

test("kill -9 with a kept stop pauses the rollout, freezes all fleets and notifies", async () => {
  await pauseInOutage("b", () => second.stop());
  await startSecond();
  await poll(rollout).toMatchObject({ state: "paused", holds: { operator: { by: "system" } } });
  expect([(await sent()).length, await freezes()]).toEqual([1, ["system"]]);
  expect(await column("select 1 from notifications where kind = 'freeze_started'")).toHaveLength(1);
  await control("unfreeze");
});

test("a power cut without a stop holds nothing, and neither does a shutdown", async () => {
  await postgres.stop();
  await second.stop();
  await startDatabase();
  await startSecond();
  second.signal("SIGTERM");
  await second.exited;
  expect(await readProcesses(it.db.pool)).toHaveLength(1);
  await control("resume demo/1");
  await poll(rollout).toMatchObject({ state: "succeeded" });
  expect(await freezes()).toEqual([]);
});
