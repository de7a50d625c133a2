/** Promotion on the real store, planner and workflows, through the API and myrctl. */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { applicable, validateRevision } from "../../../src/domain/gitops/validate.ts";
import type { PromotionStatus } from "../../../src/domain/promotion/promotion.ts";
import { planPreview } from "../../../src/domain/api-schemas/plan.ts";
import { rolloutDetail } from "../../../src/domain/api-schemas/rollout.ts";
import { listAudit } from "../../../src/store/auth/audit-read.ts";
import { applyControl } from "../../../src/store/rollout/controls.ts";
import { readLeaderHealth } from "../../../src/store/promotion/promotion-facts.ts";
import { listRollouts, type RolloutSummary } from "../../../src/store/rollout/rollouts.ts";
import { waitingRollouts } from "../../../src/store/views/overview.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { mentioning } from "../../support/mentioning.ts";
import { createChoiceWorld, type ChoiceWorld } from "../../support/worlds/choice-world.ts";
import { object } from "../../support/worlds/git-repository.ts";
import { applySnapshot, QUICK_POLICY, type World } from "../../support/worlds/rollout-world.ts";

let at: ChoiceWorld;
let world: World;
let staging: string;
let production: string;
beforeAll(async () => {
  at = await createChoiceWorld();
  ({ world } = at);
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  await world.startWorker();
});
afterAll(() => at.close());
beforeEach(() => createFleets("configured"));

async function createFleets(hosts: "new" | "configured"): Promise<void> {
  await world.begin(hosts);
  production = world.fleet;
  staging = `${world.fleet}-staging`;
  await addHost("s0", staging);
  for (const name of ["p0", "p1"]) await addHost(name, production);
  await commit({ soak: null });
  await world.until("both fleets have a last known good state", async () => {
    const text = "select from fleets where name = any($1) and baseline is not null";
    return (await world.pool.query(text, [[staging, production]])).rowCount === 2;
  });
}

const addHost = (name: string, fleet: string) => world.hosts.add(name, "0.160.0", { attributes: { test: fleet } });

/**
 * If `soak` is null, production follows no fleet. `sizes` are an exporter setting's values in [staging, production].
 */
type Repository = { version?: string | object; soak?: string | null; sizes?: [number, number]; policy?: object };
function filesOf({ version = "0.160.0", soak = "1d", sizes = [1, 1], policy = {} }: Repository) {
  const fleet = (name: string, size: number, more: object): string => {
    const selector = { matchLabels: { test: name } };
    const wants = typeof version === "string" ? { target: version } : version;
    return object("Fleet", name, JSON.stringify({ selector, blueprint: `size-${size}`, version: wants, ...more }));
  };
  const blueprint = (size: number): string => {
    const service = { pipelines: { logs: { receivers: ["otlp"], exporters: ["debug"] } } };
    const config = { receivers: { otlp: {} }, exporters: { debug: { sampling_initial: size } }, service };
    return object("Blueprint", `size-${size}`, JSON.stringify({ config }));
  };
  const follows = soak === null ? {} : { follows: { fleet: staging, soak } };
  const objects = [
    fleet(staging, sizes[0], { rolloutPolicy: "quick" }),
    fleet(production, sizes[1], { rolloutPolicy: "careful", ...follows }),
    object("RolloutPolicy", "quick", JSON.stringify(QUICK_POLICY)),
    object("RolloutPolicy", "careful", JSON.stringify({ ...QUICK_POLICY, ...policy })),
    ...Array.from(new Set(sizes), blueprint),
  ];
  return objects.map((content, i) => ({ path: `${i}.yaml`, content }));
}

async function commit(repository: Repository): Promise<void> {
  const files = filesOf(repository).map(({ path, content }) => {
    const bytes = new TextEncoder().encode(content);
    return { path, mode: "100644", size: bytes.length, bytes };
  });
  const verdict = validateRevision(files, DEFAULT_LIMITS);
  const objects = applicable(verdict);
  if (objects === undefined) throw new Error(JSON.stringify(verdict.issues));
  await world.beforeCommit(objects);
  await applySnapshot(world.pool, randomBytes(20).toString("hex"), objects);
  await pokeReconcile(world.client, "commit");
}

const rolloutOf = async (fleet: string, n: number): Promise<RolloutSummary | undefined> =>
  (await listRollouts(world.pool, { fleet })).find((one) => one.n === n);
const reaches = (n: number, status: PromotionStatus): Promise<RolloutSummary> =>
  world.until(`rollout ${n} is ${status}`, async () => {
    const found = await rolloutOf(production, n);
    return found?.promotion?.status === status && found;
  });
const get = async (path: string): Promise<unknown> =>
  (await at.api.app.inject({ url: `/api/v1${path}`, headers: at.api.as.viewer })).json();
const post = (path: string, payload: object, headers: Record<string, string> = at.api.as.operator) =>
  at.api.app.inject({ method: "POST", url: `/api/v1${path}`, headers, payload });
const offersTo = (prefix: string): string[] =>
  world.hosts.sent.filter(({ host }) => host.startsWith(prefix)).map(({ host, kind }) => `${host} ${kind}`);
