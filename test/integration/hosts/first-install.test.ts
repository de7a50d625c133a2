/** A host that has only an updater gets its first collector, through the real OpAMP endpoint, planner and database. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { createFirstInstalls, MAX_INSTALLING } from "../../../src/activities/first-install/first-installs.ts";
import { offerBatch } from "../../../src/activities/rollout/open-offers.ts";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import type { Schemas } from "../../../src/client/client.ts";
import { BRAND, UPDATER_CAPABILITIES } from "../../../src/domain/brand.ts";
import { AGENT_CAPABILITY, PACKAGE_STATUS, type PackagesAvailable } from "../../../src/protocol/messages.ts";
import { tryLockFirstInstalls } from "../../../src/store/agent/first-installs.ts";
import { readDownloadables } from "../../../src/store/artifact/downloads.ts";
import { transaction } from "../../../src/store/database.ts";
import { lockOpenOffer, markAllSent } from "../../../src/store/offer/offers-delivery.ts";
import { usersOf } from "../../../src/store/artifact/release-users.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { eventually } from "../../support/eventually.ts";
import { agentRowWhere } from "../../support/rows/agent-rows.ts";
import { myrctl } from "../../support/myrctl.ts";
import { description, health, newUid, startAgent, startOpamp } from "../../support/worlds/opamp.ts";
import type { OpampSetup, TestAgent } from "../../support/worlds/opamp.ts";
import {
  applySnapshot,
  createRolloutWorld,
  objectsFor,
  waitsForLeader,
  withLeader,
  type World,
} from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";

let world: World;
let opamp: OpampSetup;
let api: TestApi;
let server: string;
let folder: string;
let token: string;
const agents: TestAgent[] = [];

beforeAll(async () => {
  world = await createRolloutWorld();
  opamp = await startOpamp(world.database);
  api = await createTestApi({ world, now: () => new Date() });
  server = await api.app.listen({ host: "127.0.0.1", port: 0 });
  folder = await mkdtemp(join(tmpdir(), "first-install-"));
  await writeFile(join(folder, "token"), api.tokens.viewer, { mode: 0o600 });
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  await world.startWorker();
});
beforeEach(async () => {
  await world.begin();
  ({ token } = await opamp.enroll(world.fleet, { test: world.fleet }));
});
afterEach(async () => {
  const stopped = agents.splice(0);
  await Promise.all(stopped.map((agent) => agent.stop()));
  // A report that the server is still writing would bring its row back after the next test has deleted it.
  for (const { client } of stopped)
    await agentRowWhere(world.pool, client.instanceUid, "offline", (row) => row["connected"] === false);
});
afterAll(async () => {
  await api?.close();
  await opamp?.stop();
  await world?.close();
  await rm(folder, { recursive: true });
});

const PLATFORM = { "host.name": "new-1", "os.type": "linux", "host.arch": "amd64" };
const { collectorInstalled, collectorUid, distribution } = BRAND.attributes;
const NEW = { [distribution]: "otelcol-contrib", [collectorInstalled]: "false" };

const describeUpdater = (attributes: Record<string, string>) =>
  description({ "service.name": BRAND.updaterServiceName, "service.version": "0.2.0" }, { ...PLATFORM, ...attributes });

function start(uid: string, capabilities: bigint, agentDescription: ReturnType<typeof description>): TestAgent {
  const state = { agentDescription, health: health(true) };
  const agent = startAgent({ endpoint: opamp.endpoint, token, uid, capabilities, state });
  agents.push(agent);
  return agent;
}
const startUpdater = (attributes: Record<string, string> = NEW): TestAgent =>
  start(newUid(), BigInt(UPDATER_CAPABILITIES), describeUpdater(attributes));

const offersTo = ({ received }: TestAgent): PackagesAvailable[] => received.flatMap((it) => it.packagesAvailable ?? []);
const offerTo = (updater: TestAgent, k = 0): Promise<PackagesAvailable> =>
  eventually(`offer ${k}`, () => offersTo(updater)[k]);
const versionOf = (offer: PackagesAvailable): string | undefined => offer.packages.get(BRAND.packageName)?.version;

function answer(updater: TestAgent, offer: PackagesAvailable, status: number, errorMessage = ""): void {
  const none = new Uint8Array();
  const one = { name: "", agentHasVersion: "", agentHasHash: none, serverOfferedHash: none, status, errorMessage };
  const packages = new Map([["", { ...one, serverOfferedVersion: versionOf(offer) ?? "" }]]);
  updater.report({
    packageStatuses: { packages, serverProvidedAllPackagesHash: offer.allPackagesHash, errorMessage: "" },
  });
}

type Row = { state: string; version: string | null; fleet: string | null; failure: { count: number } | null };
const rowOf = async ({ client }: TestAgent): Promise<Row | undefined> =>
  (await world.pool.query<Row>("select * from first_installs where updater = $1", [client.instanceUid])).rows[0];
const inState = (updater: TestAgent, state: string): Promise<Row> =>
  eventually(`first install is ${state}`, async () => {
    const row = await rowOf(updater);
    return row?.state === state && row;
  });
const count = async (from: string): Promise<number> =>
  (await world.pool.query<{ n: number }>(`select count(*)::int as n from ${from}`, [world.fleet])).rows[0]?.n ?? 0;
const advanceAt = (aheadMs: number): Promise<void> =>
  createFirstInstalls({ ...world, now: () => new Date(Date.now() + aheadMs) }).advance();

async function ask(...argv: string[]): Promise<string> {
  const { code, out, err } = await myrctl(argv, {
    MYRIARCH_SERVER: server,
    MYRIARCH_TOKEN_FILE: join(folder, "token"),
  });
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out;
}
const askJson = async <T>(...argv: string[]): Promise<T> => JSON.parse(await ask(...argv, "-o", "json")) as T;
const newHosts = (): Promise<Schemas["Agent"][]> => askJson("agents", "list", "--without-collector");
const explain = (): Promise<Schemas["Explanation"]> => askJson("explain", "agent", "new-1");

/** Asks the engine for an offer now, so that a missing offer does not just mean that the worker is late. */
async function expectWaitForInstall(uid: string): Promise<void> {
  const scope = { fleet: world.fleet, n: 0, k: null, direction: "forward" } as const;
  await transaction(world.pool, (tx) => offerBatch(tx, scope, 1, new Date(), async () => null));
  expect(await count("offers where fleet = $1 and kind = 'config'")).toBe(0);
  const url = `/api/v1/rollouts/${world.fleet}/0/targets/${uid}`;
  const target = await api.app.inject({ url, headers: api.as.viewer });
  expect(target.json()).toMatchObject({ phase: "pending", waitCode: "first_install" });
}

