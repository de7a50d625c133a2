/** What lists, explain, fleets and the overview say about delivery, being out of sync, and program versions. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { problemsOf } from "../../../src/cli/output/fleet-problems.ts";
import type { Schemas } from "../../../src/client/client.ts";
import { SUPERVISOR_VERSION_ATTRIBUTE } from "../../../src/domain/agents/host-programs.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { newUid } from "../../support/worlds/opamp.ts";

let api: TestApi;
beforeAll(async () => void (api = await createTestApi()));
afterAll(() => api.close());

const get = async <T>(path: string) =>
  (await api.app.inject({ url: `/api/v1${path}`, headers: api.as.viewer })).json<T>();
const list = async (query: string) => (await get<{ items: Schemas["Agent"][] }>(`/agents?${query}`)).items;
const names = async (query: string) => (await list(query)).map(({ hostName }) => hostName);
const needs = async () => (await get<{ needs: { kind: string }[] }>("/overview")).needs;

async function addHost(name: string, fleet: string, { version = "1.0.0", connected = true, left = "" } = {}) {
  const uid = newUid();
  await api.database.pool.query(
    `with a as (insert into agents (uid, kind, kind_reason, credential, host_name, version, connected, healthy)
       values ($1, 'collector', '', '', $2, $3, $4, true))
     insert into wanted (host, fleet, commit, version, left_code) values ($1, $5, 'c', '1.0.0', nullif($6, ''))`,
    [uid, name, version, connected, fleet, left],
  );
  return uid;
}

/**
 * Builds one report per character of `minutes`: `s` sends, `f` fails, `q` only queues, `-` is idle. The reports are dated
 * in the future, so that none goes stale on a slow machine.
 */
const reportsOf = (host: string, minutes: string, stepMs = 60_000) =>
  minutes.split("").map((it, i) => {
    const exporter = {
      id: "otlp",
      signal: "logs",
      sent: Number(it === "s"),
      failed: Number(it === "f"),
      queueSize: Number(it === "q"),
      queueCapacity: 1_000,
    } as const;
    const report = {
      run: "a",
      uptimeMs: 600_000,
      windowMs: stepMs,
      receivers: [],
      processors: [],
      exporters: [exporter],
      memoryBytes: 1,
      restarts: 0,
    };
    return { host, atMs: Date.now() + 3_600_000 + i * stepMs, report };
  });

it("puts hosts that do not deliver first, and notifies only of changes", async (test) => {
  const client = await api.database.pool.connect();
  test.onTestFinished(() => client.release(true));
  let notifications = 0;
  await client.on("notification", () => notifications++).query(`listen ${CHANNELS.agents}`);
  const hosts = { never: "f-", stopped: "sffff", blip: "sf", idle: "---", recovered: "fffs" };
  for (const [name, minutes] of Object.entries(hosts))
    await storeFlowReports(client, reportsOf(await addHost(name, "flow"), minutes));
  expect(notifications).toBe(4);

  expect(await names("view=not_delivering")).toEqual(["never", "stopped"]);
  for (const { uid, hostName, why } of await list("fleet=flow")) {
    const { verdict, says } = await get<Schemas["Explanation"]>(`/agents/${uid}/explain`);
    const isBad = hostName === "never" || hostName === "stopped";
    expect([verdict, says.includes("as desired"), /^not delivering .* otlp failed/.test(why)], hostName).toEqual([
      isBad ? "unhealthy" : "in_sync",
      !isBad,
      isBad,
    ]);
  }
  expect(await get("/fleets/flow")).toMatchObject({ notDelivering: 2, outOfSync: [] });
  expect((await needs())[0]).toMatchObject({ kind: "not_delivering", fleet: "flow" });
});

it("does not take a new host's first request in flight for a failure", async () => {
  const hosts = { flying: "q", slow: "qq", sent: "qqs", stuck: "qqqq", refused: "f", dropped: "q-" };
  for (const [name, reports] of Object.entries(hosts))
    await storeFlowReports(api.database.pool, reportsOf(await addHost(name, "new"), reports, 4_000));
  expect(await names("view=not_delivering&fleet=new")).toEqual(["dropped", "refused", "stuck"]);
});

