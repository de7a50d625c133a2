/** Each cause is one problem, whichever hosts, holds and findings show it. */
import { describe, expect, test } from "vitest";
import { previewPlan } from "../../src/activities/plan/plan-preview.ts";
import { showStatus } from "../../src/api/views/show-status.ts";
import { restartsAfter } from "../../src/domain/agents/collector-restarts.ts";
import type { ExporterFlow, FlowSummary } from "../../src/domain/data-flow/summary.ts";
import { loadAgents, writeAgents, type AgentRecord } from "../../src/store/agent/agents.ts";
import { readIncidentBrief } from "../../src/store/problems/briefs.ts";
import { readFleetProblems } from "../../src/store/problems/fleet-problems.ts";
import { readReturns } from "../../src/store/rollback/read-returns.ts";
import { readRollback } from "../../src/store/rollback/read-rollback.ts";
import { strandingReturns } from "../../src/store/rollback/stranding-returns.ts";
import { readRollout } from "../../src/store/rollout/rollouts.ts";
import { BRAND } from "../../src/domain/brand.ts";
import { addFeature } from "./support/features.ts";
import { mentioning } from "../support/mentioning.ts";
import { badAdvice, listedTwice } from "./oracle/problems.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, must, UNGATED } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { expectSameMessage } from "./support/messages.ts";
import { EDGE, objectsOf, withChange, type Policy } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));

const [signal, CHANGED] = ["logs" as const, 102];
const ERROR = "request to https://backend.example/v1/logs responded with HTTP Status Code 401, Message=tenant-7";
const SCRAPE = "Failed to scrape Prometheus endpoint (job shop): connection refused";

const sending = (sent: number, error?: string): Partial<FlowSummary> => ({
  receivers: [{ id: "otlp", signal, accepted: 3_000, refused: 0 }],
  exporters: [
    { id: "debug", signal, sent, failed: 3_000 - sent, queueSize: 0, queueCapacity: 0, ...(error && { error }) },
  ],
  complaints: { isFromStart: true, rows: [] },
});
const [WELL, REJECTED] = [sending(3_000), sending(0, ERROR)];
const scraping = (error?: string): Partial<FlowSummary> => ({
  ...WELL,
  complaints: {
    isFromStart: true,
    rows: [{ kind: "receiver", id: "prometheus", type: "log", key: "a", count: 2, ...(error && { error }) }],
  },
});

const listening = (port: number) => ({
  receivers: { otlp: { protocols: { grpc: { endpoint: `0.0.0.0:${port}` } } } },
});
const busy = { ...WELL, offered: { ports: [{ port: 4317, isLoopback: false, local: 0, remote: 2 }] } };

async function run(reportOf: (host: Host) => Partial<FlowSummary>, minutes = 4): Promise<void> {
  for (const host of world.hosts) host.reports = () => reportOf(host);
  for (let minute = 0; minute < minutes; minute += 2) await world.wait(2);
}

async function start(): Promise<void> {
  world = await World.create(database, { hosts: 4, hasFlow: true });
  await run(() => WELL, 0);
  await world.commit({ batch: 100 });
  await run(() => WELL, 6);
}

const change = () => world.commit({ batch: CHANGED, policy: { ...APPROVED, dataFlow: {} } });
const KEEPS_CANARY = { ...APPROVED, dataFlow: { returnAfter: "never" } };
const isChanged = (host: Host): boolean => host.config?.batch === CHANGED;
const now = () => new Date(world.clock.ms());
const status = (query = {}, visible: string[] | null = null) =>
  showStatus({ pool: database.pool, temporalLinks: { namespace: "" }, now: now() }, visible, query);
const problems = async (query = {}) => (await status(query)).problems;

/** The workflow's own history has the headline and the action of the worst problem. */
async function expectInHistory(): Promise<void> {
  const { headline, action } = must((await problems())[0]);
  for (const text of [headline, action.text]) expect(world.timeline.join("\n")).toContain(text);
}

async function recordedKinds(): Promise<string[]> {
  const { rows } = await database.pool.query("select data->>'kind' as kind from rollout_decisions order by id");
  return rows.map(({ kind }) => kind).filter((kind) => kind === "problem" || kind === "resolved");
}

