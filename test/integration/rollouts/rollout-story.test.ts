/**
 * The event summaries in a rollout's Temporal history must explain the rollout on their own. Uses a real Temporal
 * server.
 */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { transaction } from "../../../src/store/database.ts";
import { liftFreezes } from "../../../src/store/freeze/freeze-changes.ts";
import { changeRollout } from "../../../src/store/rollout/rollout-state.ts";
import { Traffic, type FlowFault } from "../../../src/sim/data-flow/traffic.ts";
import { storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { putArtifact, type RowHost } from "../../support/fakes/row-hosts.ts";
import { bundleOf } from "../../support/workflows/bundles.ts";
import { replayAll } from "../../support/workflows/workflow-run.ts";
import { readStory, type Row } from "../../support/workflows/read-story.ts";
import { createRolloutWorld, staysUnhealthy, type World } from "../../support/worlds/rollout-world.ts";

const [OLD, NEW] = ["0.160.0", "0.161.0"];

let world: World;
let collectors: { host: RowHost; traffic: Traffic; runs: string }[];
/** `fault` affects the data flow of hosts on the new version. `value` is the result of every analysis query. */
let scene: { fault?: FlowFault; value: number };
let reporting: Promise<void>;
let timer: NodeJS.Timeout;

beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of [OLD, NEW, "0.162.0"]) await putArtifact(world.pool, version);
  const queryProvider = async () => ({ series: [{ labels: {}, value: scene.value }] });
  await world.startWorker(undefined, { queryProvider, publicUrl: "https://myriarch.example.com" });
});
const histories: { workflowId: string; history: unknown }[] = [];
afterAll(() => world.close());
afterAll(async () => {
  expect(await replayAll({ workflowBundle: await bundleOf() }, histories)).toEqual(histories.map(() => undefined));
});
beforeEach(async () => {
  await world.begin("configured");
  [collectors, scene, reporting] = [[], { value: 1 }, Promise.resolve()];
  timer = setInterval(() => void (reporting = reporting.then(() => report(Date.now()))), 500);
});
afterEach(async () => {
  clearInterval(timer);
  await reporting;
});

async function report(atMs: number, which = collectors): Promise<void> {
  const reports = which.flatMap((it) => {
    const fault = it.host.version === NEW ? scene.fault : undefined;
    const runs = `${it.host.version} ${fault}`;
    const isRestart = it.runs !== runs;
    if (isRestart) it.traffic.start(atMs, fault);
    it.runs = runs;
    const sample = isRestart ? undefined : it.traffic.sample(atMs);
    return sample === undefined || sample.windowMs < 100 ? [] : [{ host: it.host.uid, atMs, report: sample }];
  });
  await storeFlowReports(world.pool, reports);
}

/** Adds hosts that run the last known good state. With `hasTraffic`, they have reported for three minutes. */
async function addHosts(count: number, hasTraffic = false): Promise<void> {
  const hosts = await world.hosts.addMany("web-", count);
  await world.commit(OLD);
  await world.until("their state is the last known good one", async () => {
    const text = "select from fleets where name = $1 and baseline is not null";
    return (await world.pool.query(text, [world.fleet])).rowCount === 1;
  });
  if (!hasTraffic) return;
  const pattern = { pattern: "steady", perSecond: 80 } as const;
  const added = hosts.map((host) => ({ host, traffic: new Traffic(1, host.name, pattern), runs: "" }));
  const nowMs = Date.now();
  for (const minutes of [3, 2, 1, 0]) await report(nowMs - minutes * 60_000, added);
  collectors = added;
}

const id = (): string => WORKFLOW_IDS.rollout(world.fleet, 1);
const story = (): Promise<Row[]> => readStory(world.client, id());
const untilTold = (text: string | RegExp, times = 1): Promise<unknown> =>
  world.until(`the history says ${text}`, async () => {
    const rows = await story().catch(() => []);
    return rows.filter(({ summary }) => summary.match(text)).length >= times;
  });
const finished = async (): Promise<Row[]> => {
  const handle = world.client.workflow.getHandle(id());
  await handle.result();
  histories.push({ workflowId: id(), history: await handle.fetchHistory() });
  return story();
};
/** Gate checks and reloads appear at timing-dependent positions in the history, so comparisons ignore them. */
const isBackground = ({ kind, summary }: Row): boolean =>
  kind === "watchGates" || kind === "loadRollout" || summary === "stop checking the updated hosts";
