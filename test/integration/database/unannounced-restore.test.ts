/**
 * Restores the database, Temporal and the depot of a real installation, as a VM snapshot would. Git and the hosts keep
 * their newer state.
 */
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { Child } from "../../../src/embedded/child.ts";
import { openPortBook } from "../../../src/embedded/ports.ts";
import { startTemporal, type Temporal, type TemporalOptions } from "../../../src/embedded/temporal.ts";
import { runCheck } from "../../../src/server/doctor/check.ts";
import { restoreCheck } from "../../../src/server/doctor/restore.ts";
import { loadSettings } from "../../../src/server/load.ts";
import type { JournalEntry } from "../../../src/sim/journal.ts";
import { readRestoreNotice } from "../../../src/store/restore-check/notice.ts";
import { backUp } from "../../support/database-backup.ts";
import { lowPort } from "../../support/low-port.ts";
import { myrctl } from "../../support/myrctl.ts";
import { ownServices } from "../../support/own-services.ts";
import { blockOf, runShell } from "../../support/page-commands.ts";
import { TEMPORAL_SETTINGS } from "../../support/setup/services.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

const VERSIONS = ["0.160.0", "0.161.0"] as const;
const POLICY = { waves: [{ name: "all", upTo: "100%" }], maxConcurrent: 2, healthWait: "1s" };
vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

let it: SmallInstallation;
let options: TemporalOptions;
let temporal: Temporal;
let servers: Child[] = [];
let restoreDatabase: () => Promise<void>;
const closers: (() => Promise<unknown>)[] = [];
const journal: JournalEntry[] = [];

const poll = <T>(read: () => T) => expect.poll(read, { timeout: 180_000, interval: 200 });
const column = async (text: string): Promise<unknown[]> =>
  (await it.db.pool.query({ text, rowMode: "array" })).rows.flat();
const states = () => column("select state from rollouts where kind = 'change' order by n");
const received = () => journal.filter(({ what }) => what === "offer" || what === "config");
const folders = (): string[] => [join(options.dataDir, "temporal"), ...it.depot.disks];
const quiet = (): void => undefined;

async function startServers(): Promise<void> {
  servers = await Promise.all([it.start("worker"), it.start("api")]);
  await poll(async () => (await fetch(`${it.server.url}/readyz`)).status).toBe(200);
}

/**
 * Stops the servers, Temporal and the depot, runs `meanwhile`, and restarts them. The database sees a two-minute
 * outage.
 */
async function outage(meanwhile: () => Promise<void>): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
  temporal.child.signal("SIGKILL");
  await Promise.all([temporal.child.exited, it.depot.kill()]);
  await meanwhile();
  await poll(() => column("update restore_check set alive_at = alive_at - interval '2 min' returning 1")).toEqual([1]);
  [temporal] = await Promise.all([startTemporal(options), it.depot.start()]);
  await startServers();
}

beforeAll(async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-snapshot-"));
  closers.push(() => rm(dataDir, { recursive: true, force: true }));
  await mkdir(join(dataDir, "logs"));
  const ports = await openPortBook(join(dataDir, "ports.json"), quiet);
  await ports.take("temporal", await lowPort());
  options = { dataDir, ports, log: quiet, headless: true, settings: TEMPORAL_SETTINGS };
  temporal = await startTemporal(options);
  closers.push(() => temporal.stop());
  const services = { ...ownServices(), temporalAddress: temporal.address };
  it = await prepareInstallation(VERSIONS, (close) => closers.push(close), services);
});
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

test("hosts get their first configuration", async () => {
  await startServers();
  await it.simulate(2, (entry) => journal.push(entry));
  await poll(() => column("select 1 from agents where link = 'linked'")).toHaveLength(2);
  await it.repository.commit("first", async (work) => {
    await editYaml(join(work, "policies/demo.yaml"), ["spec"], POLICY);
    await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], VERSIONS[0]);
  });
  await poll(() => column("select phase from attempts")).toEqual(["succeeded", "succeeded"]);
});

test("a crash of the whole machine pauses nothing", async () => {
  await outage(async () => {
    restoreDatabase = await backUp(it.db.url, it.root);
    for (const folder of folders()) await cp(folder, `${folder}.snapshot`, { recursive: true });
  });
  await it.repository.commit("bad", (work) =>
    editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], VERSIONS[1]),
  );
  await poll(states).toEqual(["succeeded"]);
  expect(await column("select is_compared from restore_baselines")).toEqual([true, true, true, true]);
  expect(await readRestoreNotice(it.db.pool)).toBeUndefined();
});

test("a change that was rolled back after the snapshot is not sent again", async () => {
  expect(await myrctl(["rollback", "demo", "--reason", "bad"], it.env)).toMatchObject({ code: 0 });
  await poll(states).toEqual(["rolled_back"]);
  journal.length = 0;
  await outage(async () => {
    await restoreDatabase();
    for (const folder of folders()) {
      await rm(folder, { recursive: true });
      await cp(`${folder}.snapshot`, folder, { recursive: true });
    }
  });
  await it.repository.sync();
  await poll(() => readRestoreNotice(it.db.pool)).toMatchObject({ state: "detected" });
  await poll(states).toEqual(["paused"]);
  expect(await column("select id from offers where closed_at is null or n = 1 and sent_at is not null")).toEqual([]);
  expect(received()).toEqual([]);
});

test("explain and doctor recommend after-restore, which turns the detected restore into an announced one", async () => {
  const [host] = await column("select host_name from agents");
  expect((await myrctl(["explain", "agent", String(host)], it.env)).out).toMatch(/myriarchd\s+after-restore/);
  const finding = await runCheck(restoreCheck(await loadSettings(it.server.configFile), true), 120_000);
  expect(finding).toMatchObject({ status: "failed", fix: expect.stringContaining("after-restore") });

  await Promise.all(servers.map((server) => server.stop()));
  const command = blockOf("docs/operate/backup.md", "after-restore --config");
  expect(await runShell(command, dirname(it.server.configFile), it.env)).toContain("demo/1");
  expect(await readRestoreNotice(it.db.pool)).toMatchObject({ state: "announced" });
  expect(received()).toEqual([]);
});