test("three causes have three entries, worst first, which keep their start and end with the trouble", async () => {
  await start();
  expect(await status()).toMatchObject({ severity: "ok", problems: [] });
  await world.setConnected(must(world.hosts[3]), false);
  await run(({ name }) => ({ h1: REJECTED, h2: sending(0) })[name] ?? scraping(SCRAPE));
  const first = await problems();
  expect(first).toMatchObject([
    {
      kind: "export_failing",
      severity: "critical",
      headline: mentioning("debug", "401"),
      hosts: { length: 2 },
      action: { command: null },
    },
    { kind: "component_complains", severity: "error", evidence: [SCRAPE] },
    { kind: "host_offline", severity: "warning", action: { control: null } },
  ]);
  await run(({ name }) => ({ h1: REJECTED, h2: sending(0) })[name] ?? scraping());
  expect(await problems()).toEqual(first);
  expect(await problems({ agent: first[0]?.hosts[1]?.uid })).toEqual(first.slice(0, 1));
  for (const query of [{}, { agent: first[0]?.hosts[0]?.uid }])
    expect((await status(query, ["other"])).problems).toEqual([]);
  await expect(status({ fleet: first[0]?.subject }, ["other"])).rejects.toMatchObject({ code: "not_found" });
  await run(() => WELL, 2);
  expect(await problems()).toEqual(first.slice(2));
});

test("a reverted canary's reason has the problem's headline, and none of the host's error", async () => {
  await start();
  await run((host) => (isChanged(host) ? REJECTED : WELL), 0);
  await change();
  await run((host) => (isChanged(host) ? REJECTED : WELL));
  expect(await expectSameMessage(database.pool, now())).not.toContain("tenant-7");
  const [all, { reason }] = [await problems(), must(world.newest)];
  expect(all).toMatchObject([{ kind: "rollout_paused", headline: mentioning("401"), action: { control: "abort" } }]);
  expect([reason.startsWith(must(all[0]).headline), reason.includes("tenant-7"), all[0]?.evidence[0]]).toEqual([
    true,
    false,
    mentioning(ERROR),
  ]);
});

test("a host that goes offline during its update names the rollout that waits for it", async () => {
  await start();
  await change();
  await world.setConnected(must(world.hosts.find(isChanged)), false);
  await run(() => WELL, 2);
  expect(await problems()).toMatchObject([
    { kind: "host_offline", severity: "error", rollout: { n: world.newest?.n } },
  ]);
  await expectInHistory();
  await world.setConnected(must(world.hosts.find(isChanged)), true);
  await run(() => WELL, 2);
  expect(await recordedKinds()).toEqual(["problem", "resolved"]);
});

test("an outage and the hold that it causes are one problem, without a rollback", async () => {
  await start();
  await change();
  await run(() => WELL);
  await run(() => REJECTED);
  await expectSameMessage(database.pool, now());
  expect(await problems()).toMatchObject([
    { kind: "export_failing", rollout: { n: world.newest?.n }, action: { control: null } },
  ]);
});

test("a canary that complains is one problem, and the oracle finds a second entry or an advised resume", async () => {
  await start();
  await change();
  await run((host) => (isChanged(host) ? scraping(SCRAPE) : WELL), 6);
  await expectSameMessage(database.pool, now());
  const { problems: all } = await readFleetProblems(database.pool, null, now());
  expect(all).toMatchObject([{ headline: mentioning("prometheus", "scrape"), action: { control: "rollback" } }]);
  expect([...listedTwice([...all, { ...must(all[0]), id: "", headline: "" }], new Set())]).toHaveLength(1);
  const { api } = await readViews(database.pool, must(world.newest), now());
  expect([...badAdvice({ ...api, advice: { controls: [], primary: "resume" } }, true)]).toHaveLength(2);
});