test("the first host of a new fleet gets the desired version, and then its configuration", async () => {
  await world.commit("0.161.0");
  const released = startUpdater({ "host.name": "released" });
  const updater = startUpdater();
  const offer = await offerTo(updater);
  expect(versionOf(offer)).toBe("v0.161.0");
  expect(await inState(updater, "installing")).toMatchObject({ fleet: world.fleet, version: "0.161.0" });
  await expect.poll(newHosts).toMatchObject([
    { hostName: "new-1", fleet: world.fleet, firstInstall: { state: "installing", version: "0.161.0" } },
    { hostName: "released", fleet: null, offered: null, firstInstall: { state: "unsupported", version: null } },
  ]);
  expect(await ask("agents", "list", "--fleet", world.fleet)).toMatch(/^new-1 .* 0\.161\.0 +installing /m);
  expect(await askJson("agents", "list")).toEqual([]);
  expect(await ask("get", "agents")).toBe(await ask("agents", "list"));
  expect(await ask("get", "agent", "new-1")).toMatch(/^new-1 .* 0\.161\.0 +installing /m);
  expect(await explain()).toMatchObject({ verdict: "in_progress" });
  const artifact = /artifacts\/([^/]+)\//.exec(offer.packages.get("")?.file?.downloadUrl ?? "")?.[1] ?? "";
  const mayDownload = async () =>
    (await readDownloadables(world.pool, [{ artifact, agent: updater.client.instanceUid }]))[0]?.offered;
  expect(await mayDownload()).toBe(true);
  answer(updater, offer, PACKAGE_STATUS.installing);

  const uid = newUid();
  const can = AGENT_CAPABILITY.acceptsRemoteConfig | AGENT_CAPABILITY.reportsRemoteConfig;
  const identity = { "service.name": "otelcol-contrib", "service.version": "0.161.0" };
  const collector = start(uid, can, description(identity, PLATFORM));
  await eventually("its catch-up is planned", async () => (await count("attempts where fleet = $1")) === 1);
  await expectWaitForInstall(uid);
  updater.report({ agentDescription: describeUpdater({ ...NEW, [collectorInstalled]: "true", [collectorUid]: uid }) });
  await agentRowWhere(world.pool, updater.client.instanceUid, "the link", (row) => row["link"] === "linked");
  await expectWaitForInstall(uid);
  answer(updater, offer, PACKAGE_STATUS.installed);

  await eventually("a configuration", () => collector.received.some(({ remoteConfig }) => remoteConfig !== undefined));
  expect(await count("offers where fleet = $1 and n is null and close_reason = 'installed'")).toBe(1);
  expect(await count("offers where fleet = $1 and n = 0")).toBe(1);
  expect(await rowOf(updater)).toBeUndefined();
  expect(await mayDownload()).toBe(false);
  expect(offersTo(updater)).toHaveLength(1);
  expect(offersTo(released)).toEqual([]);
  expect(await newHosts()).toMatchObject([{ hostName: "released" }]);
  const { uid: explained, version } = await explain();
  expect(explained).toBe(uid);
  expect(version.find(({ step }) => step === "rollout")?.says).toContain(world.fleet);
});

