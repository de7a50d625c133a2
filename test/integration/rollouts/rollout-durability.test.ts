import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { planAll } from "../../../src/activities/plan/plan-fleets.ts";
import { startRollout } from "../../../src/activities/start-workflows.ts";
import type { Snapshot } from "../../../src/domain/gitops/snapshot.ts";
import { readSnapshot } from "../../../src/store/gitops/gitops.ts";
import { openRollouts, type OpenRollout } from "../../../src/store/rollout/open-rollouts.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { applySnapshot, createRolloutWorld, objectsFor, type World } from "../../support/worlds/rollout-world.ts";
import { killWorker } from "../../support/processes/kill-worker.ts";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";

let world: World;
/** The only worker. A test that kills it starts the next one. */
let worker: ChildProcess;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  worker = await world.spawnWorker();
});
afterAll(() => world.close());
beforeEach(async () => {
  await world.begin("configured");
  if (worker.signalCode !== null) worker = await world.spawnWorker();
});

const addHosts = async (count: number): Promise<void> => {
  for (let i = 0; i < count; i += 1) await world.hosts.add(`h${i}`);
};
const packagesSent = (): string[] =>
  world.hosts.sent
    .filter(({ kind }) => kind === "package")
    .map(({ host }) => host)
    .toSorted();
const changes = async (): Promise<number> =>
  (
    await world.pool.query<{ n: number }>(
      "select count(*)::int as n from rollouts where fleet = $1 and kind = 'change'",
      [world.fleet],
    )
  ).rows[0]?.n ?? 0;

test("after a worker is killed mid-wave, controls work without it and the same rollout continues [V11][V17][F13]", async () => {
  await addHosts(5);
  for (const host of world.hosts.list) host.script = { stopsAt: "installing" };
  await world.commit("0.161.0", { maxConcurrent: 3 });
  await world.until("three are installing", async () => {
    const { rows } = await world.pool.query<{ n: number }>(
      "select count(*)::int as n from attempts where fleet = $1 and phase = 'installing'",
      [world.fleet],
    );
    return rows[0]?.n === 3;
  });
  // Avoid `killWorker` here: this test must wait for the real activity timeouts.
  worker.kill("SIGKILL");

  const impatient = createRolloutControls({ ...world, now: () => new Date(), deadlineMs: 1_000 });
  const paused = await impatient.control(world.fleet, 1, "pause", { reason: "the worker is away" }, "ada", "pause");
  expect(paused).toMatchObject({ status: 202, answer: { changed: true, pending: true } });
  expect((await world.rollout(1)).state).toBe("paused");
  await expect(impatient.control(world.fleet, 1, "resume", {}, "ada", "unanswered")).rejects.toMatchObject({
    status: 503,
    code: "control_unanswered",
  });

  // The hosts finish while no worker is running.
  for (const host of world.hosts.list) host.script = "ok";
  for (const host of new Set(packagesSent())) await world.hosts.kick(host);
  const sentBefore = new Set(packagesSent());
  expect(sentBefore.size).toBe(3);

  worker = await world.spawnWorker();
  await world.until("those in flight are counted", async () => (await world.rollout(1)).counts.succeeded === 3);
  // The resume that got a 503 may still have been applied when the new worker started.
  if ((await world.rollout(1)).state === "paused") await world.control("resume");
  await world.state(1, "succeeded");
  expect(await changes()).toBe(1);
  const attempts = (await world.targets(1)).map((target) => target.attempts.length);
  expect(attempts).toEqual([1, 1, 1, 1, 1]);
  expect(await world.hosts.versions()).toEqual({ "0.161.0": 5 });
});

const restarts = async (): Promise<number | null> =>
  (await world.pool.query("select from audit where action = 'rollout.restart'")).rowCount;