const lines = (rows: readonly Row[]): string[] =>
  rows.filter((it) => !isBackground(it)).map(({ summary, hasFailed }) => (hasFailed ? `FAILED ${summary}` : summary));
const like = (...parts: string[]): unknown =>
  expect.stringMatching(new RegExp(`^${parts.map((it) => it.replaceAll(/[.()]/g, String.raw`\$&`)).join(".*")}$`));

const isReverted = ({ attempts }: { attempts: { phase: string }[] }): boolean =>
  attempts.at(-1)?.phase === "rolled_back";

test("the history's summaries describe a failed canary, a retry, an approval and a rollback, in order", async () => {
  await addHosts(12, true);
  scene.fault = "filter_drops_all";
  const waves = [
    { name: "canary", upTo: 1 },
    { name: "half", upTo: 7, approval: "required" },
    { name: "rest", upTo: "100%", approval: "required" },
  ];
  const commit = await world.commit(NEW, { waves, dataFlow: { window: "3s", maxWait: "10m" } });
  await untilTold("^paused");
  await world.until("the canary is reverted", async () => (await world.targets(1)).some(isReverted));
  const canary = (await world.targets(1)).find(({ wave }) => wave === 0)?.hostName ?? "";
  delete scene.fault;
  await world.control("retry", { reason: "backend was down" });
  await untilTold("^waiting for approval of wave half");
  await world.control("approve");
  await untilTold("^waiting for approval of wave rest");
  await world.control("rollback", { reason: "too slow" });
  const rows = await finished();

  expect(lines(rows)).toEqual([
    `plan: 12 hosts, ${OLD} → ${NEW}, ${commit.slice(0, 7)} "test"`,
    "fetch, verify and replicate artifacts",
    "canary: choose hosts",
    `FAILED canary: update ${canary} (wave 1 of 3)`,
    like("FAILED canary: Processor filter", `${canary} stopped delivering logs; revert`, ""),
    like("FAILED paused: Processor filter", `${canary} was reverted`),
    like("next step: Abort", ""),
    "apply the retry request",
    'retry by ada: "backend was down"',
    `canary: update ${canary} (wave 1 of 3)`,
    like("canary: done (1 succeeded); data flow: 1 passed", "logs accepted", ""),
    "half: choose hosts",
    "waiting for approval of wave half (6 hosts)",
    "apply the approve request",
    "approve wave half by ada",
    "half: choose hosts",
    like("half: update web-", "(wave 2 of 3)"),
    like("half: done (6 succeeded); data flow: ", ""),
    "rest: choose hosts",
    "waiting for approval of wave rest (5 hosts)",
    "apply the rollback request",
    'rollback by ada: "too slow"',
    `roll back 7 hosts to ${OLD}`,
    "rollback: offer to 6 hosts",
    `rollback: offer to ${canary}`,
    "end: rolled_back",
    like("rolled back: ", "7 restored, 5 cancelled"),
  ]);
  // The timeline clips a label at 120 characters.
  expect(rows.filter(({ kind, summary }) => `${kind} • ${summary}`.length > 120)).toEqual([]);
  expect(lines(await readStory(world.client, `${id()}/wave/0`)).slice(0, 2)).toEqual([
    `canary: offer to ${canary}`,
    like("canary: wait for health (", ") and data flow"),
  ]);
  expect(rows.filter(({ kind }) => kind === "loadRollout").length).toBeLessThan(5);

  const found = async (): Promise<string[]> => {
    const ids: string[] = [];
    for await (const { workflowId } of world.client.workflow.list({ query: `MyriarchFleet = '${world.fleet}'` }))
      if (workflowId.startsWith(id())) ids.push(workflowId);
    return ids;
  };
  await expect
    .poll(async () => (await found()).toSorted())
    .toEqual(["", "/wave/0", "/wave/0", "/wave/1", "/wave/back"].map((it) => id() + it));
});

test("a rollout without news has no event but its plan and its steps, and its waves send no signal", async () => {
  await addHosts(2);
  await world.commit(NEW, { waves: [{ name: "canary", upTo: 1 }], dataFlow: false });
  await untilTold("^plan");
  const rows = await finished();
  const waves = ["openWave", "child", "openWave", "child"];
  expect(rows.map(({ kind }) => kind)).toEqual(["loadRollout", "decision", "ensureArtifacts", ...waves, "endRollout"]);
  expect(rows.filter(({ hasFailed }) => hasFailed)).toEqual([]);
  expect(rows.at(-1)?.summary).toContain("2 succeeded");
  const { events } = await world.client.workflow.getHandle(id()).fetchHistory();
  expect(events?.filter((it) => it.workflowExecutionSignaledEventAttributes?.signalName === "decided")).toEqual([]);
});

