/** The data flow gate through the real store and workflows. Hosts are rows, and report the simulator's traffic. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { advanceAttempts } from "../../../src/activities/rollout/advance-attempts.ts";
import { lookAt } from "../../../src/activities/rollout/check-wave.ts";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { showDetail } from "../../../src/api/views/show-rollout.ts";
import { explainedRollout, showTarget } from "../../../src/api/views/show-target.ts";
import { describeNext } from "../../../src/domain/explain/describe-next.ts";
import type { FlowSample } from "../../../src/domain/data-flow/summary.ts";
import { rolloutDetail } from "../../../src/domain/api-schemas/rollout.ts";
import { baselineOf } from "../../../src/domain/data-flow/gate/baseline.ts";
import { Traffic, type FlowFault, type TrafficSpec } from "../../../src/sim/data-flow/traffic.ts";
import type { Db } from "../../../src/store/database.ts";
import { readDrops } from "../../../src/store/data-flow/accept-drops.ts";
import { findComparisonHosts } from "../../../src/store/data-flow/comparison-hosts.ts";
import { readFlowSamples, storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { keyOfFleet } from "../../../src/store/data-flow/forecasts.ts";
import { readGateFacts } from "../../../src/store/data-flow/wave-flow.ts";
import { readView } from "../../../src/store/rollout/rollout-state.ts";
import { getRollout, readRollout } from "../../../src/store/rollout/rollouts.ts";
import { putArtifact, type RowHost } from "../../support/fakes/row-hosts.ts";
import { createRolloutWorld, objectsFor, type World } from "../../support/worlds/rollout-world.ts";

const [OLD, NEW] = ["0.160.0", "0.161.0"];
const CANARY = { name: "canary", upTo: 1 };
/** The long `maxWait` keeps an overloaded machine from turning a verdict into no evidence. */
const dataFlow = { window: "3s", maxWait: "10m" };

let world: World;
type Collector = { host: RowHost; traffic: Traffic; runs: string };
let collectors: Collector[];
/**
 * `fault` affects hosts that run `version` (default: `NEW`). `isSilent` stops all reports. See `filtered` for
 * `firstPasses` and `first`.
 */
let scene: { fault?: FlowFault; version?: string; isSilent?: boolean; firstPasses?: number; first?: RowHost };
let reporting: Promise<void>;
let timer: NodeJS.Timeout;

beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of [OLD, NEW]) await putArtifact(world.pool, version);
  await world.startWorker();
});
afterAll(() => world.close());
beforeEach(async () => {
  await world.begin("configured");
  [collectors, scene, reporting] = [[], {}, Promise.resolve()];
  timer = setInterval(() => void (reporting = reporting.then(() => report(Date.now()))), 500);
});
afterEach(async () => {
  clearInterval(timer);
  await reporting;
});

async function report(atMs: number, which = collectors): Promise<void> {
  const reports = which.flatMap((it) => {
    const fault = it.host.version === (scene.version ?? NEW) ? scene.fault : undefined;
    const runs = `${it.host.version} ${fault}`;
    const isRestart = it.runs !== runs;
    if (isRestart) it.traffic.start(atMs, fault);
    it.runs = runs;
    const sample = isRestart || scene.isSilent === true ? undefined : it.traffic.sample(atMs);
    return sample === undefined || sample.windowMs < 100
      ? []
      : [{ host: it.host.uid, atMs, report: filtered(it, sample) }];
  });
  await storeFlowReports(world.pool, reports);
}

/** Makes the first host on the new version send only the fraction `scene.firstPasses` of its items. */
function filtered({ host }: Collector, sample: FlowSample): FlowSample {
  if (host.version === NEW) scene.first ??= host;
  const passes = host === scene.first && host.version === NEW ? (scene.firstPasses ?? 1) : 1;
  return { ...sample, exporters: sample.exporters.map((it) => ({ ...it, sent: Math.round(it.sent * passes) })) };
}

/** Adds hosts in the last known good state, each with three minutes of past data flow reports. */
async function addHosts(count: number, stream: Partial<TrafficSpec> = {}): Promise<void> {
  const hosts = await world.hosts.addMany("h", count);
  await world.commit(OLD);
  await world.until("their state is the last known good one", async () => {
    const text = "select from fleets where name = $1 and baseline is not null";
    return (await world.pool.query(text, [world.fleet])).rowCount === 1;
  });
  const added = hosts.map((host) => ({
    host,
    traffic: new Traffic(1, host.name, { pattern: "steady", perSecond: 80, ...stream }),
    runs: "",
  }));
  const nowMs = Date.now();
  for (const minutes of [3, 2, 1, 0]) await report(nowMs - minutes * 60_000, added);
  collectors = added;
}