test("a change that closes a port in use is held as the plan predicts, and every message names the port", async () => {
  world = await World.create(database, { hosts: 2, hasFlow: true });
  await world.commit({ sections: listening(4317) });
  await run(() => busy);
  const moved = { sections: listening(4319), policy: { ...APPROVED, dataFlow: {} } };
  const objects = objectsOf({ ...world.git, fleets: withChange(world.git.fleets, "edge", moved) });
  const { fleets } = await previewPlan(database.pool, { commit: null, objects }, now());
  await world.commit(moved);
  const { reason } = must(world.newest?.holds.data_flow);
  expect(fleets).toMatchObject([{ stoppedBy: "edge", gate: { verdict: "hold", isBeforeRestart: true, reason } }]);
  expect(await expectSameMessage(database.pool, now())).toContain("4317");
});

test("an incident has the headline and the action of the entry that shows it", async () => {
  await start();
  await run(() => REJECTED);
  const losses = [{ kind: "failing", signal, exporter: "debug", sinceMs: 0, rollout: null } as const];
  const brief = must(await readIncidentBrief(database.pool, "edge", losses, now()));
  expect(await problems()).toMatchObject([brief]);
  expect(JSON.stringify(brief)).not.toContain("tenant-7");
});

test("a canary that is switched off is one problem, without a rollback", async () => {
  await start();
  await change();
  await run(() => WELL);
  const canary = must(world.hosts.find(isChanged));
  await world.setConnected(canary, false);
  await run(() => WELL, 14);
  await expectSameMessage(database.pool, now());
  expect(await problems()).toMatchObject([
    { kind: "rollout_paused", headline: mentioning(canary.name, "offline"), action: { control: null } },
  ]);
});

async function writeAgent(uid: string, fields: (record: AgentRecord) => Partial<AgentRecord>): Promise<void> {
  const before = must((await loadAgents(database.pool, [uid], "")).get(uid));
  const record = { ...before, lastSeenAt: now(), ...fields(before) };
  await writeAgents(database.pool, [{ record, report: undefined }], "", now());
}

test("a crash loop is a problem with a start and a count, although each report looks well, and earlier crashes are none", async () => {
  await start();
  const [seen, starts] = [[], []] as [unknown[], string[]];
  // The host's clock is ten minutes slow.
  for (const [count, minutes] of [
    [4, 2],
    [5, 2],
    [6, 6],
  ] as const) {
    const nowMs = world.clock.ms();
    starts.push(new Date(nowMs).toISOString());
    await writeAgent(must(world.hosts[0]).updaterUid, (it) => ({
      collectorRestarts: restartsAfter(it.collectorRestarts, { count, lastAtMs: nowMs - 600_000 }, nowMs),
    }));
    seen.push(await problems());
    await run(() => WELL, minutes);
  }
  expect([...seen, await problems()]).toMatchObject([
    [],
    [],
    [{ kind: "host_crashing", since: starts[0], evidence: [mentioning("6")] }],
    [],
  ]);
});

test("an unhealthy collector keeps its start time", async () => {
  await start();
  const [{ uid }, since] = [must(world.hosts[0]), now()];
  await writeAgent(uid, () => ({ healthy: false, lastSeenAt: since }));
  await run(() => WELL, 2);
  await writeAgent(uid, () => ({ healthy: false }));
  expect(await problems()).toMatchObject([{ kind: "host_unhealthy", since: since.toISOString() }]);
  await writeAgent(uid, () => ({ healthy: true }));
  expect(await problems()).toEqual([]);
});

test.each([
  ["json_parser", [{ kind: "data_dropped", headline: mentioning("file_log/app"), evidence: ["no JSON"] }]],
  ["filter", [{ kind: "component_complains" }]],
])("new lines that give no records behind a %s", async (type, expected) => {
  world = await World.create(database, { hosts: 1, hasFlow: true });
  const service = {
    pipelines: { logs: { receivers: ["otlp", "file_log/app"], processors: ["batch"], exporters: ["debug"] } },
  };
  const receivers = { ...listening(4317).receivers, "file_log/app": { include: ["/a.log"], operators: [{ type }] } };
  await world.commit({ sections: { receivers, service } });
  const row = { kind: "receiver", id: "file_log/app", type: "log", key: "a", count: 9, error: "no JSON" } as const;
  await run(() => ({
    ...WELL,
    offered: { files: { lines: 300, unsure: 0, forMs: 600_000, moved: [] } },
    complaints: { isFromStart: true, rows: [row] },
  }));
  expect(await problems()).toMatchObject(expected);
  await run(() => WELL, 2);
  expect(await problems()).toEqual([]);
});

