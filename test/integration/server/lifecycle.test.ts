/**
 * Takes one real installation through an upgrade, depot and database restores, and the runbooks, with the commands of
 * the docs. The tests run in order, and check outcomes in the hosts' own journal.
 */
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { createReplicationWaker } from "../../../src/api/temporal/wake-workflows.ts";
import { commandsOf } from "../../../scripts/docs/page-text.ts";
import { logTail, type Child } from "../../../src/embedded/child.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { JournalEntry } from "../../../src/sim/journal.ts";
import { RELEASES } from "../../../src/store/migrate.ts";
import { finishRestore } from "../../../src/store/restore.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { backUp } from "../../support/database-backup.ts";
import { myrctl } from "../../support/myrctl.ts";
import { blockOf, runShell } from "../../support/page-commands.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";
import { mentioning } from "../../support/mentioning.ts";
import { patientClient } from "../../support/patient-client.ts";

const VERSIONS = ["0.160.0", "0.161.0", "0.162.0", "0.163.0"] as const;
const [FIRST, AT_BACKUP, AFTER_BACKUP, AFTER_RESTORE] = VERSIONS;
const HOSTS = 2;
const POLICY = { waves: [{ name: "canary", upTo: 1 }], healthWait: "1s" };
vi.setConfig({ testTimeout: 600_000 }); // The tests start real processes, which is slow under load.

let it: SmallInstallation;
let api: Child;
let worker: Child;
let restore: () => Promise<void>;
const closers: (() => Promise<unknown>)[] = [];
const journal: JournalEntry[] = [];
/** Resolves when the canary has finished its download and can complete its update without the server. */
const inFlight = Promise.withResolvers<void>();

const poll = <T>(look: () => T) => expect.poll(look, { timeout: 180_000, interval: 200 });
const column = async (text: string): Promise<unknown[]> =>
  (await it.db.pool.query({ text, rowMode: "array" })).rows.flat();
const states = () => column("select state from rollouts where kind = 'change' order by n");
const begun = (): string[] => journal.flatMap((entry) => (entry.what === "begun" ? [entry.version] : []));
const onEveryHost = (...versions: string[]): string[] => versions.flatMap((one) => Array<string>(HOSTS).fill(one));
const run = (page: string, words: string): Promise<string> =>
  runShell(blockOf(`docs/operate/${page}.md`, words), dirname(it.server.configFile), {
    ...it.env,
    DISK: it.depot.disks[0] ?? "",
  });
const commit = (version: string): Promise<string> =>
  it.repository.commit(version, async (work) => {
    await editYaml(join(work, "policies/demo.yaml"), ["spec"], POLICY);
    await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
  });
const schemaAhead = (by: number) =>
  it.db.pool.query("insert into migrations (name, release) values ($1, $2)", [
    `999${by}-later.sql`,
    RELEASES.length + by,
  ]);

async function startApi(): Promise<void> {
  api = await it.start("api");
  await poll(async () => (await fetch(`${it.server.url}/readyz`)).status).toBe(200);
}

/** Runs every `myrctl` command in `text` in this process, replacing placeholders with `values`. */
async function follow(text: string, values: Record<string, string> = {}): Promise<void> {
  const commands = commandsOf(text).filter(({ program }) => program === "myrctl");
  expect(commands).not.toEqual([]);
  for (const { args } of commands) {
    const { code, err } = await myrctl(
      args.map((word) => values[word] ?? word),
      it.env,
    );
    expect(code, `${args.join(" ")}: ${err}`).toBe(0);
  }
}
const followBlock = (page: string, words: string, values?: Record<string, string>): Promise<void> =>
  follow(`\`\`\`sh\n${blockOf(`docs/operate/${page}.md`, words)}\`\`\``, values);
