/**
 * Monitoring of telemetry delivery outside the data flow gate: incidents, silent hosts, a rollout's updated hosts, and
 * the history.
 */
import { createHash } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { z } from "zod";
import { createFlowBuffer } from "../../../src/api/opamp/data-flow/flow-buffer.ts";
import type { Schemas } from "../../../src/client/client.ts";
import { describeNotification } from "../../../src/domain/notify/describe.ts";
import type { flowHistory } from "../../../src/domain/api-schemas/delivery.ts";
import type { Pool } from "../../../src/store/database.ts";
import { downsampleHistory } from "../../../src/store/delivery/history.ts";
import { SETTLED_AFTER_MS, settleMinutes } from "../../../src/store/delivery/settle-minutes.ts";
import { noteRolloutEnd } from "../../../src/store/notify/notify-rollout.ts";
import { myrctl } from "../../support/myrctl.ts";
import { POLICY } from "../../support/rows/api-rows.ts";
import { feedMinutes, insertSucceeded, minuteReport, minutesAgo } from "../../support/rows/delivery-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { newUid } from "../../support/worlds/opamp.ts";
import { storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { settleSilences } from "../../../src/store/delivery/settle-silences.ts";

let api: TestApi;
let pool: Pool;
beforeAll(async () => {
  api = await createTestApi({ now: () => new Date() });
  ({ pool } = api.database);
});
afterAll(() => api.close());

const [GOOD, FAILING, IDLE] = [minuteReport(60, { a: 60 }), minuteReport(60, { a: -60 }), minuteReport(0, {})];

const get = async <T>(path: string) =>
  (await api.app.inject({ url: `/api/v1${path}`, headers: api.as.viewer })).json<T>();
const fleetOf = (name: string) => get<Schemas["Fleet"]>(`/fleets/${name}`);
const historyOf = (name: string, hours: number) =>
  get<z.output<typeof flowHistory>>(`/fleets/${name}/flow-history?hours=${hours}`);
const notes = async (fleet: string) =>
  (
    await pool.query<{ kind: string; data: Record<string, unknown> }>(
      "select kind, data from notifications where data->>'fleet' = $1 order by id",
      [fleet],
    )
  ).rows;

async function addHost(fleet: string, name = fleet): Promise<string> {
  const uid = newUid();
  await pool.query(
    `with a as (insert into agents (uid, kind, kind_reason, credential, host_name, connected, healthy)
       values ($1, 'collector', '', '', $2, true, true))
     insert into wanted (host, fleet, commit) values ($1, $3, 'c')`,
    [uid, name, fleet],
  );
  return uid;
}

it("marks the minutes in which a report or a pod's end is missing, and not a real dip", async () => {
  const [stays, old, heir] = [await addHost("pods", "p1"), await addHost("pods", "p2"), await addHost("pods", "p3")];
  let atMs = minutesAgo(8);
  const join = (uids: string[]) =>
    pool.query("update agents set first_seen_at = $2 where uid = any($1)", [uids, new Date(atMs)]);
  const minute = async (hosts: string[], report = GOOD) => {
    atMs = await feedMinutes(pool, atMs, 1, Object.fromEntries(hosts.map((host) => [host, report])));
  };
  await join([stays, old]);
  await minute([stays, old]);
  await minute([stays]);
  await minute([stays, old]);
  await pool.query(
    `with d as (insert into departures (host, at) values ($1, $2))
     update agents set connected = false, changed_at = $2 where uid = $1`,
    [old, new Date(atMs + 40_000)],
  );
  await join([heir]);
  await minute([stays, heir], minuteReport(40, { a: 40 }));
  await minute([stays, heir]);
  await minute([stays, heir], IDLE);
  await minute([stays, heir]);
  expect(await historyOf("pods", 1)).toMatchObject({
    signals: [{ received: [2, 1, 2, 1.333, 2, 0, 2] }],
    incomplete: [false, true, false, true, false, false, false],
  });
  await minute([stays, heir]);
  expect(await get("/fleets/pods/flow-graph")).toMatchObject({ isIncomplete: false });
  await addHost("pods", "p4");
  expect(await get("/fleets/pods/flow-graph")).toMatchObject({ isIncomplete: true });
});

it("notifies once of a loss that began with a rollout, across a crash, and once of its end", async () => {
  const hosts = [await addHost("lost", "lost-1"), await addHost("lost", "lost-2")];
  const all = (report: typeof GOOD) => Object.fromEntries(hosts.map((host) => [host, report]));
  let atMs = await feedMinutes(pool, minutesAgo(15), 5, all(GOOD));
  const n = await insertSucceeded(pool, "lost", hosts, atMs, POLICY);
  atMs = await feedMinutes(pool, atMs, 5, all(FAILING));
  await pool.query("truncate flow_hosts, flow_samples, flow_sums");
  const incident = {
    rollout: n,
    losses: [{ kind: "failing", signal: "logs", exporter: "a" }],
    todo: expect.stringContaining(`rollback lost/${n}`) as string,
  };
  expect(await fleetOf("lost")).toMatchObject({ incident, proven: { warning: expect.any(String) as string } });
  atMs = await feedMinutes(pool, atMs, 15, all(FAILING));
  expect(await notes("lost")).toMatchObject([{ kind: "delivery_stopped", data: { n } }]);
  expect(await get("/overview")).toMatchObject({ needs: [{ kind: "delivery_stopped", fleet: "lost", n }] });
  expect(await get(`/rollouts/lost/${n}`)).toMatchObject({
    checksDataFlow: false,
    delivery: { verdict: "losing", hosts: { failing: 2 } },
  });

  atMs = await feedMinutes(pool, atMs, 2, all(GOOD));
  const { incident: ended, proven } = await fleetOf("lost");
  expect([ended, proven.warning, (await notes("lost")).length]).toEqual([undefined, undefined, 1]);
  await feedMinutes(pool, atMs, 10, all(GOOD));
  expect((await notes("lost")).map(({ kind }) => kind)).toEqual(["delivery_stopped", "delivery_resumed"]);
});

it.each([
  [0, "losing"],
  [120_000, "unproven"],
])("with a batch wait of %d ms, a host that has queued for a minute is %s", async (flushMs, verdict) => {
  const fleet = `batched-${flushMs}`;
  const host = await addHost(fleet);
  const n = await insertSucceeded(pool, fleet, [host], minutesAgo(2), POLICY);
  await pool.query(
    "insert into queue_exemptions (fleet, n, redirected, persistent, flush_ms) values ($1, $2, '{}', '{}', $3)",
    [fleet, n, flushMs],
  );
  const exporters = GOOD.exporters.map((it) => ({ ...it, sent: 0, queueSize: 60, queueCapacity: 1_000 }));
  await feedMinutes(pool, minutesAgo(1), 2, { [host]: { ...GOOD, exporters } });
  expect(await get(`/rollouts/${fleet}/${n}`)).toMatchObject({ delivery: { verdict } });
});

it("myrctl reports stopped delivery with the rollback command, and warns of it at an approval", async (test) => {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-delivery-"));
  test.onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await writeFile(join(folder, "token"), api.tokens.operator, { mode: 0o600 });
  const env = {
    MYRIARCH_CONFIG: join(folder, "none.yaml"),
    MYRIARCH_SERVER: await api.app.listen({ host: "127.0.0.1", port: 0 }),
    MYRIARCH_TOKEN_FILE: join(folder, "token"),
  };
  const host = await addHost("cli", "cli-1");
  await insertSucceeded(pool, "cli", [host], minutesAgo(1), POLICY);
  await feedMinutes(pool, minutesAgo(1), 15, { [host]: FAILING });
  const { out } = await myrctl(["describe", "fleet", "cli"], env);
  expect([out.includes("rollback cli/1"), out.includes("Last known good")]).toEqual([true, false]);
  const message = (await get<Schemas["RolloutDetail"]>("/rollouts/cli/1")).delivery?.message ?? "no delivery";
  const headline = (await get<Schemas["Status"]>("/status?fleet=cli")).problems[0]?.headline ?? "no problem";
  for (const line of ["describe fleet cli", "describe agent cli-1", "explain agent cli-1", "describe rollout cli/1"]) {
    const text = (await myrctl(line.split(" "), env)).out;
    expect([text.split("\n")[0]?.endsWith(headline), text.match(/Action:|Next step:/g)?.length], line).toEqual([
      true,
      1,
    ]);
  }
  expect((await myrctl(["get", "fleet", "cli"], env)).out).toContain(headline);
  expect(await myrctl(["status", "cli"], env)).toMatchObject({ code: 20, out: expect.stringContaining(headline) });
  expect((await myrctl(["describe", "rollout", "cli/1", "--all"], env)).out).toContain(message);
  expect((await myrctl(["rollouts", "watch", "cli/1"], env)).out).toContain(message);
  expect((await myrctl(["approve", "cli/1"], env)).err).toContain(message);
});

it("does not blame an earlier rollout", async () => {
  const host = await addHost("backend");
  await insertSucceeded(pool, "backend", [host], minutesAgo(60), POLICY);
  await feedMinutes(pool, minutesAgo(10), 5, { [host]: FAILING });
  expect((await fleetOf("backend")).incident).toMatchObject({ rollout: null });
});

it("does not announce a plain success while the updated hosts fail", async () => {
  const host = await addHost("ended");
  const n = await insertSucceeded(pool, "ended", [host], minutesAgo(1), POLICY);
  await feedMinutes(pool, minutesAgo(-10), 1, { [host]: FAILING });
  const row = { kind: "change", fleet: "ended", n, run: 1, version: null, commit: "d", notRolledBack: 0 } as const;
  await noteRolloutEnd(pool, row, "succeeded", "", new Date());
  const [note] = await notes("ended");
  expect(note).toMatchObject({ kind: "rollout_succeeded", data: { delivery: { verdict: "losing" } } });
  expect(describeNotification("rollout_succeeded", note?.data ?? {}).title).not.toContain("succeeded");
  expect((await fleetOf("ended")).proven.warning).toBeDefined();
});

it("counts an updated host as failing only once its queue cannot be a request in flight", async () => {
  const [busy, queuing] = [await addHost("flight", "busy"), await addHost("flight", "queuing")];
  const n = await insertSucceeded(pool, "flight", [busy, queuing], minutesAgo(1), POLICY);
  const empty = minuteReport(0, { a: 0 });
  const queued = { ...empty, exporters: empty.exporters.map((it) => ({ ...it, queueSize: 1, queueCapacity: 1_000 })) };
  const atMs = await feedMinutes(pool, minutesAgo(-10), 1, { [busy]: GOOD, [queuing]: queued });
  expect(await get(`/rollouts/flight/${n}`)).toMatchObject({ delivery: { hosts: { failing: 0 } } });
  await feedMinutes(pool, atMs, 1, { [queuing]: queued });
  expect(await get(`/rollouts/flight/${n}`)).toMatchObject({ delivery: { verdict: "losing", hosts: { failing: 1 } } });
});

async function insertConfig(exporters: string): Promise<Buffer> {
  const body = `exporters: {a: {}, b: {}}\nservice: {pipelines: {logs: {receivers: [otlp], exporters: [${exporters}]}}}`;
  const hash = createHash("sha256").update(body).digest();
  await pool.query("insert into configs (hash, body) values ($1, $2) on conflict do nothing", [
    hash,
    Buffer.from(body),
  ]);
  return hash;
}

it("reports four of ten hosts that lose their backend, with the exporter's error only for signed-in users", async () => {
  const hosts = await Promise.all(Array.from({ length: 10 }, (_, at) => addHost("partly", `partly-${at}`)));
  const refused = { ...FAILING, exporters: FAILING.exporters.map((it) => ({ ...it, error: "401 Unauthorized" })) };
  await feedMinutes(
    pool,
    minutesAgo(5),
    5,
    Object.fromEntries(hosts.map((host, at) => [host, at < 4 ? refused : GOOD])),
  );
  expect((await fleetOf("partly")).incident).toMatchObject({
    losses: [{ kind: "failing", exporter: "a", share: 0.4, error: "401 Unauthorized" }],
    message: expect.stringContaining("401 Unauthorized") as string,
  });
  const sent = await notes("partly");
  expect(sent).toMatchObject([{ kind: "delivery_stopped", data: { losses: [{ share: 0.4 }] } }]);
  expect(JSON.stringify(sent)).not.toContain("Unauthorized");
});

it.each([
  ["added", "a", "a, b", null],
  ["own", "b", "a, b", 1],
])(
  "blames a rollout for a failing exporter only if it touched that exporter: %s",
  async (fleet, before, after, rollout) => {
    const host = await addHost(fleet);
    await insertSucceeded(pool, fleet, [host], minutesAgo(5), POLICY);
    await pool.query("update targets set from_config_hash = $2, to_config_hash = $3 where host = $1", [
      host,
      await insertConfig(before),
      await insertConfig(after),
    ]);
    await feedMinutes(pool, minutesAgo(5), 5, { [host]: minuteReport(60, { a: -60, b: 60 }) });
    expect((await fleetOf(fleet)).incident).toMatchObject({ rollout, losses: [{ exporter: "a" }] });
  },
);

it.each([
  ["unhealthy", "healthy = false", 2, [{ kind: "collectors_down", share: 0.4 }]],
  ["retired", "connected = false", 2, undefined],
  ["unfed", "healthy = true", 2, [{ kind: "not_receiving", share: 0.4 }]],
  ["one-unfed", "healthy = true", 1, undefined],
])(
  "reports a part of a fleet that has gone silent, unless it may be intended: %s",
  async (fleet, state, count, losses) => {
    const hosts = await Promise.all(Array.from({ length: 5 }, (_, at) => addHost(fleet, `${fleet}-${at}`)));
    const [silent, others] = [hosts.slice(0, count), hosts.slice(count)];
    const reports = (some: string[], report = GOOD) => Object.fromEntries(some.map((host) => [host, report]));
    let atMs = await feedMinutes(pool, minutesAgo(30), 16, reports(hosts));
    await pool.query(`update agents set ${state} where uid = any($1)`, [silent]);
    atMs = await feedMinutes(pool, atMs, 14, {
      ...reports(others),
      ...(state === "healthy = true" && reports(silent, IDLE)),
    });
    expect({ losses: (await fleetOf(fleet)).incident?.losses }).toMatchObject({ losses });
    await pool.query("update agents set connected = true, healthy = true where uid = any($1)", [silent]);
    await feedMinutes(pool, atMs, 12, reports(hosts));
    expect((await notes(fleet)).map(({ kind }) => kind)).toEqual(
      losses ? ["delivery_stopped", "delivery_resumed"] : [],
    );
  },
);

it("names the processor that starves an exporter", async () => {
  const host = await addHost("filtered");
  const atMs = await feedMinutes(pool, minutesAgo(25), 16, { [host]: GOOD });
  const processors = [{ id: "filter/all", signal: "logs" as const, incoming: 60, outgoing: 0 }];
  await feedMinutes(pool, atMs, 8, { [host]: { ...minuteReport(60, {}), processors } });
  expect((await fleetOf("filtered")).incident?.losses).toMatchObject([
    { kind: "not_sending", processor: "filter/all" },
  ]);
});

describe("a fleet whose reports end", () => {
  const DAY_MINUTES = 1_440;
  /** Long ago, so that the other tests' fleets are not silent yet. */
  const START_MINUTES = 100 * DAY_MINUTES;
  async function silent(fleet: string, report = GOOD) {
    const host = await addHost(fleet);
    const endMs = await feedMinutes(pool, minutesAgo(START_MINUTES), 20, { [host]: report });
    return {
      host,
      endMs,
      setUp: (isUp: boolean) => pool.query("update agents set connected = $2 where uid = $1", [host, isUp]),
      after: async (minutes: number) => {
        await settleSilences(pool, new Date(endMs + minutes * 60_000));
        return (await notes(fleet)).map(({ kind, data }) => [kind, data["because"]].join(" ").trim());
      },
    };
  }

  it("is reported once if its collectors are down, and recovers with its reports", async () => {
    const { host, endMs, setUp, after } = await silent("dead");
    await setUp(false);
    expect([await after(5), await after(8), await after(20)]).toEqual([[], ["delivery_stopped"], ["delivery_stopped"]]);
    expect((await fleetOf("dead")).incident).toMatchObject({ losses: [{ kind: "collectors_down", signal: "logs" }] });
    await setUp(true);
    await after(21);
    expect((await fleetOf("dead")).incident).toBeUndefined();
    await feedMinutes(pool, endMs + 21 * 60_000, 10, { [host]: GOOD });
    expect(await after(32)).toEqual(["delivery_stopped", "delivery_resumed"]);
  });

  it("is not reported if its collectors run, or if it had no traffic", async () => {
    const [running, idle] = [await silent("unmeasured"), await silent("unused", IDLE)];
    await idle.setUp(false);
    expect([await running.after(10), await idle.after(10)]).toEqual([[], []]);
  });

  it("has its incident closed when nothing can end it any more", async () => {
    const [emptied, blind, gone] = [
      await silent("emptied", FAILING),
      await silent("blind", FAILING),
      await silent("gone"),
    ];
    await pool.query("delete from wanted where host = $1", [emptied.host]);
    await gone.setUp(false);
    expect(await emptied.after(10)).toEqual(["delivery_stopped", "delivery_resumed no_hosts"]);
    expect(await blind.after(10)).toEqual(["delivery_stopped"]);
    expect(await blind.after(60)).toEqual(["delivery_stopped", "delivery_resumed no_reports"]);
    expect(await gone.after(DAY_MINUTES)).toEqual(["delivery_stopped"]);
    expect(await gone.after(8 * DAY_MINUTES)).toEqual(["delivery_stopped", "delivery_resumed no_reports"]);
  });
});

it.each([
  ["kept", "a, b", "a, b", [{ data: { losses: [{ kind: "not_sending", exporter: "b" }] } }]],
  ["removed", "a", "a", []],
  ["to-be-removed", "a", "a, b", [{ data: { losses: [{ kind: "not_sending", exporter: "b" }] } }]],
  ["rolled-back", "a, b", "a", []],
])(
  "an exporter that stops sending and is %s notifies only if it is in the applied configuration",
  async (fleet, desired, applied, expected) => {
    const host = await addHost(fleet);
    await pool.query("update wanted set config_hash = $2 where host = $1", [host, await insertConfig(desired)]);
    await pool.query("update agents set applied_config_hash = $2 where uid = $1", [host, await insertConfig(applied)]);
    const atMs = await feedMinutes(pool, minutesAgo(30), 15, { [host]: minuteReport(60, { a: 60, b: 60 }) });
    await feedMinutes(pool, atMs, 10, { [host]: GOOD });
    expect(await notes(fleet)).toMatchObject(expected);
    expect((await historyOf(fleet, 1)).signals[0]?.exporters.map(({ id }) => id)).toEqual(["a", "b"]);
  },
);

it("flags a host that stopped receiving, but none that is unused, sparse, or whose senders moved", async () => {
  const [stopped, steady, never] = [
    await addHost("agents", "stopped"),
    await addHost("agents", "steady"),
    await addHost("agents", "never"),
  ];
  const [moved, taker, sparse] = [
    await addHost("gateways", "moved"),
    await addHost("gateways", "taker"),
    await addHost("sparse"),
  ];
  let atMs = await feedMinutes(pool, minutesAgo(16), 16, {
    [stopped]: GOOD,
    [steady]: GOOD,
    [never]: IDLE,
    [moved]: GOOD,
    [taker]: IDLE,
  });
  for (const minutes of [7, 4])
    atMs = await feedMinutes(pool, atMs, minutes, {
      [stopped]: IDLE,
      [steady]: GOOD,
      [never]: IDLE,
      [moved]: IDLE,
      [taker]: GOOD,
    });
  for (const [report, minutes] of [
    [GOOD, 15],
    [IDLE, 8],
    [GOOD, 1],
    [IDLE, 20],
  ] as const)
    atMs = await feedMinutes(pool, atMs, minutes, { [sparse]: report });

  const shown = async (uid: string) => {
    const { notReceiving, idle } = await get<Schemas["Agent"]>(`/agents/${uid}`);
    const { verdict, says } = await get<Schemas["Explanation"]>(`/agents/${uid}/explain`);
    return [verdict, notReceiving !== undefined, idle !== undefined && says.includes(idle.message)];
  };
  expect(await shown(stopped)).toEqual(["unhealthy", true, false]);
  expect(await shown(steady)).toEqual(["in_sync", false, false]);
  for (const uid of [never, moved, sparse]) expect(await shown(uid)).toEqual(["in_sync", false, true]);
  expect(await get("/agents?view=not_receiving")).toMatchObject({ items: [{ uid: stopped }] });
  expect([await fleetOf("agents"), await notes("agents"), await notes("gateways")]).toMatchObject([
    { notReceiving: 1 },
    [],
    [],
  ]);
  await feedMinutes(pool, atMs, 1, { [stopped]: GOOD });
  expect(await shown(stopped)).toEqual(["in_sync", false, false]);
});

it("keeps rates, gaps and rollouts while it downsamples, and deletes what is older than 30 days", async () => {
  const host = await addHost("old");
  const hourMs = Math.floor(Date.now() / 3_600_000) * 3_600_000;
  for (const hours of [800, 100, 98, 5])
    await feedMinutes(pool, hourMs - hours * 3_600_000, 12, { [host]: hours === 98 ? FAILING : GOOD });
  const n = await insertSucceeded(pool, "old", [host], hourMs - 99 * 3_600_000, POLICY);
  const { times, signals, rollouts } = await historyOf("old", 720);
  expect([Date.parse(times[0] ?? ""), rollouts]).toMatchObject([hourMs - 100 * 3_600_000, [{ n }]]);
  const start = async () => {
    const [line] = (await historyOf("old", 720)).signals[0]?.exporters ?? [];
    return [line?.sent.slice(0, 4), line?.failed.slice(0, 4)];
  };
  const expected = [
    [1, null, 0, null],
    [0, null, 1, null],
  ];
  expect([signals.length, await start()]).toEqual([1, expected]);
  await Promise.all([downsampleHistory(pool, new Date()), downsampleHistory(pool, new Date())]);
  expect(await start()).toEqual(expected);
  const { rows } = await pool.query("select minutes, seconds from flow_history where fleet = 'old' order by at");
  expect(rows.map((it) => Object.values(it as object))).toEqual([
    [60, 720],
    [60, 720],
    [10, 600],
    [10, 120],
  ]);
  expect([await historyOf("nobody", 1), await historyOf("old", 721)]).toMatchObject([{ status: 404 }, { status: 400 }]);
});

it("an API process sums the reports that it receives", async () => {
  const [host, updater, atMs] = [await addHost("live"), newUid(), minutesAgo(10)];
  await pool.query(
    "insert into agents (uid, kind, kind_reason, credential, collector_uid, link) values ($1, 'updater', '', '', $2, 'linked')",
    [updater, host],
  );
  const buffer = createFlowBuffer({
    pool,
    now: () => new Date(atMs),
    onError: (error) => expect.unreachable(String(error)),
  });
  buffer.add(updater, () => minuteReport(60, { "a\u0000<b>": 120 }));
  await buffer.stop();
  await settleMinutes(pool, new Date(atMs + SETTLED_AFTER_MS));
  expect((await historyOf("live", 1)).signals[0]?.exporters[0]?.sent.slice(0, 2)).toEqual([2, null]);
});

it("charts the time before a collector's restart at its last rate, and its downtime as zero", async () => {
  const [steady, host] = [await addHost("restart", "steady"), await addHost("restart")];
  const atMs = await feedMinutes(pool, minutesAgo(10), 1, { [steady]: GOOD, [host]: GOOD });
  const first = { ...minuteReport(15, { a: 15 }), run: "b", uptimeMs: 15_000, windowMs: 15_000, unmeasuredMs: 30_000 };
  await feedMinutes(pool, atMs, 1, { [steady]: GOOD, [host]: first });
  expect((await historyOf("restart", 1)).signals[0]?.exporters[0]?.sent.slice(0, 2)).toEqual([2, 1.75]);
});

it("remembers since when an exporter is behind, and shows it in the flow until its queue has drained", async () => {
  const host = await addHost("slow");
  const behind = { ...GOOD, exporters: GOOD.exporters.map((it) => ({ ...it, queueSize: 300, queueCapacity: 1_000 })) };
  const stateAfter = async (report: typeof GOOD, atMs: number) => {
    await storeFlowReports(pool, [{ host, atMs, report }]);
    const { rows } = await pool.query<{ at: Date | null }>(
      "select behind_since as at from flow_hosts where host = $1",
      [host],
    );
    return [
      rows[0]?.at?.getTime(),
      (await get<{ answer: { verdict: string } }>("/fleets/slow/flow-graph")).answer.verdict,
    ];
  };
  const startMs = Date.now() - 3_000;
  expect([
    await stateAfter(behind, startMs),
    await stateAfter(behind, startMs + 1_000),
    await stateAfter(GOOD, startMs + 2_000),
  ]).toEqual([
    [startMs, "degraded"],
    [startMs, "degraded"],
    [undefined, "delivering"],
  ]);
});