const setBackendDown = (isDown: boolean): Promise<void> =>
  (reporting = reporting.then(() => collectors.forEach(({ traffic }) => traffic.setBackendDown(Date.now(), isDown))));
const versions = (): string[] => world.hosts.list.map(({ version }) => version).toSorted();
const held = (hold: "threshold" | "data_flow") =>
  world.until(`the hold ${hold}`, async () => (await getRollout(world.pool, world.fleet, 1))?.holds[hold]);
const detail = async () => {
  const signIn = { isOidc: false, isOidcRequired: false };
  const asked = { pool: world.pool, temporalLinks: { namespace: "" }, now: new Date(), principal: "ada", signIn };
  return rolloutDetail.parse(await showDetail(await world.rollout(1), asked));
};
const canary = async () => {
  const target = (await world.targets(1)).find(({ wave }) => wave === 0);
  if (target === undefined) throw new Error("no canary");
  return showTarget(target, explainedRollout(await world.rollout(1)), new Date());
};
const checkHasBegun = () =>
  world.until("the check has begun", async () => (await world.targets(1)).some(({ flow }) => Boolean(flow?.says)));
const about = (rate: number): unknown => expect.toSatisfy((value: number) => Math.abs(value - rate) <= rate * 0.15);

/** Runs the SQL `change` and then `read` in one transaction, and rolls it back. */
async function supposing<T>(change: string, values: unknown[], read: (tx: Db) => Promise<T>): Promise<T> {
  const tx = await world.pool.connect();
  try {
    await tx.query("begin");
    await readRollout(tx, world.fleet, 1, "update");
    await tx.query(`${change} where fleet = $1 and n = 1`, [world.fleet, ...values]);
    return await read(tx);
  } finally {
    await tx.query("rollback");
    tx.release();
  }
}

/** How many hosts would keep the first wave open if they had become suspect after its bake. */
const undecidedAfterBake = (sustainedMs: number | null): Promise<number> =>
  supposing(
    "update flow_checks set state = 'suspect', status = status || $2::jsonb",
    [JSON.stringify({ waitsFromMs: Date.now() + 60_000, sustainedMs })],
    async (tx) => (await readGateFacts(tx, { fleet: world.fleet, n: 1, k: 0, bakeUntil: new Date() })).undecided,
  );

test("a version that drops data is reverted at the canary; resume accepts the drop and retries it", async () => {
  await addHosts(3);
  scene.fault = "filter_drops_all";
  await world.commit(NEW, { waves: [CANARY], dataFlow });
  await held("threshold");
  expect(versions()).toEqual([OLD, OLD, OLD]);
  expect((await canary()).attempts).toMatchObject([{ phase: "rolled_back", failureClass: "data_flow" }]);
  const { waves, controls } = await detail();
  expect(waves[0]?.dataFlow).toMatchObject({
    counts: { regressed: 1 },
    updated: { hosts: 1, before: { logs: { sent: about(80) } }, after: { logs: { accepted: about(80), sent: 0 } } },
    others: { hosts: 2, before: { logs: { sent: about(160) } }, after: { logs: { sent: about(160) } } },
  });
  expect(controls.find(({ name }) => name === "resume")?.effect).toMatch(/no logs delivered.* 1 reverted host/);
  const row = await world.rollout(1);
  const whileReverting = await supposing("update attempts set finished_at = null", [], (tx) => readDrops(tx, row));
  expect(whileReverting).toEqual({ allowances: [], hosts: [] });
  // Analysis that passed without the reverted host must start again.
  const passed = JSON.stringify([{ state: "passed", dueMs: null }]);
  await world.pool.query("update waves set analysis = $2 where fleet = $1 and k = 0", [world.fleet, passed]);
  await world.control("resume", { reason: "these logs are noise" });
  const done = await world.state(1, "succeeded");
  expect(done.counts.succeeded).toBe(3);
  expect(done.waves[0]?.analysis).toBeNull();
  expect(versions()).toEqual([NEW, NEW, NEW]);
});