const check = {
  name: "errors",
  provider: "p",
  query: "up",
  condition: "result >= 1",
  interval: "1s",
  initialDelay: "0",
};
const withApproval = (canary: object = {}) => [
  { name: "canary", upTo: 1, ...canary },
  { name: "rest", upTo: "100%", approval: "required" },
];

test("measurements during and after their wave are in the history, and a late failure pauses the rollout", async () => {
  await addHosts(2);
  await world.commit(NEW, { waves: withApproval({ analysis: [{ ...check, count: 2 }] }) });
  await untilTold("measurement 4: passed");
  scene.value = 0.5;
  await untilTold("^paused");
  await world.signal("abort", { by: "alerting", reason: "*budget* is spent" });
  const told = lines(await finished());

  const measured = told.filter((line) => line.includes("check errors,"));
  const places = measured.map((_, at) => (at < 2 ? `${at + 1} of 2` : `measurement ${at + 1}`));
  expect(measured).toEqual([
    ...places.slice(0, -1).map((place) => `canary: check errors, ${place}: passed: 1`),
    like(`FAILED canary: check errors, ${places.at(-1)}: failed: 0.5`, ""),
  ]);
  expect(told.slice(-4)).toEqual([
    "apply the abort signal",
    'abort by Temporal signal (claimed sender alerting): "*budget* is spent"',
    "end: aborted",
    like("aborted: ", ""),
  ]);
});

test("a host that becomes unhealthy between waves is reverted by the rollout's own workflow", async () => {
  await addHosts(2);
  await world.commit(NEW, { waves: withApproval(), onThreshold: "rollback" });
  await untilTold("^waiting for approval");
  const canary = (await world.targets(1)).find(({ wave }) => wave === 0)?.hostName ?? "";
  await staysUnhealthy(world, canary);
  await untilTold("^roll back");
  await world.hosts.set(canary, { healthy: true });
  const rows = await finished();

  expect(rows.map(({ kind }) => kind)).toContain("watchGates");
  const told = lines(rows);
  expect(told.slice(told.findIndex((line) => line.startsWith("waiting")) + 1).slice(0, 3)).toEqual([
    like(`FAILED canary: ${canary} became unhealthy after its update`, ""),
    like("FAILED roll back by policy: ", "(0 allowed)"),
    `roll back 1 host to ${OLD}`,
  ]);
});