const runbook = async (page: string, title: string): Promise<string> =>
  (await readFile(new URL(`../../../docs/operate/${page}.md`, import.meta.url), "utf8"))
    .split(/^##+ /m)
    .find((part) => part.startsWith(title)) ?? "";

/** The first wave's activities that a worker is running, as `ID/ATTEMPT`. */
async function blockedActivities(): Promise<string[]> {
  const STARTED = 2;
  const { raw } = await it.client.workflow.getHandle(WORKFLOW_IDS.wave("demo", 1, 0)).describe();
  const held = (raw.pendingActivities ?? []).filter(({ state }) => Number(state) === STARTED);
  return held.map(({ activityId, attempt }) => `${activityId}/${attempt}`);
}

beforeAll(async () => {
  it = await prepareInstallation(VERSIONS, (close) => closers.push(close));
});
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

test("hosts connect and get their first configuration", async () => {
  worker = await it.start("worker");
  await startApi();
  await it.simulate(HOSTS, (entry) => {
    journal.push(entry);
    if (entry.what === "stopping") inFlight.resolve();
  });
  await poll(() => column("select 1 from agents where link = 'linked' and kind = 'updater'")).toHaveLength(HOSTS);
  await commit(FIRST);
  await poll(() => column("select phase from attempts")).toEqual(onEveryHost("succeeded"));
});

test("on SIGTERM with a host in flight, both roles exit with 0, disconnect agents and release activities", async () => {
  const tx = await it.db.pool.connect();
  await commit(AT_BACKUP);
  await inFlight.promise;
  // Lock the rollout while the API stops, so that the canary cannot finish before the worker is stopped too.
  await tx.query("begin; select from rollouts where n = 1 for share");
  api.signal("SIGTERM");
  const { code } = await api.exited;
  tx.release(true);
  expect(code, logTail(api)).toBe(0);
  expect(await column("select uid from agents where connected")).toEqual([]);
  let held: string[] = [];
  await poll(async () => (held = await blockedActivities())).not.toEqual([]);
  worker.signal("SIGTERM");
  expect((await worker.exited).code, logTail(worker)).toBe(0);
  expect((await blockedActivities()).filter((one) => held.includes(one))).toEqual([]);
});

test("after a backup, and on a schema of the next release, the rollout finishes and updates each host once", async () => {
  restore = await backUp(it.db.url, it.root);
  await it.depot.stop();
  await run("backup", "-cf depot.tar");
  await it.depot.start();
  await run("upgrade", "check-config");
  await schemaAhead(1);
  worker = await it.start("worker");
  await startApi();
  await run("upgrade", "readyz");
  await poll(states).toEqual(["succeeded"]);
  await followBlock("upgrade", "depots status");
  expect(begun()).toEqual(onEveryHost(AT_BACKUP));
});

test("a depot restored from an older backup gets its missing archives on both disks", async () => {
  await commit(AFTER_BACKUP);
  await poll(states).toEqual(["succeeded", "succeeded"]);
  const wanted = await column("select encode(sha256, 'hex') from artifacts where wanted order by 1");
  await it.depot.stop();
  for (const disk of it.depot.disks) await rm(disk, { recursive: true }).then(() => mkdir(disk));
  await run("backup", "-xf depot.tar");
  await it.depot.start();
  await createReplicationWaker(patientClient(it.client))("instead of waiting five minutes");
  await poll(() => it.depot.files()).toEqual([wanted, wanted]);
});

test("after-restore is refused while a server runs; a server exits with 78 on a schema two releases ahead", async () => {
  await expect(run("backup", "after-restore --config")).rejects.toThrow(/stop.* myriarchd/i);
  await schemaAhead(2);
  const refused = await it.start("api");
  expect((await refused.exited).code).toBe(78);
  expect(logTail(refused)).toContain("2 releases ahead");
});

test("a restored database that is older than hosts, depot and Temporal changes no host, even while Git is unreachable", async () => {
  await Promise.all([api.stop(), worker.stop()]);
  const origin = fileURLToPath(it.repository.url);
  await rename(origin, `${origin}.away`);
  await restore();
  journal.length = 0;
  expect(await run("backup", "after-restore --config")).toMatch(/Paused: demo\/0, demo\/1\n.*\n.*: 1\n/);
  expect((await it.client.workflow.getHandle(WORKFLOW_IDS.gitSync).describe()).status.name).toBe("TERMINATED");
  worker = await it.start("worker");
  await startApi();
  await poll(() => column("select version from agents where kind = 'collector'")).toEqual(onEveryHost(AFTER_BACKUP));
  await poll(() => column("select d.generation = c.generation from depots d, artifact_config c")).toEqual([true]);
  expect(await states()).toEqual(["paused"]);
  await expect(finishRestore(it.db.pool, new Date())).rejects.toMatchObject({ code: "restore_refused" });

  await rename(`${origin}.away`, origin);
  await it.repository.sync();
  await poll(states).toEqual(["superseded", "succeeded"]);
  await followBlock("backup", "audit verify");
  expect(await run("backup", "--finish")).toEqual(mentioning("none"));
  expect(await column("select proven_version from fleets where name = 'demo'")).toEqual([AFTER_BACKUP]);
  await poll(() => column("select version from artifacts join copies using (sha256)")).toContain(AFTER_BACKUP);
  expect(journal.filter(({ what }) => what === "offer" || what === "config")).toEqual([]);
});

test("the next commit rolls out normally", async () => {
  await commit(AFTER_RESTORE);
  await poll(states).toEqual(["superseded", "succeeded", "succeeded"]);
  expect(begun()).toEqual(onEveryHost(AFTER_RESTORE));
});

test("the first commands of the troubleshooting page succeed", async () => {
  const values = { "FLEET/N": "demo/3", HOST: journal[0]?.host ?? "" };
  await followBlock("troubleshooting", "explain agent", values);
});

test("the runbook for a bad release rolls hosts back to an archive that the restore had dropped", async () => {
  await follow(await runbook("troubleshooting", "A bad release"), { FLEET: "demo" });
  await poll(states).toEqual(["superseded", "succeeded", "rolled_back"]);
  expect(begun()).toEqual(onEveryHost(AFTER_RESTORE, AFTER_BACKUP));
});

test("the runbooks for stolen API and enrollment tokens revoke their access", async () => {
  const made = await myrctl(["tokens", "create", "api", "stolen", "--role", "viewer", "--json"], it.env);
  const { id, token } = JSON.parse(made.out) as { id: string; token: string };
  const thief = { ...it.env, MYRIARCH_TOKEN_FILE: join(it.root, "stolen") };
  await writeFile(thief.MYRIARCH_TOKEN_FILE, token, { mode: 0o600 });
  expect((await myrctl(["fleets", "list"], thief)).code).toBe(0);
  await follow(await runbook("security", "A stolen secret"), { ID: id, NAME: "stolen" });
  expect((await myrctl(["fleets", "list"], thief)).err).toContain("unauthenticated");

  const [ID = "", NAME = ""] = (await column("select id, name from enrollment_tokens")).map(String);
  expect((await myrctl(["tokens", "close", NAME], it.env)).code).toBe(0);
  await follow(await runbook("security", "Enrollment tokens"), { ID, NAME, NEW_NAME: "replacement" });
  await poll(() => column("select uid from agents where connected")).toEqual([]);
});