test("an exporter keeps its cause through a report without the error", async () => {
  await start();
  await run(() => REJECTED, 2);
  await run(() => sending(0), 2);
  expect(await problems()).toMatchObject([{ headline: mentioning("401") }]);
});

test("an outage that has ended lends a new one neither its start nor its error", async () => {
  await start();
  await run(() => REJECTED, 2);
  const [first] = await problems();
  for (const report of [WELL, sending(0)]) {
    for (const host of world.hosts) host.reports = () => report;
    await world.wait(1);
  }
  const [second] = await problems();
  expect([second?.kind, second?.since === first?.since, second?.headline.includes("401")]).toEqual([
    "export_failing",
    false,
    false,
  ]);
});

test("an outage that began before a change, and the hold for the missing evidence, are one problem", async () => {
  world = await World.create(database, { hosts: 1, hasFlow: true });
  await world.commit({ batch: 100 });
  await run(() => WELL, 6);
  await run(() => REJECTED, 6);
  await world.commit({ batch: CHANGED, policy: { ...APPROVED, dataFlow: { onNoEvidence: "hold" } } });
  await run(() => REJECTED, 14);
  expect(world.newest?.holds.data_flow?.flow).toBe("no_evidence");
  expect(await problems()).toMatchObject([{ kind: "export_failing", rollout: { n: world.newest?.n } }]);
  await expectInHistory();
});

const queueing = (id: string, sent: number): Partial<FlowSummary> => ({
  ...WELL,
  exporters: [{ id, signal, sent, failed: 0, queueSize: sent === 0 ? 500 : 0, queueCapacity: 1_000 }],
});

describe.each([
  ["otlp_http", "/var/lib/queue", false, false],
  ["otlp_grpc", "/data/queue", true, false],
  ["otlp_http", "/data/queue", false, true],
  ["otlp_grpc", "/var/lib/queue", false, true],
])(
  "a canary fills the queue of %s in %s (its updater sends abandoned queues: %s)",
  (changed, folder, sends, strands) => {
    async function fill(policy: Policy): Promise<void> {
      const sectionsOf = (id: string, endpoint: string, directory = "/var/lib/queue") => ({
        ...listening(4317),
        extensions: { file_storage: { directory } },
        exporters: { debug: {}, [id]: { endpoint, sending_queue: { storage: "file_storage" } } },
        service: {
          extensions: ["file_storage"],
          pipelines: { logs: { receivers: ["otlp"], processors: ["batch"], exporters: [id] } },
        },
      });
      const reportOf = (host: Host) => (isChanged(host) ? queueing(changed, 0) : queueing("otlp_http", 3_000));
      world = await World.create(database, { hosts: 3, hasFlow: true });
      await world.commit({ sections: sectionsOf("otlp_http", "https://a.example") });
      await run(reportOf, 6);
      if (sends) for (const host of world.hosts) await addFeature(database, host, BRAND.features.abandonedQueues);
      await world.commit({
        batch: CHANGED,
        sections: sectionsOf(changed, "https://b.example", folder),
        policy,
      });
      if (world.newest?.state === "paused") await world.control("resume");
      await run(reportOf, 6);
    }

    test("the gate's revert says whether it left data on the disk", async () => {
      await fill(KEEPS_CANARY);
      const all = await problems();
      expect(all).toMatchObject([
        { headline: mentioning(changed), action: { control: "abort" }, hosts: { length: 1 } },
      ]);
      expect(must(all[0]).evidence.filter((it) => it.startsWith("the revert left"))).toEqual(
        strands ? [mentioning(changed)] : [],
      );
    });

    test("without a gate, the preview of a rollback says whether it would", async () => {
      await fill(APPROVED);
      const row = must(await readRollout(database.pool, must(world.newest).fleet, must(world.newest).n));
      const returns = await readReturns(database.pool, row, (await readRollback(database.pool, row)).scope);
      expect([...(await strandingReturns(database.pool, returns)).values()]).toEqual(
        strands ? [mentioning(changed)] : [],
      );
    });
  },
);