test("a host that regresses in the bake is reverted by a new attempt, and resume accepts no export errors", async () => {
  await addHosts(2);
  await world.commit(NEW, { waves: [{ ...CANARY, bake: "1h" }], dataFlow });
  await world.state(1, "baking");
  expect((await canary()).dataFlow?.state).toBe("passed");
  expect([await undecidedAfterBake(null), await undecidedAfterBake(1)]).toEqual([0, 1]);
  scene.fault = "exporter_rejected";
  await held("threshold");
  expect((await canary()).attempts).toMatchObject([
    { phase: "succeeded" },
    { phase: "rolled_back", failureClass: "data_flow" },
  ]);
  expect(versions()).toEqual([OLD, OLD]);
  await world.control("resume", { reason: "try the next host" });
  expect((await world.rollout(1)).policy.dataFlow?.allowances).toEqual([]);
  expect((await canary()).attempts).toHaveLength(2);
  await world.control("abort", { reason: "done" });
});

test("a backend outage fails no host, and holds the canary or an approved wave until it ends; the approver gets the figures", async () => {
  await addHosts(3);
  await setBackendDown(true);
  await world.commit(NEW, { waves: [CANARY, { name: "all", upTo: "100%", approval: "required" }], dataFlow });
  await held("data_flow");
  expect(await detail()).toMatchObject({
    state: "paused",
    next: { what: expect.stringMatching(/^the updated hosts deliver/) as unknown },
    failures: 0,
    waves: [{ dataFlow: { counts: { backend: 1 } } }, {}],
  });
  await setBackendDown(false);
  await world.state(1, "waiting_approval");
  expect(await detail()).toMatchObject({
    failures: 0,
    holds: {},
    waves: [{ dataFlow: { counts: { passed: 1 } } }, {}],
  });
  const { rows } = await world.pool.query("select data from notifications where kind = 'approval_needed'");
  expect(rows).toMatchObject([{ data: { dataFlow: { wave: "canary", updated: { hosts: 1 }, others: { hosts: 2 } } } }]);
  const view = await readView(world.pool, world.fleet, 1, new Date());
  expect(view && describeNext(view)).toMatch(/1 updated host.*logs accepted.*→/);

  await setBackendDown(true);
  await held("data_flow");
  await world.control("approve");
  expect([(await detail()).state, versions()]).toEqual(["paused", [OLD, OLD, NEW]]);
  await setBackendDown(false);
  await world.state(1, "succeeded");
});

const APPROVED = { name: "all", upTo: "100%", approval: "required" };

test("a canary that fails while the next wave waits for approval is reverted, and the headline names it", async () => {
  await addHosts(3);
  await world.commit(NEW, { waves: [CANARY, APPROVED], dataFlow });
  await world.state(1, "waiting_approval");
  const asked = new Date().toISOString();
  await world.until(
    "the figures are newer",
    async () => ((await detail()).waves[0]?.dataFlow?.updated?.measuredAt ?? "") > asked,
  );
  scene.fault = "exporter_rejected";
  await held("threshold");
  const headline = new RegExp(`^Exporter .*logs.*; canary ${(await canary()).hostName} was reverted`);
  expect((await detail()).reason).toMatch(headline);
  const text =
    "select data->>'reason' as reason from notifications where kind = 'threshold_reached' and data->>'fleet' = $1";
  expect((await world.pool.query(text, [world.fleet])).rows).toEqual([
    { reason: expect.stringMatching(headline) as unknown },
  ]);
  await world.control("approve");
  expect([(await detail()).state, versions()]).toEqual(["paused", [OLD, OLD, OLD]]);
  await world.control("abort", { reason: "done" });
});

test("metrics that disappear after the update hold the rollout, even with onNoEvidence: continue", async () => {
  await addHosts(2);
  scene.isSilent = true;
  await world.commit(NEW, {
    waves: [CANARY, APPROVED],
    dataFlow: { ...dataFlow, maxWait: "6s", onNoEvidence: "continue" },
  });
  await held("data_flow");
  expect((await canary()).dataFlow?.state).toBe("unconfirmed");
  scene.isSilent = false;
  await world.state(1, "waiting_approval");
  await world.control("abort", { reason: "done" });
});