const needsOperator = async (): Promise<boolean> =>
  (await waitingRollouts(world.pool)).some(({ fleet }) => fleet === production);

test("production starts after the soak, and a rollback of staging holds it between its waves [C28]", async () => {
  const policy = {
    waves: [
      { name: "canary", upTo: 1 },
      { name: "all", upTo: "100%", approval: "required" },
    ],
  };
  world.hosts.script("s0", { stopsAt: "downloading" });
  await commit({ version: "0.161.0", soak: "1s", policy });
  await reaches(1, "leader_rolling_out");
  await world.until("staging has its offer", async () => offersTo("s").includes("s0 package"));
  world.hosts.script("s0", "ok");
  await world.hosts.kick("s0");
  const { waves, promotion } = await world.state(1, "waiting_approval");
  expect(promotion?.status).toBe("promoted");
  const soakedMs = Number(waves[0]?.startedAt) - Number((await rolloutOf(staging, 1))?.finishedAt);
  expect(soakedMs).toBeGreaterThanOrEqual(1_000);

  expect((await post(`/rollouts/${staging}/1/rollback`, { reason: "drops logs" })).statusCode).toBe(200);
  expect(await reaches(1, "leader_stopped")).toMatchObject({ state: "paused", reason: mentioning(`${staging}/1`) });
  expect(await needsOperator()).toBe(true);
  expect((await world.control("approve")).answer.state).toBe("paused");

  await world.control("rollback", { reason: "as in staging" });
  expect((await world.state(1, "rolled_back")).counts).toMatchObject({ succeeded: 1, cancelled: 1 });
  expect(await world.hosts.versions()).toEqual({ "0.160.0": 3 });
  expect((await world.control("retry", { reapply: true, reason: "a false alarm" })).answer.state).toBe("paused");
});

test("a soak is shown, lets no change reach a host, restarts if a leader's collector restarts, and only promote skips it, once", async () => {
  const change: Repository = { version: "0.161.0", sizes: [2, 2] };
  const plan = planPreview.parse((await post("/gitops/preview", { files: filesOf(change) })).json());
  const [planned, leader] = [production, staging].map((name) => plan.fleets.find(({ fleet }) => fleet === name));
  expect(planned?.follows).toEqual({ fleet: staging, soakMs: 86_400_000 });
  expect(Date.parse(planned?.startsAt ?? "") - Date.parse(leader?.endsAt ?? "")).toBe(86_400_000);

  await commit(change);
  const { promotion } = await reaches(1, "soaking");
  const shown = rolloutDetail.parse(await get(`/rollouts/${production}/1`));
  expect(shown).toMatchObject({
    state: "paused",
    waitsFor: "time",
    next: { at: new Date(promotion?.untilMs ?? 0).toISOString() },
  });
  expect(shown.controls.at(-1)).toMatchObject({ name: "promote", allowed: true, needsReason: true });
  expect(await get(`/fleets/${staging}`)).toMatchObject({ promotion: { follows: null, followers: [production] } });
  expect((await at.myrctl("explain", "agent", "p0")).out).toEqual(mentioning(staging, `promote ${production}/1`));
  expect((await at.myrctl("describe", "fleet", production)).out).toEqual(mentioning(staging, "1 d"));
  expect(await needsOperator()).toBe(false);

  const restartedAt = new Date();
  await world.hosts.set("s0", { healthy_since: restartedAt });
  await addHost("p2", production);
  await world.until("the new host has joined", async () => (await world.rollout(1)).total === 3);
  const hashes = "select distinct remote_config_hash from agents where host_name like 'p%' and kind = 'collector'";
  await expect.poll(async () => (await world.pool.query(hashes)).rows).toHaveLength(1);

  const path = `/rollouts/${production}/1`;
  await world.control("pause");
  expect((await world.control("resume", { reason: "go" })).answer.state).toBe("paused");
  expect((await post(`${path}/resume`, { reason: "go" })).statusCode).toBe(409);
  expect((await post(`${path}/promote`, {})).json()).toMatchObject({ code: "reason_required" });
  expect((await post(`${path}/promote`, { reason: "go" }, at.api.as.viewer)).statusCode).toBe(403);
  const untilMs = restartedAt.getTime() + 86_400_000;
  await world.until("the soak has restarted", async () => (await world.rollout(1)).promotion?.untilMs === untilMs);
  expect(offersTo("p")).toEqual(["p2 config"]);

  expect((await at.myrctl("promote", `${production}/1`, "--reason", "CVE")).code).toBe(0);
  expect((await world.state(1, "succeeded")).counts.succeeded).toBe(3);
  const audited = await listAudit(world.pool, { action: "rollout.promote", before: undefined, limit: 1 });
  expect(audited).toMatchObject([{ principal: "operator-owner", outcome: "accepted", detail: { reason: "CVE" } }]);

  await commit({ ...change, version: "0.162.0" });
  expect((await reaches(2, "soaking")).promotion?.override).toBeNull();
  await commit({ ...change, version: "0.162.0", soak: null });
  expect((await world.state(2, "succeeded")).promotion).toBeNull();
});