test("the advised abort leaves one entry", async () => {
  await start();
  await change();
  await run((host) => (isChanged(host) ? REJECTED : WELL));
  await world.control("abort");
  await run(() => WELL, 2);
  expect(await problems()).toMatchObject([{ kind: "held" }]);
});

const LIMITED: Partial<FlowSummary> = {
  receivers: [{ id: "otlp", signal, accepted: 1_000, refused: 2_000 }],
  processors: [{ id: "memory_limiter", signal, incoming: 3_000, outgoing: 1_000 }],
  exporters: [{ id: "debug", signal, sent: 1_000, failed: 0, queueSize: 0, queueCapacity: 0 }],
};
const shown = async () => (await readViews(database.pool, must(world.newest), now())).api;

test("without a gate, an approval is advised only while the canary delivers, and an outage is not blamed on it", async () => {
  await start();
  await world.commit({ batch: CHANGED, policy: APPROVED });
  const advised = [];
  for (const report of [WELL, REJECTED, WELL]) {
    await run(() => report);
    advised.push((await problems()).map(({ kind, action }) => [kind, action.control]));
  }
  expect(advised).toEqual([
    [["approval", "approve"]],
    [
      ["export_failing", null],
      ["approval", null],
    ],
    [["approval", "approve"]],
  ]);
  expect([...badAdvice(await shown(), false, true)]).toEqual(["approve would spread a loss"]);
});

test("a wave that will not skip an offline host is an error", async () => {
  await start();
  await world.setConnected(must(world.hosts[3]), false);
  await world.commit({ batch: CHANGED, policy: { ...UNGATED, offline: "wait" } });
  await run(() => WELL);
  expect(await problems()).toMatchObject([
    { kind: "host_offline", severity: "error", rollout: { n: world.newest?.n } },
  ]);
  await expectInHistory();
});

test("a refusing memory limiter is named", async () => {
  await start();
  await run(() => LIMITED, 2);
  expect(await problems()).toMatchObject([{ kind: "data_refused", headline: mentioning("memory_limiter") }]);
});

const queued = (counts: Partial<ExporterFlow>, refused = 0): Partial<FlowSummary> => ({
  receivers: [{ id: "otlp", signal, accepted: 3_000 - refused, refused }],
  exporters: [{ id: "debug", signal, sent: 0, failed: 0, queueSize: 990, queueCapacity: 1_000, ...counts }],
});

test("the error of an outage ends when the backend is only slow", async () => {
  await start();
  const hasError = async () => (await problems()).map((it) => [it.kind, it.evidence.includes("connection refused")]);
  await run(() => queued({ error: "connection refused" }), 2);
  expect(await hasError()).toEqual([["export_failing", true]]);
  await run(() => queued({ sent: 1_000 }), 2);
  expect(await hasError()).toEqual([["export_failing", false]]);
});

test("a refusal names the queue that was full, although it has drained", async () => {
  await start();
  await run(() => queued({ sent: 2_000, queueSize: 0, delaysLines: true }, 1_000), 2);
  expect(await problems()).toMatchObject([{ kind: "data_refused", headline: mentioning("debug") }]);
});

/** One host for each fleet, in order. The result gives a host's report while its exporter fails. */
async function startFleets(fleets: [fleet: string, exporter: string, endpoint: string][]) {
  world = await World.create(database, { hosts: fleets.map(([fleet]) => fleet), hasFlow: true });
  await world.push({
    fleets: fleets.map(([fleet, id, endpoint]) => ({
      ...EDGE,
      fleet,
      sites: [fleet],
      sections: {
        ...listening(4317),
        exporters: { debug: {}, [id]: { endpoint } },
        service: { pipelines: { logs: { receivers: ["otlp"], processors: ["batch"], exporters: [id] } } },
      },
    })),
  });
  await run(() => WELL, 2);
  return (host: Host, error?: string) => ({
    ...WELL,
    exporters: must(sending(0, error).exporters).map((it) => ({
      ...it,
      id: must(fleets[world.hosts.indexOf(host)])[1],
    })),
  });
}