test("new hosts get the last known good version while a rollout is paused or aborted, also before the first success", async () => {
  const host = await world.hosts.add("old", "0.160.0");
  world.hosts.script(host.name, "unsent");
  await world.commit("0.161.0");
  await world.state(1, "running");
  await world.control("pause");
  const updater = startUpdater();
  expect(versionOf(await offerTo(updater))).toBe("v0.160.0");
  world.hosts.script(host.name, "ok");
  await world.control("resume");
  await world.state(1, "succeeded");

  world.hosts.script(host.name, "unsent");
  await world.commit("0.162.0");
  await world.state(2, "running");
  await world.control("abort", { reason: "bad release" }, 2);
  await world.state(2, "aborted");
  expect(versionOf(await offerTo(startUpdater({ ...NEW, "host.name": "new-2" })))).toBe("v0.161.0");

  // Offer delivery also checks for a pause, so that the pause takes effect while no worker runs.
  const holds = { operator: { at: new Date().toISOString(), by: "ada", reason: "" } };
  await world.pool.query("update rollouts set holds = $2, finished_at = null where fleet = $1 and n = 0", [
    world.fleet,
    holds,
  ]);
  expect((await lockOpenOffer(world.pool, updater.client.instanceUid))?.blockedBy).toMatchObject([
    { kind: "operator", by: "ada" },
  ]);
});

test("a version that waits for promotion is not installed, but the last promoted one is", async () => {
  const commit = async (n: number, version: string): Promise<void> => {
    await applySnapshot(world.pool, String(n).repeat(40), withLeader(objectsFor(world.fleet, version, {}, {}, {})));
    await pokeReconcile(world.client, "commit");
    await waitsForLeader(world, n);
  };
  const updater = startUpdater();
  await commit(1, "0.161.0");
  expect(await inState(updater, "blocked")).toMatchObject({ version: "0.161.0" });
  expect(offersTo(updater)).toEqual([]);
  await world.control("promote", { reason: "no staging yet" });
  expect(versionOf(await offerTo(updater))).toBe("v0.161.0");
  await world.state(1, "succeeded");

  await commit(2, "0.162.0");
  expect(versionOf(await offerTo(startUpdater({ ...NEW, "host.name": "new-2" })))).toBe("v0.161.0");
});

test("a failed install is offered again after its delay, and not before", async () => {
  await world.commit("0.161.0");
  const updater = startUpdater();
  answer(updater, await offerTo(updater), PACKAGE_STATUS.installFailed, "health: the collector exited");
  expect(await inState(updater, "failed")).toMatchObject({ failure: { count: 1 } });
  const [listed] = await newHosts();
  expect(listed?.firstInstall).toMatchObject({ failures: 1, lastError: "health: the collector exited" });
  expect(await explain()).toMatchObject({ verdict: "failed", next: { at: listed?.firstInstall?.retryAt } });
  await advanceAt(0);
  expect(await count("offers where fleet = $1")).toBe(1);
  await eventually("the second offer", async () => {
    await advanceAt(61_000);
    return offersTo(updater)[1];
  });
  // The first failure, which the updater still reports, does not end the second try.
  await advanceAt(61_000);
  expect(await rowOf(updater)).toMatchObject({ state: "installing", failure: { count: 1 } });
});