it("counts a collector that no longer responds as unhealthy, wherever its flow picture says so", async () => {
  const { pool } = api.database;
  const healthy = async () => (await get<Schemas["System"]>("/system")).counts.healthyCollectors;
  const hosts = {
    hung: ["s", "unreachable"],
    unmeasured: ["", "unreachable"],
    disabled: ["s", "disabled"],
  } as const;
  for (const [name, [minutes]] of Object.entries(hosts))
    await storeFlowReports(pool, reportsOf(await addHost(name, "hang"), minutes));
  const before = await healthy();
  for (const { uid, hostName } of await list("fleet=hang")) {
    const report = { unavailable: hosts[hostName as keyof typeof hosts][1] };
    await storeFlowReports(pool, [{ host: uid, atMs: Date.now() + 7_200_000, report }]);
    const isHung = hostName === "hung";
    const { health, notResponding } = await get<Schemas["Agent"]>(`/agents/${uid}`);
    const { verdict, todo } = await get<Schemas["Explanation"]>(`/agents/${uid}/explain`);
    expect([health.ok, notResponding !== undefined, verdict, todo !== null], hostName).toEqual([
      !isHung,
      isHung,
      isHung ? "unhealthy" : "in_sync",
      isHung,
    ]);
    const { graph } = await get<{ graph: { answer: { verdict: string } } }>(`/agents/${uid}/flow-graph`);
    expect(graph.answer.verdict === "degraded", hostName).toBe(isHung);
  }
  expect(await names("fleet=hang&healthy=false")).toEqual(["hung"]);
  expect(await get("/fleets/hang")).toMatchObject({ connected: 3, healthy: 2 });
  expect(await healthy()).toBe(before - 1);
});

it("says why a fleet is out of sync", async () => {
  await addHost("current", "gaps");
  for (const name of ["off-1", "off-2"]) await addHost(name, "gaps", { version: "0.9.0", connected: false });
  await addHost("bare", "gaps", { version: "0.9.0", left: "updater_missing" });
  expect((await get<Schemas["Fleet"]>("/fleets/gaps")).outOfSync).toEqual([
    { cause: "offline", hosts: 2, message: "2 hosts (such as off-1): offline" },
    { cause: "skipped", hosts: 1, message: expect.stringMatching(/bare.*updater/) as string },
  ]);
});

it("names the error of a failed update", async () => {
  const host = await addHost("broken", "failing", { version: "0.9.0" });
  const client = await api.database.pool.connect();
  // Skips the foreign keys, because the rest of the rollout plays no part.
  await client.query("set session_replication_role = replica");
  await client.query(
    `insert into attempts (fleet, n, host, attempt, direction, phase, error, finished_at)
     values ('failing', 0, $1, 1, 'forward', 'failed', 'disk is full', now())`,
    [host],
  );
  client.release(true);
  expect((await get<Schemas["Fleet"]>("/fleets/failing")).outOfSync).toEqual([
    { cause: "failed", hosts: 1, message: "1 host (broken): the last update did not succeed: disk is full" },
  ]);
});

it("shows and filters by the versions of updater and supervisor", async () => {
  const hosts = { a: ["0.3.0", "0.149.0"], b: ["0.3.0", "0.148.0"], c: ["0.2.0"], d: ["0.3.0", "9.0.0"] };
  for (const [name, [updater, supervisor]] of Object.entries(hosts))
    await api.database.pool.query(
      `insert into agents (uid, kind, kind_reason, credential, link, collector_uid, version, attributes)
       values ($1, 'updater', '', '', 'linked', $2, $3, $4)`,
      [newUid(), await addHost(name, "programs"), updater, { [SUPERVISOR_VERSION_ATTRIBUTE]: supervisor }],
    );
  const levels = (await list("fleet=programs")).map(({ programs }) => programs?.notices.map(({ level }) => level));
  expect(levels).toEqual([[], ["unsupported"], ["outdated"], ["untested"]]);
  expect(await names("perHost=true&updaterVersion=v0.3.0")).toEqual(["a", "b", "d"]);
  expect(await names("perHost=true&supervisorVersion=0.148.0")).toEqual(["b"]);
  expect(await names("fleet=programs&supervisorVersion=unknown")).toEqual(["c"]);
  expect((await needs()).filter(({ kind }) => kind === "unsupported_version")).toMatchObject([
    { subject: "supervisor 0.148.0" },
  ]);
});

it("marks a collector that should have a configuration and has none", async () => {
  const host = await addHost("new", "fresh");
  const mark = async () => (await list("fleet=fresh"))[0]?.notConfigured;
  expect(await mark()).toBeUndefined();
  await api.database.pool.query("insert into configs (hash, body) values ('first', '')");
  await api.database.pool.query("update wanted set config_hash = 'first' where host = $1", [host]);
  expect(await mark()).toBe(true);
  await api.database.pool.query("update agents set remote_config_hash = 'first' where uid = $1", [host]);
  expect(await mark()).toBeUndefined();
});

it("shows a new collector without its configuration as starting, but only for ten minutes", async () => {
  const host = await addHost("newest", "starting");
  const { pool } = api.database;
  await pool.query("insert into configs (hash, body) values ('awaited', '')");
  await pool.query("update wanted set config_hash = 'awaited' where host = $1", [host]);
  const shown = async () => {
    const fleet = await get<Schemas["Fleet"]>("/fleets/starting");
    return [(await list("fleet=starting"))[0]?.starting, fleet.starting?.hosts, problemsOf(fleet).length];
  };
  expect(await shown()).toEqual([true, 1, 0]);
  const { at } = await get<Schemas["Overview"]>("/overview");
  await pool.query("update agents set first_seen_at = $2::timestamptz - interval '11 minutes' where uid = $1", [
    host,
    at,
  ]);
  expect(await shown()).toEqual([undefined, undefined, 1]);
});