test("hosts with the same exporter are preferred as comparison hosts", async () => {
  await addHosts(3);
  await world.commit(NEW, { waves: [{ ...CANARY, approval: "required" }], dataFlow });
  await world.state(1, "waiting_approval");
  clearInterval(timer);
  await reporting;
  const [first, , last] = await world.targets(1);
  const now = new Date();
  const samples = (await readFlowSamples(world.pool, [first?.host ?? ""], 0)).values().next().value ?? [];
  const renamed = samples.map((it) => ({ ...it, exporters: it.exporters.map((one) => ({ ...one, id: "kafka" })) }));
  await storeFlowReports(
    world.pool,
    renamed.map((report) => ({ host: first?.host ?? "", atMs: report.atMs, report })),
  );
  const choose = async (like: FlowSample[]): Promise<string[]> => {
    const search = { like: [baselineOf(like, now.getTime()) ?? []].flat(), now, limit: 1 };
    return (await findComparisonHosts(world.pool, { fleet: world.fleet, n: 1, k: 0 }, search)).map(({ host }) => host);
  };
  expect([await choose(samples), await choose(renamed)]).toEqual([[last?.host], [first?.host]]);
  await world.control("abort", { reason: "done" });
});

test("with onNoEvidence: hold, hosts without metrics hold each wave until a resume with a reason", async () => {
  await world.hosts.addMany("h", 2);
  await world.commit(NEW, { waves: [CANARY], dataFlow: { ...dataFlow, onNoEvidence: "hold" } });
  await held("data_flow");
  expect(await canary()).toMatchObject({ phase: "succeeded", dataFlow: { state: "no_evidence" } });
  expect((await world.rollout(1)).next?.what).toMatch(/^an operator/);
  await expect(world.control("resume")).rejects.toMatchObject({ code: "reason_required" });
  await world.control("resume", { reason: "checked the dashboard" });
  await world.until("the second wave is held", async () => {
    const { wave, holds } = await world.rollout(1);
    return wave === 1 && holds.data_flow !== undefined;
  });
  await world.control("resume", { reason: "checked it again" });
  await world.state(1, "succeeded");
});

test("a health wait lasts until the verdict, but a rollback does not wait for it", async () => {
  await addHosts(2);
  scene.isSilent = true;
  await world.commit(NEW, { waves: [CANARY], dataFlow });
  await checkHasBegun();
  expect(await canary()).toMatchObject({ phase: "health_wait", dataFlow: { state: "checking" } });
  await world.control("rollback", { reason: "changed our mind" });
  await world.state(1, "rolled_back");
  expect(versions()).toEqual([OLD, OLD]);
});

test("the retry of a failed rollout uses the expected drop that was since declared in Git", async () => {
  await addHosts(1);
  scene.fault = "filter_drops_all";
  await world.commit(NEW, { dataFlow });
  await world.state(1, "failed");
  await world.commit(NEW, { dataFlow: { ...dataFlow, expectedDrops: { logs: "100%" } } });
  await world.control("retry");
  await world.state(1, "succeeded");
  expect(versions()).toEqual([NEW]);
});

test("the only host of a fleet is retried in its canary wave, with the bake", async () => {
  await addHosts(1);
  scene.fault = "exporter_rejected";
  await world.commit(NEW, { waves: [{ ...CANARY, bake: "1h" }], dataFlow });
  await held("threshold");
  await world.until("the canary wave has ended", async () => (await world.rollout(1)).waves[0]?.state === "ended");
  scene = {};
  await world.control("retry");
  await world.state(1, "baking");
  expect(await canary()).toMatchObject({ phase: "succeeded" });
  await world.control("abort", { reason: "done" });
});

test("a declared drop counts for one successful rollout", async () => {
  await addHosts(1);
  scene.fault = "filter_drops_all";
  const expected = [{ exporter: "otlp_http", signal: "logs", drop: "100%" }];
  const policy = { dataFlow: { ...dataFlow, onNoEvidence: "continue", expected } };
  await world.commit(NEW, policy);
  const first = await world.state(1, "succeeded");
  expect(first.policy.dataFlow?.allowances).toEqual([
    { of: "delivery", signal: "logs", component: "otlp_http", drop: 1 },
  ]);
  await world.commit(OLD, policy);
  expect((await world.state(2, "succeeded")).policy.dataFlow?.allowances).toEqual([]);
});