test("a failed install stays failed while a later commit waits for the planner", async () => {
  await world.commit("0.161.0");
  const updater = startUpdater();
  answer(updater, await offerTo(updater), PACKAGE_STATUS.installFailed, "health: the collector exited");
  const failed = await inState(updater, "failed");
  // A host in another state shows that a pass has found the fleet unplanned.
  const other = startUpdater({ ...NEW, "host.name": "new-2", [distribution]: "otelcol" });
  await eventually("a pass before the planner", async () => {
    await world.pool.query("update fleets set seen_commit = null where name = $1", [world.fleet]);
    await advanceAt(0);
    return (await rowOf(other))?.state === "pending";
  });
  expect(await rowOf(updater)).toEqual(failed);
});

test("the archive is fetched and kept, and is offered when it is replicated", async () => {
  await world.commit("0.163.0");
  const updater = startUpdater();
  await inState(updater, "waiting_for_archive");
  const fetch = world.client.workflow.getHandle(
    WORKFLOW_IDS.artifactFetch("otelcol-contrib", "0.163.0", "linux_amd64"),
  );
  await eventually("the fetch starts", () => fetch.describe().catch(() => undefined));
  await fetch.terminate();
  const users = await usersOf(world.pool, { distribution: "otelcol-contrib", version: "0.163.0" });
  expect(users.map(({ kind }) => kind)).toContain("wanted");
  expect(offersTo(updater)).toEqual([]);
  await putArtifact(world.pool, "0.163.0");
  expect(versionOf(await offerTo(updater))).toBe("v0.163.0");
});

test("a thousand new hosts get a bounded number of offers, and waiting writes nothing", async () => {
  await world.commit("0.161.0");
  await world.pool.query(
    `insert into agents (uid, kind, kind_reason, credential, credential_labels, host_name, os, arch, attributes,
       capabilities, connected)
     select gen_random_uuid(), 'updater', 'test', 'token:t', $1, 'h' || i, 'linux', 'amd64', $2, $3, true
       from generate_series(1, 1000) i`,
    [{ test: world.fleet }, NEW, UPDATER_CAPABILITIES],
  );
  const queued = "first_installs where fleet = $1 and state = 'queued'";
  await eventually("all are decided", async () => (await count(queued)) === 1000 - MAX_INSTALLING);
  const written = async (): Promise<unknown> =>
    (await world.pool.query("select sum(xmin::text::bigint)::text from first_installs")).rows;
  const before = await written();
  await advanceAt(0);
  expect(await written()).toEqual(before);
  expect(await count("offers where fleet = $1 and closed_at is null")).toBe(MAX_INSTALLING);
});

test("an offer that is sent while a pass withdraws it stays open", async () => {
  await world.commit("0.161.0");
  // No server has this updater's connection, so its offer stays unsent.
  const uid = newUid();
  await world.pool.query(
    `insert into agents (uid, kind, kind_reason, credential, credential_labels, host_name, os, arch, attributes,
       capabilities, connected) values ($1, 'updater', 'test', 'token:t', $2, 'new-1', 'linux', 'amd64', $3, $4, true)`,
    [uid, { test: world.fleet }, NEW, UPDATER_CAPABILITIES],
  );
  const { id } = await eventually("an offer", () => lockOpenOffer(world.pool, uid));
  const passes: Promise<void>[] = [];
  await transaction(world.pool, async (delivery) => {
    await markAllSent(delivery, [{ offer: id, withToken: true }], new Date());
    const { rows } = await delivery.query<{ pid: number }>("select pg_backend_pid() as pid");
    await eventually("a pass that withdraws the offer", async () => {
      // Any commit has this effect until the planner has seen it.
      await world.pool.query("update fleets set seen_commit = null where name = $1", [world.fleet]);
      passes.push(advanceAt(0));
      const waiting = "select from pg_stat_activity where $1 = any(pg_blocking_pids(pid))";
      return (await world.pool.query(waiting, [rows[0]?.pid])).rowCount === 1;
    });
  });
  // The pass may be the worker's, whose lock ends with its transaction.
  await eventually("the end of the pass", () => transaction(world.pool, tryLockFirstInstalls));
  await Promise.all(passes);
  expect(await lockOpenOffer(world.pool, uid)).toMatchObject({ id });
  expect(await count("first_installs where fleet = $1 and state = 'installing'")).toBe(1);
});
