/** Stopping a commit, with real Git, PostgreSQL and Temporal. */
import { afterAll, assert, beforeAll, describe, expect, it } from "vitest";
import type { Schemas } from "../../../src/client/client.ts";
import { planAll } from "../../../src/activities/plan/plan-fleets.ts";
import { deleteAgent } from "../../../src/store/agent/forget-agents.ts";
import { readSiblingRollouts } from "../../../src/store/commit/siblings.ts";
import { transaction } from "../../../src/store/database.ts";
import { readSnapshot } from "../../../src/store/gitops/gitops.ts";
import { readFleet, readRollout } from "../../../src/store/rollout/rollouts.ts";
import { createToken } from "../../support/fleet-tokens.ts";
import { commitSteps, createWorldWithReleases, LOUD, REASON } from "../../support/worlds/commit-steps.ts";
import { GATED, only, type CommitWorld } from "../../support/worlds/commit-world.ts";
import { object } from "../../support/worlds/git-repository.ts";
import { pino } from "pino";
import { postStatus } from "../../../src/activities/git-host/post-statuses.ts";
import { readFleetProblems } from "../../../src/store/problems/fleet-problems.ts";

let w: CommitWorld;
beforeAll(async () => void (w = await createWorldWithReleases()));
afterAll(() => w.close());
const { push, git, wait, resultOf, stop, run, approve, refOf } = commitSteps(() => w);