test("a rollout whose workflow Temporal has lost is restarted from the database and skips no wave [V18]", async () => {
  await addHosts(3);
  await world.commit("0.161.0", {
    waves: [
      { name: "canary", upTo: 1 },
      { name: "rest", upTo: "100%", approval: "required" },
    ],
  });
  await world.state(1, "waiting_approval");
  await world.client.workflow.getHandle(`rollout/${world.fleet}/1`).terminate("lost");
  await world.client.workflow.getHandle("reconcile").signal("poke", { cause: "test" });
  await world.until("it runs again", async () => {
    const { status } = await world.client.workflow.getHandle(`rollout/${world.fleet}/1`).describe();
    return status.name === "RUNNING";
  });
  await world.until("that is on record", async () => (await restarts()) === 1);
  await world.control("approve", { wave: "rest" });
  await world.state(1, "succeeded");
  expect(await world.hosts.versions()).toEqual({ "0.161.0": 3 });
  expect(await restarts()).toBe(1);
});

test("an aborted change stays aborted across a worker kill and five polls, until a retry [F8]", async () => {
  await addHosts(3);
  await world.commit("0.161.0", { waves: [{ name: "canary", upTo: 1, approval: "required" }] });
  await world.state(1, "waiting_approval");
  await world.control("abort", { reason: "not today" });
  await world.state(1, "aborted");
  await killWorker(world.client, worker);
  worker = await world.spawnWorker();
  const { pool, listener, client } = world;
  const deps = { pool, listener, client, now: () => new Date(), log: silent };
  const snapshot = await readSnapshot(pool);
  if (snapshot === undefined) throw new Error("no snapshot");
  for (let poll = 0; poll < 5; poll += 1) await planAll(deps, snapshot, () => undefined);
  expect(await changes()).toBe(1);
  expect((await world.rollout(1)).state).toBe("aborted");
  expect(packagesSent()).toEqual([]);

  // The aborted workflow run must close before a retry can start a new one.
  await client.workflow.getHandle(`rollout/${world.fleet}/1`).result();
  await world.control("retry", { reason: "now" });
  await world.state(1, "waiting_approval");
  await world.control("approve", { wave: "canary" });
  await world.state(1, "succeeded");
  expect(await changes()).toBe(1);
  expect(await world.hosts.versions()).toEqual({ "0.161.0": 3 });
});

test("replicas that plan one snapshot concurrently create one rollout and one workflow, with each target once [V1][F15]", async () => {
  await addHosts(4);
  const { pool, listener, client } = world;
  const deps = { pool, listener, client, now: () => new Date(), log: silent };
  let known = 0;
  for (let round = 0; round < 20; round += 1) {
    const version = round % 2 === 0 ? "0.162.0" : "0.161.0";
    const snapshot = await nextSnapshot(version);
    await Promise.all([planAll(deps, snapshot, () => undefined), planAll(deps, snapshot, () => undefined)]);
    expect(await changes()).toBe(known + 1);
    known += 1;
    expect(await world.targets(known)).toHaveLength(4);
    const open = await openRollouts(pool, new Date());
    const started = await Promise.all([startAll(open), startAll(open)]);
    // The worker's own planner may have started it instead. If nothing did, `terminate` below fails.
    expect(started.flat().filter((id) => id === `${world.fleet}/${known}`).length).toBeLessThanOrEqual(1);
    // End this round's rollout, so that it cannot affect the next round.
    await pool.query("update rollouts set state = 'aborted', finished_at = now() where fleet = $1 and n = $2", [
      world.fleet,
      known,
    ]);
    await client.workflow.getHandle(`rollout/${world.fleet}/${known}`).terminate("the round is over");
  }
}, 900_000);

const silent = { info: () => undefined, warn: () => undefined, error: () => undefined };

/** Applies a snapshot without waking the planner. */
async function nextSnapshot(target: string): Promise<Snapshot> {
  const objects = objectsFor(world.fleet, target, {}, { version: { target, allowDowngrade: true } }, {});
  await applySnapshot(world.pool, randomBytes(20).toString("hex"), objects);
  const snapshot = await readSnapshot(world.pool);
  if (snapshot === undefined) throw new Error("no snapshot");
  return snapshot;
}

/** Starts the rollouts' workflows as each replica's planner does. Returns the rollouts that this call started. */
async function startAll(open: readonly OpenRollout[]): Promise<string[]> {
  const started: string[] = [];
  for (const one of open)
    if (one.kind === "change" && (await startRollout(world.client, one))) started.push(`${one.fleet}/${one.n}`);
  return started;
}