test("a forecast is checked on the canary, shown to the approver, and counts for one rollout", async () => {
  await addHosts(2, { signal: "traces", exporter: "debug" });
  scene.firstPasses = 0.64;
  const debug = { verbosity: "detailed" };
  const forecast = {
    items: "-38%",
    configuration: keyOfFleet(objectsFor(world.fleet, NEW, {}, {}, debug), world.fleet),
  };
  const expected = [{ fleet: world.fleet, exporter: "debug", signal: "traces", forecast }];
  const waves = [CANARY, { name: "others", upTo: "100%", approval: "required" }];
  await world.commit(NEW, { waves, dataFlow: { ...dataFlow, expected } }, {}, debug);
  await world.state(1, "waiting_approval");
  const result = {
    exporter: "debug",
    forecast: { items: -0.38 },
    canary: { wave: 0, hosts: 1, items: expect.closeTo(-0.36, 1) },
  };
  expect((await detail()).forecasts).toMatchObject([result]);
  const text = "select data from notifications where kind = 'approval_needed' and data->>'fleet' = $1";
  expect((await world.pool.query(text, [world.fleet])).rows).toMatchObject([{ data: { forecasts: [result] } }]);
  expect((await readView(world.pool, world.fleet, 1, new Date()))?.waves[0]?.flow?.at(-1)).toContain("forecast −38%");
  // The filter has no effect on the second host.
  await world.control("approve");
  await world.state(1, "succeeded");
  expect((await detail()).forecasts).toMatchObject([result]);
  await world.commit(OLD, { waves: [{ ...CANARY, bake: "1h" }], dataFlow: { ...dataFlow, expected } }, {}, debug);
  expect((await world.state(2, "baking")).policy.dataFlow).not.toHaveProperty("forecasts");
  await world.control("abort", { reason: "done" }, 2);
});

test("a check outlives an abort while its host is in flight, and a retry runs it again if it was cut short", async () => {
  await addHosts(2);
  scene = { fault: "exporter_rejected", isSilent: true };
  await world.commit(NEW, { waves: [CANARY], healthWait: "1ms", dataFlow: { ...dataFlow, onNoEvidence: "continue" } });
  await checkHasBegun();
  await world.control("abort", { reason: "a mistake" });
  await world.state(1, "aborted");
  expect(await canary()).toMatchObject({ phase: "health_wait", dataFlow: { state: "checking" } });
  await world.expire(1, (await canary()).hostName);
  await world.until("the check is over", async () => {
    const due = "select from flow_checks where fleet = $1 and due_at is not null";
    // As happens while other hosts of an aborted rollout are still in flight.
    await advanceAttempts(world.pool, world.fleet, 1, new Date());
    return (await world.pool.query(due, [world.fleet])).rowCount === 0;
  });
  expect(await canary()).toMatchObject({ phase: "succeeded", dataFlow: { state: "unfinished" } });
  await world.control("retry");
  scene.isSilent = false;
  await held("threshold");
  expect((await canary()).attempts).toMatchObject([{ phase: "succeeded" }, { failureClass: "data_flow" }]);
  expect(versions()).toEqual([OLD, OLD]);
  await world.control("abort", { reason: "done" });
});

test("a host that regresses in a successor returns to the last known good configuration", async () => {
  await addHosts(1);
  const config = async (): Promise<unknown> =>
    (await world.pool.query("select remote_config_hash from agents where kind = 'collector'")).rows;
  const good = await config();
  scene = { fault: "exporter_rejected", version: OLD, isSilent: true };
  await world.commit(OLD, { dataFlow }, {}, { verbosity: "basic" });
  await checkHasBegun();
  expect(await config()).not.toEqual(good);
  await world.commit(OLD, { dataFlow }, {}, { verbosity: "detailed" });
  await world.state(1, "superseded");
  scene.isSilent = false;
  await world.state(2, "failed");
  expect((await world.targets(2))[0]?.attempts).toMatchObject([{ phase: "rolled_back", failureClass: "data_flow" }]);
  expect(await config()).toEqual(good);
});

test("a superseded wave that was held by an outage does not poll while it waits for its hosts in flight", async () => {
  await addHosts(3);
  await setBackendDown(true);
  await world.commit(NEW, { waves: [{ ...CANARY, upTo: 2, approval: "required" }], dataFlow });
  await world.state(1, "waiting_approval");
  world.hosts.script((await world.targets(1))[1]?.hostName ?? "", { stopsAt: "installing" });
  await world.control("approve");
  await held("data_flow");
  await world.commit(NEW, { dataFlow }, {}, { verbosity: "detailed" });
  await world.until("the checks have ended", async () =>
    (await world.targets(1)).every(({ flow }) => flow?.state !== "backend"),
  );
  const input = { fleet: world.fleet, n: 1, k: 0, direction: "forward", holds: "data_flow", quantumMs: 0 } as const;
  expect(await lookAt({ pool: world.pool } as RolloutDeps, input, new Date())).toEqual({
    counts: expect.anything() as unknown,
    nextMs: null,
  });
  await world.control("abort", { reason: "done" });
});