test("a fix for staging alone does not release the change, not even through a successor", async () => {
  const policy = { onNewChange: "queue" };
  await commit({ sizes: [2, 2], policy });
  await reaches(1, "soaking");
  await commit({ sizes: [3, 2], soak: "0", policy });
  expect((await reaches(1, "setting_differs")).reason).toEqual(mentioning("exporters.debug.sampling_initial"));
  await commit({ version: "0.161.0", sizes: [3, 2], soak: "0", policy });
  await reaches(2, "setting_differs");
  expect(offersTo("p")).toEqual([]);
  await commit({ version: "0.161.0", sizes: [3, 3], soak: "0", policy });
  expect((await world.state(3, "succeeded")).counts.succeeded).toBe(2);
});

test("a chosen version waits until staging has it too", async () => {
  const choose = async (fleet: string): Promise<void> => {
    const [url, payload] = [`/api/v1/fleets/${fleet}/version`, { version: "0.161.0", reason: "CVE" }];
    const answer = await at.api.app.inject({ method: "PUT", url, headers: at.api.as.operator, payload });
    expect(answer.statusCode, answer.body).toBe(200);
  };
  await commit({ version: { choice: { range: ">=0.160.0 <0.163.0", default: "0.160.0" } }, soak: "0" });
  await choose(production);
  await reaches(1, "version_differs");
  expect(offersTo("p")).toEqual([]);
  await choose(staging);
  const { waves, promotion } = await world.state(1, "succeeded");
  expect(promotion?.status).toBe("promoted");
  expect(Number(waves[0]?.startedAt)).toBeGreaterThanOrEqual(Number((await rolloutOf(staging, 1))?.finishedAt));
  expect(await world.hosts.versions()).toEqual({ "0.161.0": 3 });
});

test("a rollout created before `follows` was set is held as soon as it is retried", async () => {
  const change = { version: "0.161.0", policy: { waves: [{ name: "all", upTo: "100%", approval: "required" }] } };
  await commit({ ...change, soak: null });
  await world.state(1, "waiting_approval");
  await world.control("abort", { reason: "staging first" });
  await world.state(1, "aborted");
  await commit(change);
  const call = { fleet: production, n: 1, control: "retry", principal: "ada", key: "retry", via: "api" } as const;
  expect(await applyControl(world.pool, call, new Date())).toMatchObject({ state: "paused" });
  await reaches(1, "soaking");
});

test("a leader's host that goes offline or stops sending after its update stops the soak", async () => {
  const { uid } = await addHost("s1", staging);
  await world.until(
    "it is configured",
    async () => (await readLeaderHealth(world.pool, { [staging]: null })).get(staging)?.healthy === 2,
  );
  await commit({ version: "0.161.0" });
  const status = (wanted: string) =>
    world.until(wanted, async () => (await world.rollout(1).catch(() => undefined))?.promotion?.status === wanted);
  await status("soaking");
  await world.pool.query(
    `with quiet as (insert into flow_hosts (host, at, report, delivery, samples, sent_at) values ($2, now(), '{}', 'idle', 1, now() - interval '11 minutes'))
     insert into flow_checks (fleet, n, host, wave, offered_at, baseline, state, status)
     values ($1, 1, $2, 0, now() - interval '1 hour', '{"signals": [{"minRate": 5}]}', 'passed', '{}')
     on conflict (fleet, n, host) do update set (offered_at, baseline, state, status) = (excluded.offered_at, excluded.baseline, 'passed', '{}')`,
    [staging, uid],
  );
  await world.hosts.set("s0", { connected: false });
  expect((await readLeaderHealth(world.pool, { [staging]: null })).get(staging)).toMatchObject({
    healthy: 1,
    missing: 2,
  });
  await status("no_evidence");
  await world.pool.query("update flow_hosts set delivery = 'stalled', at = now(), sent_at = now() where host = $1", [
    uid,
  ]);
  expect((await readLeaderHealth(world.pool, { [staging]: null })).get(staging)?.missing).toBe(2);
});

test("only connected hosts in the desired state are evidence, and one that stopped delivering is unhealthy", async () => {
  // A collector's start counts as a restart unless an attempt has ended since.
  await createFleets("new");
  await world.until("every host has its first configuration", async () => {
    const text = "select from attempts where fleet = any($1) and phase = 'succeeded'";
    return (await world.pool.query(text, [[staging, production]])).rowCount === 3;
  });
  const health = async () => (await readLeaderHealth(world.pool, { [production]: null })).get(production);
  expect(await health()).toMatchObject({ healthy: 2, unhealthy: 0, restartsMs: [] });
  await world.pool.query(
    `insert into flow_hosts (host, at, report, rates, samples, delivery, stalled_since, stalled_at)
     values ($1, now(), '', '{}', 1, 'stalled', now() - interval '1 h', now())`,
    [world.hosts.find("p0").uid],
  );
  expect(await health()).toMatchObject({ healthy: 1, unhealthy: 1 });
  await world.hosts.set("p0", { connected: false });
  await world.hosts.set("p1", { remote_config_status: 3 });
  expect(await health()).toMatchObject({ healthy: 0, unhealthy: 0 });
});