describe("controls by commit", { timeout: 300_000 }, () => {
  it("rolls back finished and running fleets, and stops those that wait for a promotion or in a queue [C6][C18]", async () => {
    await w.begin({ a: {}, b: { policy: GATED }, c: {}, d: { policy: { ...GATED, onNewChange: "queue" } } });
    const earlier = await w.apply({
      ...only("d", { sampling_initial: 7 }),
      ...w.fleetFile("c", { follows: { fleet: w.fleet("a"), soak: "1h" } }),
    });
    await w.reaches("d/1", "waiting_approval");
    const commit = await w.apply(LOUD);
    await w.reaches("a/1", "succeeded");
    await w.reaches("b/1", "waiting_approval");
    await w.until(
      commit,
      ({ fleets }) => fleets.map(({ state }) => state).join() === "rolled_out,rolling_out,rolling_out,pending",
    );
    expect(await stop("rollback", commit, "--dry-run")).toEqual([0, "rollback", "rollback", "abort", "hold"]);
    expect(await w.hostsWith("detailed")).toHaveLength(3);

    const quick = await readSiblingRollouts(w.world.pool, { fleet: w.fleet("b"), n: 1 });
    expect(quick.map(({ fleet }) => fleet)).toEqual(["a", "c", "d"].map(w.fleet));
    expect(quick.map(({ rolloutRef }) => rolloutRef)).toEqual([refOf("a"), refOf("c"), null]);
    const planned = await run("rollback", "--commit", commit, ...REASON, "--dry-run", "--json");
    expect(JSON.parse(planned)).toMatchObject({
      fleets: [refOf("a"), refOf("b"), refOf("c"), null].map((rolloutRef) => ({ rolloutRef })),
    });
    const answer = await run("rollback", w.fleet("b"), ...REASON);
    for (const text of [w.fleet("a"), w.fleet("c"), w.fleet("d"), `--commit ${commit.slice(0, 12)}`])
      expect(answer).toContain(text);
    expect(await stop("rollback", commit)).toEqual([0, "rollback", "none", "abort", "hold"]);
    expect(await resultOf(commit)).toBe("11 stopped");
    await approve("d/1");
    expect(await resultOf(earlier)).toBe("0 rolled_out");
    expect((await w.reaches("d/2", "paused")).holds).toMatchObject({
      earlier_stop: { reason: expect.stringContaining("drops spans") },
    });
    for (const name of ["a/1", "b/1"]) await w.reaches(name, "rolled_back");
    expect(await w.hostsWith("detailed")).toEqual([]);

    const blocked = await w.apply(only("a", { sampling_initial: 8 }));
    expect(await resultOf(blocked, "2m", "--fail-on-pause")).toBe("17 paused");
    const posted: unknown[] = [];
    const post = (...args: unknown[]) => Promise.resolve(void posted.push(args[2]));
    const deps = { pool: w.world.pool, now: () => new Date(), log: pino({ level: "silent" }) };
    for (const showProblems of [false, true])
      await postStatus(deps, { post, showProblems }, { commit: blocked, state: "paused", rejections: 0 });
    const { problems } = await readFleetProblems(w.world.pool, [w.fleet("a")], new Date());
    expect(posted).toEqual([
      undefined,
      ...problems.flatMap((one) => (one.kind === "rollout_paused" ? one.headline : [])),
    ]);
    expect((await wait(commit)).fleets[0]?.state).toBe("stopped");
  });

  it("stops a commit that the server has not fetched, and one that is invalid until its fix", async () => {
    await w.begin({ a: {}, b: {} });
    const commit = await push(only("a", { verbosity: "detailed" }));
    expect((await w.myrctl("abort", "--commit", commit.slice(0, 7), ...REASON)).code).toBe(1);
    expect(await stop("abort", commit)).toEqual([0]);
    await w.apply(only("b", { sampling_initial: 7 }));
    await w.reaches("a/1", "paused");
    await w.reaches("b/1", "succeeded");

    const invalid = await w.apply({ ...only("b", { verbosity: "detailed" }), "x.yaml": "kind: [" });
    expect(await stop("pause", invalid)).toEqual([0]);
    await git("rm", "-q", "x.yaml");
    await w.apply({});
    await w.reaches("b/2", "paused");
    expect(await w.hostsWith("detailed")).toEqual([]);
    await run("resume", w.fleet("a/1"));
    expect(await resultOf(commit)).toBe("0 rolled_out");
  });

  it("reports a commit as stopped when an older one is rolled back, and stops no fleet that a commit did not change", async () => {
    await w.begin({ a: {}, b: {} });
    const older = await w.apply(only("a", { verbosity: "detailed" }));
    await w.reaches("a/1", "succeeded");
    const later = await w.apply(only("a", { verbosity: "detailed", sampling_initial: 7 }));
    await w.reaches("a/2", "succeeded");
    const other = await w.apply(only("b", { sampling_initial: 8 }));
    await w.reaches("b/1", "succeeded");
    expect(await stop("rollback", older)).toEqual([0, "rollback"]);
    await w.reaches("a/3", "paused");
    expect(await resultOf(later, "0")).toBe("11 stopped");

    // a/3 was planned at the head, which changes only b.
    expect(await stop("abort", other)).toEqual([0, "none"]);
    await run("resume", w.fleet("a/3"), "--reapply", ...REASON);
    await w.reaches("a/3", "succeeded");
    expect(await stop("rollback", other)).toEqual([0, "rollback"]);
    await w.reaches("b/1", "rolled_back");
    expect([await resultOf(later), await w.hostsWith("detailed")]).toEqual(["0 rolled_out", ["a1", "a2"]]);
  });

  it("stops a version and a new fleet in advance", async () => {
    await w.begin({ a: {} });
    await w.world.hosts.add(w.fleet("n1"), undefined, { attributes: { test: w.fleet("n") } });
    const commit = await push({
      ...w.fleetFile("a", { version: { target: "0.162.0" } }),
      ...w.fleetFile("n", { blueprint: "a", rolloutPolicy: "a" }),
    });
    expect(await stop("pause", commit)).toEqual([0]);
    await w.sync();
    for (const name of ["a/1", "n/1"]) await w.reaches(name, "paused");
    expect((await wait(commit, "0")).fleets).toMatchObject(
      [0, 0].map((updated) => ({ state: "paused", hosts: { updated } })),
    );
    for (const name of ["a/1", "n/1"]) await run("resume", w.fleet(name));
    expect(await resultOf(commit)).toBe("0 rolled_out");
  });

  it("limits a team to its own fleets, and reports that other fleets were not stopped", async () => {
    await w.begin({ a: { policy: GATED }, b: { policy: GATED } });
    const commit = await w.apply(LOUD);
    for (const name of ["a/1", "b/1"]) await w.reaches(name, "waiting_approval");
    const as = async (fleet: string, method: "GET" | "POST", path: string) => {
      const { headers } = await createToken(w.api(), "api", {
        fleetRoles: [{ role: "operator", fleets: [w.fleet(fleet)] }],
      });
      const answer = await w
        .api()
        .app.inject({ method, url: `/api/v1${path}`, headers, ...(method === "POST" && { payload: {} }) });
      expect(answer.body).not.toContain(w.fleet("b"));
      return answer.json<unknown>();
    };
    expect(await as("z", "POST", `/commits/${commit}/pause`)).toMatchObject({ code: "forbidden" });
    expect(await as("z", "GET", `/commits/${commit}`)).toMatchObject({
      state: "rolling_out",
      subject: null,
      fleets: [],
    });
    expect(await as("a", "POST", `/commits/${"f".repeat(40)}/pause`)).toMatchObject({ code: "forbidden" });
    expect(await as("a", "POST", `/commits/${commit}/abort`)).toMatchObject({ code: "reason_required" });
    expect(await as("a", "GET", `/fleets/${w.fleet("a")}/rollback`)).toMatchObject({ allowed: true });
    expect(await as("a", "POST", `/commits/${commit}/pause`)).toMatchObject({
      complete: false,
      hiddenFleets: 1,
      fleets: [{ action: "pause" }],
    });
    expect((await wait(commit, "0")).fleets.map(({ state }) => state)).toEqual(["paused", "rolling_out"]);
    expect(await stop("abort", commit)).toEqual([0, "abort", "abort"]);
    expect(await resultOf(commit)).toBe("11 stopped");
  });
});