test.each(["h2:4317", "gateway.example:4317"])(
  "a dead gateway at %s leads the entry of its senders, for those who may see it",
  async (address) => {
    const failing = await startFleets([
      ["edge", "otlp_grpc", address],
      ["gateway", "otlp_http", "https://a.example"],
      ["other", "otlp_http", "https://b.example"],
    ]);
    await world.setConnected(must(world.hosts[1]), false);
    const { since } = must((await problems())[0]);
    await run(failing, 2);
    expect(await problems()).toMatchObject([
      { kind: "host_offline", severity: "critical", fleets: ["gateway", "edge"], since },
      { fleets: ["other"] },
    ]);
    expect((await status({}, ["edge"])).problems).toMatchObject([{ kind: "export_failing", fleets: ["edge"] }]);
    expect((await status({}, ["gateway"])).problems).toMatchObject([{ fleets: ["gateway"], hosts: { length: 1 } }]);
    await run((host) => failing(host, ERROR), 2);
    expect(await problems()).toHaveLength(3);
  },
);

test("fleets that fail at one destination without an error are one problem, which shows no credentials", async () => {
  await run(
    await startFleets([
      ["edge", "otlp_http", "https://ada:hunter2@a.example:9090/w"],
      ["shop", "otlp_http/2", "https://a.example:9090/w"],
      ["other", "otlp_http", "https://b.example"],
    ]),
    2,
  );
  const all = await problems();
  expect(all).toMatchObject([
    { fleets: ["edge", "shop"], evidence: [mentioning("a.example:9090")] },
    { fleets: ["other"] },
  ]);
  expect(JSON.stringify(all)).not.toContain("hunter2");
});

test("another protocol's error at the same address is a problem of its own", async () => {
  const failing = await startFleets([
    ["edge", "otlp_http", "https://a.example:4318"],
    ["shop", "otlp_grpc", "a.example:4318"],
  ]);
  await run((host) => failing(host, host.name === "h1" ? ERROR : "http2: frame too large"), 2);
  expect((await problems()).map(({ fleets }) => fleets.join()).toSorted()).toEqual(["edge", "shop"]);
});

test("an approval is not advised while every updated host is offline", async () => {
  await start();
  await world.commit({ batch: CHANGED, policy: APPROVED });
  await run(() => WELL, 8);
  const advised = async () => (await problems()).find(({ kind }) => kind === "approval")?.action.control;
  expect(await advised()).toBe("approve");
  await world.setConnected(must(world.hosts.find(isChanged)), false);
  expect(await advised()).toBeNull();
});

test("an outage during a lossy rollout keeps all its hosts, and comes before a rollback that would lose a queue", async () => {
  await start();
  const reportOf = (host: Host, isDown: boolean): Partial<FlowSummary> => {
    const outgoing = isChanged(host) ? 2_850 : 3_000;
    const queue = isDown ? { sent: 0, queueSize: 300, error: "connection refused" } : { sent: outgoing, queueSize: 0 };
    return {
      ...WELL,
      processors: isChanged(host) ? [{ id: "filter", signal, incoming: 3_000, outgoing }] : [],
      exporters: [{ id: "debug", signal, failed: 0, queueCapacity: 1_000, ...queue }],
    };
  };
  await world.commit({ batch: CHANGED, policy: KEEPS_CANARY });
  await run((host) => reportOf(host, false), 6);
  expect(await problems()).toMatchObject([{ action: { control: "rollback" } }]);
  await run((host) => reportOf(host, true), 4);
  const { problems: all } = await readFleetProblems(database.pool, null, now());
  expect(
    all
      .map((it) => [it.hosts.length, it.action.control, it.evidence.join().includes("refused")])
      .toSorted((a, b) => Number(a[0]) - Number(b[0])),
  ).toEqual([
    [1, null, false],
    [4, null, true],
  ]);
});