test("the run that rolls back a finished rollout also lists its earlier decisions, and links to a large batch", async () => {
  await addHosts(14);
  await world.commit(NEW, { waves: withApproval() });
  await untilTold("^waiting for approval");
  await world.signal("approve", { wave: "canary-2" });
  await untilTold("^refused: approve wave canary-2 by Temporal signal");
  await world.control("approve", { reason: "fine" });
  await finished();
  await world.control("rollback", { reason: "second thoughts" });
  const told = lines(await finished()).map((line) => line.replace(/ \([^(]*? UTC\)$/, ""));

  expect(told).toEqual(
    expect.arrayContaining([
      like("plan: 14 hosts", ""),
      "waiting for approval of wave rest (13 hosts)",
      'approve wave rest by ada: "fine"',
      "rest: offer to 13 hosts",
      like("succeeded: ", ""),
      'rollback by ada: "second thoughts"',
      `roll back 14 hosts to ${OLD}`,
    ]),
  );
  const { events } = await world.client.workflow.getHandle(id()).fetchHistory();
  const results = events?.map((it) => it.activityTaskScheduledEventAttributes?.input?.payloads?.[0]?.data ?? []);
  expect(results?.map((it) => Buffer.from(it).toString()).join()).toContain(
    `3 more: https://myriarch.example.com/#/rollouts/${world.fleet}/1`,
  );
});

test("a malformed or foreign `decided` signal adds nothing and breaks nothing [V33]", async () => {
  await addHosts(1);
  await world.commit(NEW, { waves: [{ name: "all", upTo: "100%", bake: "1h" }] });
  await untilTold("^all: bake for 1 h");
  const handle = world.client.workflow.getHandle(id());
  const [{ runId }, view] = [await handle.describe(), await handle.query<object>("progress")];
  const forged = { lastId: 1e9, events: [{ id: 1e9, firstId: 1e9, summary: "forged", at: "" }] };
  for (const sent of [
    null,
    { runId, view: { rev: 1e9 } },
    { runId, view: { ...view, rev: 1e9, waves: 7 } },
    { runId, view: { ...view, rev: 1e9, story: { lastId: 1, events: [null] } } },
    { runId: "another", view: { ...view, story: forged } },
  ])
    await handle.signal("decided", sent);
  await world.control("abort", { reason: "token=hunter2hunter2" });
  expect(lines(await finished()).slice(-5)).toEqual([
    like("all: bake for 1 h (1 succeeded)", ""),
    "apply the abort request",
    expect.stringMatching(/^abort by ada: "token=(?!hunter2)/),
    "end: aborted",
    like("aborted: ", ""),
  ]);
});

test("the history explains a freeze, an offline host, a return to the last known good version, and a rollout that starts paused", async () => {
  await addHosts(2);
  await world.hosts.set("web-1", { connected: false });
  await world.pool.query(
    "insert into freezes (fleet, reason, set_by, starts_at) values ($1, 'incident', 'ada', now())",
    [world.fleet],
  );
  const policy = { waves: [{ name: "all", upTo: "100%", bake: "1h" }], offline: { action: "skip", after: "1s" } };
  await world.commit(NEW, policy);
  await untilTold("^waiting until an operator lifts the freeze");
  await transaction(world.pool, async (tx) => {
    await liftFreezes(tx, { fleet: world.fleet, by: "bob", reason: "" }, new Date());
    // Another change of the rollout comes before the sweep that follows freezes.
    await changeRollout(tx, { fleet: world.fleet, n: 1 }, new Date());
  });
  await untilTold("^all: bake");
  await world.control("abort", { reason: "wrong release" });
  expect(lines(await finished())).toEqual(
    expect.arrayContaining([
      like("changes wait: ", "incident"),
      'freeze "incident" lifted by bob',
      "all: web-1 is skipped: it stayed offline",
    ]),
  );

  const told = async (n: number) =>
    lines(await readStory(world.client, WORKFLOW_IDS.rollout(world.fleet, n)).catch(() => []));
  await world.commit(NEW, policy, {}, { verbosity: "detailed" });
  await expect.poll(() => told(2)).toContainEqual(like("FAILED paused by an earlier stop", "wrong release", ""));
  await world.commit("0.162.0", policy);
  await expect.poll(() => told(3)).toContain("all: return web-0 to the last good version first");
});

test("a wave that is aborted while its canary is not coming up ends as failed, and the history names the host", async () => {
  await world.hosts.add("web-0", OLD, { script: { stopsAt: "health_check" } });
  await world.commit(NEW, { waves: [{ name: "all", upTo: "100%" }] });
  await world.until("it is being checked", async () => (await world.rollout(1)).counts.health_check === 1);
  await world.hosts.set("web-0", { healthy: false });
  await world.pool.query("update attempts set since = since - interval '31 s' where fleet = $1", [world.fleet]);
  await world.control("abort", { reason: "stuck" });
  expect(lines(await finished()).filter((line) => line.startsWith("FAILED"))).toEqual([
    like("FAILED all: update web-0", ""),
    like("FAILED ", "web-0"),
  ]);
});

test("a catch-up's history says what it offered and how that ended", async () => {
  await addHosts(1);
  await world.hosts.add("new-1");
  await pokeReconcile(world.client, "a new host");
  const told = async () => lines(await readStory(world.client, WORKFLOW_IDS.catchUp(world.fleet)).catch(() => []));
  await expect
    .poll(told)
    .toEqual(
      expect.arrayContaining(["catch-up: offer the configuration to new-1", "catch-up: done (1 offer, 0 failures)"]),
    );
});

test("a catch-up that restarts paused says why", async () => {
  await addHosts(1);
  await world.hosts.add("new-1", undefined, { script: "silent" });
  await pokeReconcile(world.client, "a new host");
  const workflow = world.client.workflow.getHandle(WORKFLOW_IDS.catchUp(world.fleet));
  const told = async () => lines(await readStory(world.client, workflow.workflowId).catch(() => []));
  await expect.poll(told).toContainEqual(like("catch-up: offer", "new-1"));
  await workflow.signal("pause", { reason: "disk alarm" });
  await expect.poll(told).toContainEqual(like("pause by", "disk alarm", ""));
  await workflow.terminate();
  await pokeReconcile(world.client, "a lost workflow");
  await expect.poll(told).toContainEqual(like("from an earlier run", "disk alarm"));
});