describe("a commit to a fleet without hosts", { timeout: 300_000 }, () => {
  const DETAILED = only("a", { verbosity: "detailed" });
  async function scaleToZero(): Promise<void> {
    for (const n of [1, 2]) {
      const { uid } = w.world.hosts.find(`${w.fleet("a")}${n}`);
      await transaction(w.world.pool, (tx) => deleteAgent(tx, uid, true));
    }
  }
  async function beginEmpty(hosts?: "new"): Promise<void> {
    await w.begin({ a: {} }, hosts);
    expect(await resultOf(await w.apply(only("a", { verbosity: "basic" })))).toBe("0 rolled_out");
    await scaleToZero();
  }
  const join = () => w.world.hosts.add(`${w.fleet("a")}3`, undefined, { attributes: { test: w.fleet("a") } });
  const fleet = async () => JSON.parse(await run("describe", "fleet", w.fleet("a"), "--json")) as Schemas["Fleet"];

  it.each(["before", "after"])("stays stopped when a host returns, if it is aborted %s it is applied", async (when) => {
    await beginEmpty();
    const commit = await push(DETAILED);
    if (when === "before") expect(await stop("abort", commit)).toEqual([0]);
    await w.sync();
    if (when === "after") expect(await stop("abort", commit)).toEqual([0, "hold"]);
    expect((await w.reaches("a/2", "paused")).holds).toHaveProperty("earlier_stop");
    await join();
    await expect.poll(() => w.hostsWith("basic")).toEqual(["a3"]);
    // The commit is pending until the planner has seen the host with its first configuration.
    await expect.poll(() => resultOf(commit, "0")).toBe("18 paused");
    expect(await w.hostsWith("detailed")).toEqual([]);
    await run("resume", w.fleet("a/2"), ...REASON);
    await expect.poll(() => w.hostsWith("detailed")).toEqual(["a3"]);
  });

  it("keeps its stop from a plan that began before the commit was applied", async () => {
    await beginEmpty();
    const { pool } = w.world;
    const [outdated, commit] = [await readSnapshot(pool), await push(DETAILED)];
    assert(outdated);
    expect(await stop("abort", commit)).toEqual([0]);
    await transaction(pool, async (tx) => {
      // Blocks the worker's plans, so that the outdated one is the first to see the stop.
      await tx.query("lock table plan_state");
      await w.sync();
      expect((await planAll({ pool, now: () => new Date() }, outdated, () => undefined)).created).toEqual([]);
    });
    expect((await w.reaches("a/2", "paused")).holds).toHaveProperty("earlier_stop");
    expect(await readRollout(pool, w.fleet("a"), 2)).toMatchObject({ commit });
  });

  it("is stopped if it changes only the inventory entry of a host that could join", async () => {
    await beginEmpty();
    const inventory = (test: string) => ({
      "inventory.yaml": object("Inventory", "hosts", JSON.stringify({ entries: [{ host: "new", labels: { test } }] })),
    });
    expect(await stop("abort", await w.apply(inventory("another-fleet")))).toEqual([0]);
    expect(await stop("abort", await w.apply(inventory(w.fleet("a"))))).toEqual([0, "hold"]);
    expect((await w.reaches("a/2", "paused")).holds).toHaveProperty("earlier_stop");
    await w.apply({ "inventory.yaml": object("Inventory", "hosts", "{}") });
  });

  it("can be stopped while the first host is still getting the last known good state", async () => {
    await beginEmpty("new");
    await run("pause", w.fleet("a/0"), ...REASON);
    expect((await fleet()).pausedCatchUp?.reason).toContain("drops spans");
    expect(await run("describe", "fleet", w.fleet("a"))).toContain(w.fleet("a/0"));
    const commit = await w.apply(DETAILED);
    await expect.poll(async () => (await readFleet(w.world.pool, w.fleet("a"))).seenCommit).toBe(commit);
    await join();
    await w.until(commit, ({ fleets }) => fleets.length > 0);
    expect(await stop("abort", commit)).toEqual([0, "hold"]);
    await run("resume", w.fleet("a/0"), ...REASON);
    await w.reaches("a/2", "paused");
    await expect.poll(() => w.hostsWith("basic")).toEqual(["a3"]);
    expect(await fleet()).not.toHaveProperty("pausedCatchUp");
  });

  it("has nothing to stop once Git has reverted it", async () => {
    await beginEmpty();
    const commit = await w.apply(DETAILED);
    await w.apply(only("a", { verbosity: "basic" }));
    expect(await stop("abort", commit)).toEqual([0]);
  });

  it("is rolled back if it ran before the hosts left", async () => {
    await w.begin({ a: {} });
    const commit = await w.apply(DETAILED);
    await w.reaches("a/1", "succeeded");
    await scaleToZero();
    expect(await stop("rollback", commit)).toEqual([0, "rollback"]);
    await w.reaches("a/1", "rolled_back");
  });

  it("reaches the next host in a rollout if it changes only the inventory", async () => {
    await w.begin({ a: {} });
    const spec = { extends: "base", parameters: { level: { type: "string", default: "basic" } } };
    const config = { exporters: { debug: { verbosity: "{{ parameters.level }}" } } };
    await w.apply({ "a.yaml": object("Blueprint", "a", JSON.stringify({ ...spec, config })) });
    await w.reaches("a/1", "succeeded");
    await scaleToZero();
    const entries = [{ host: `${w.fleet("a")}3`, parameters: { level: "detailed" } }];
    const commit = await w.apply({ "hosts.yaml": object("Inventory", "hosts", JSON.stringify({ entries })) });
    await expect.poll(async () => (await readFleet(w.world.pool, w.fleet("a"))).seenCommit).toBe(commit);
    await join();
    await w.reaches("a/2", "succeeded");
    expect(await w.hostsWith("detailed")).toEqual(["a3"]);
  });
});
