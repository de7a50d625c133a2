/** Following and stopping a commit, with real Git, PostgreSQL and Temporal. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { runMyrctl } from "../../../src/cli/program.ts";
import type { Schemas } from "../../../src/client/client.ts";
import type { CommitControlAnswer, CommitStatus } from "../../../src/domain/api-schemas/commit.ts";
import { withCheckReason } from "../../../src/domain/restore/notice.ts";
import { deleteAgent } from "../../../src/store/agent/forget-agents.ts";
import { readSiblingRollouts } from "../../../src/store/commit/siblings.ts";
import { transaction } from "../../../src/store/database.ts";
import { countByCommit } from "../../../src/store/fleet/applied-configs.ts";
import { readFleet } from "../../../src/store/rollout/rollouts.ts";
import { eventually } from "../../support/eventually.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { createToken } from "../../support/fleet-tokens.ts";
import { mentioning } from "../../support/mentioning.ts";
import { createCommitWorld, GATED, only, shared, type CommitWorld } from "../../support/worlds/commit-world.ts";
import { object } from "../../support/worlds/git-repository.ts";

let w: CommitWorld;
beforeAll(async () => {
  w = await createCommitWorld();
  for (const version of ["0.160.0", "0.161.0", "0.162.0", "0.163.0"]) await putArtifact(w.world.pool, version);
});
afterAll(() => w.close());

const LOUD = shared({ verbosity: "detailed" });
const REASON = ["--reason", "drops spans"];
const push = (files: Record<string, string> = {}) => w.repository.push("change", files);
const git = (...args: string[]) => w.repository.git(...args);

async function wait(commit: string, timeout = "2m", ...more: string[]) {
  const { code, out, err } = await w.myrctl("wait", "--commit", commit, "--timeout", timeout, "--json", ...more);
  expect(out, err).not.toBe("");
  const status = JSON.parse(out) as CommitStatus;
  return { ...status, result: `${code} ${status.state}` };
}
const resultOf = async (...args: Parameters<typeof wait>) => (await wait(...args)).result;

async function stop(control: string, commit: string, ...more: string[]) {
  const { code, out, err } = await w.myrctl(control, "--commit", commit, ...REASON, "--json", ...more);
  expect(out, err).not.toBe("");
  return [code, ...(JSON.parse(out) as CommitControlAnswer).fleets.map(({ action }) => action)];
}
async function run(...argv: string[]): Promise<string> {
  const { code, out, err } = await w.myrctl(...argv);
  expect(code, err).toBe(0);
  return out;
}
async function approve(rollout: string): Promise<void> {
  await w.reaches(rollout, "waiting_approval");
  await run("approve", w.fleet(rollout));
}
async function forcePush(): Promise<string> {
  await git("push", "-qf", "origin", "HEAD:main");
  await w.sync();
  return git("rev-parse", "HEAD");
}
const refOf = (letter: string) => ({ fleet: w.fleet(letter), n: 1 });
const commitsOf = async (letter: string) =>
  (await countByCommit(w.world.pool, w.fleet(letter))).map(({ commit, hosts }) => [commit, hosts]);

describe("myrctl wait", { timeout: 300_000 }, () => {
  it("follows skipped and irrelevant commits, and names the commit that changed each fleet", async () => {
    const first = await w.begin({ a: { policy: GATED }, b: {} });
    const irrelevant = await push({ "README.md": "1" });
    const skipped = await push(only("a", { verbosity: "detailed" }));
    const samePush = await push({ "README.md": "2" });
    expect(await resultOf(skipped, "0")).toBe("18 unknown");
    const head = await w.apply({ "README.md": "3" });
    await w.reaches("a/1", "waiting_approval");
    expect(await resultOf(irrelevant)).toBe("0 no_change");
    expect(await wait(samePush)).toMatchObject({ result: "0 no_change", message: mentioning(skipped.slice(0, 7)) });
    expect(await resultOf(samePush, "0", "--since", irrelevant)).toBe("18 rolling_out");
    expect(await wait(skipped.slice(0, 8), "0")).toMatchObject({
      result: "18 rolling_out",
      commit: skipped,
      author: "Kim Tester",
      subject: "change",
      appliedAs: head,
      fleets: [{ rollout: w.fleet("a/1"), rolloutRef: refOf("a"), hosts: { total: 2, updated: 1, pending: 1 } }],
    });
    expect(await resultOf(await w.apply({ "README.md": "4" }))).toBe("0 no_change");
    await approve("a/1");
    expect(await resultOf(skipped)).toBe("0 rolled_out");
    expect(await w.hostsWith("detailed")).toEqual(["a1", "a2"]);
    expect([await commitsOf("a"), await commitsOf("b")]).toEqual([[[skipped, 2]], [[first, 2]]]);
  });

  it("reports that offers wait for the restore check, as does rollouts show", async () => {
    await w.begin({ a: {} });
    const setWait = (until: string | null) => w.world.pool.query("update restore_check set waits_until = $1", [until]);
    onTestFinished(async () => void (await setWait(null)));
    await setWait("infinity");
    const commit = await w.apply(LOUD);
    await w.reaches("a/1", "running");
    const why = withCheckReason("");
    expect(await wait(commit, "0")).toMatchObject({ result: "18 rolling_out", fleets: [{ message: mentioning(why) }] });
    const show = (...more: string[]) => run("rollouts", "show", w.fleet("a/1"), ...more);
    const waiting = { waitCode: "restore_check", waitsFor: "server", reason: mentioning(why) };
    expect(JSON.parse(await show("--json"))).toMatchObject(waiting);
    expect((await show()).replaceAll(/\s+/g, " ")).toContain(why);
    await setWait(null);
    expect(await resultOf(commit)).toBe("0 rolled_out");
    expect(JSON.parse(await show("--json"))).not.toHaveProperty("waitCode");
  });

  it("reports invalid commits, also after their fix, and a change that one poll saw reverted", async () => {
    await w.begin({ a: {} });
    const valid = await push(LOUD);
    const invalid = await w.apply({ "a.yaml": "kind: [" });
    expect(await wait(invalid)).toMatchObject({ result: "14 invalid", appliedAs: null });
    expect(await resultOf(valid, "0")).toBe("18 pending");
    const skipped = await push({ "a.yaml": "kind: Nothing" });
    const fix = await w.apply(only("a", {}));
    for (const one of [invalid, skipped])
      expect(await wait(one)).toMatchObject({ result: "14 invalid", appliedAs: fix });
    expect([await resultOf(valid), await resultOf(fix)]).toEqual(["0 rolled_out", "0 no_change"]);

    const undone = await push(only("a", { sampling_initial: 7 }));
    const revert = await w.apply(only("a", {}));
    expect([await resultOf(undone), await resultOf(revert)]).toEqual(["15 reverted", "0 rolled_out"]);
    // The rollback is refused because the fleet's newest rollout does not come from this commit.
    expect(await stop("rollback", revert)).toEqual([1, "refused"]);
  });

  it("follows a superseded rollout, unless the successor replaces or reverts the change", async () => {
    await w.begin({ a: { policy: GATED } });
    const kept = await w.apply(LOUD);
    await w.reaches("a/1", "waiting_approval");
    const replaced = await w.apply(only("a", { sampling_initial: 7 }));
    await w.reaches("a/2", "waiting_approval");
    const reverted = await w.apply(only("a", { sampling_initial: 8 }));
    await w.reaches("a/3", "waiting_approval");
    expect(await resultOf(replaced)).toBe("13 superseded");
    expect(await wait(kept, "0")).toMatchObject({ result: "18 rolling_out", fleets: [{ rollout: w.fleet("a/3") }] });
    await git("revert", "--no-edit", reverted);
    await w.apply({});
    expect(await resultOf(reverted)).toBe("15 reverted");
    await w.reaches("a/4", "waiting_approval");
    expect(await stop("abort", reverted)).toEqual([0, "none"]);
    await approve("a/4");
    expect(await resultOf(kept)).toBe("0 rolled_out");
    expect(await w.hostsWith("detailed")).toEqual(["a1", "a2"]);
  });

  it("tracks a commit by its content through merges, an amend and force pushes", async () => {
    const first = await w.begin({ a: { policy: GATED } });
    const merge = async (files: Record<string, string>, ...options: string[]): Promise<string> => {
      await git("checkout", "-qB", "side", first);
      await w.repository.write(files);
      await git("commit", "-qam", "side");
      await git("checkout", "-q", "main");
      await git("merge", "-q", "--no-ff", "--no-edit", ...options, "side");
      return git("rev-parse", "side");
    };
    const dropped = await merge(only("a", { sampling_initial: 7 }), "-s", "ours");
    const merged = await merge(LOUD);
    await forcePush();
    await w.reaches("a/1", "waiting_approval");
    expect([await resultOf(dropped), await resultOf(merged, "0")]).toEqual(["15 reverted", "18 rolling_out"]);
    await git("commit", "-q", "--amend", "-m", "reworded");
    const amended = await forcePush();
    expect(await wait(amended, "0")).toMatchObject({ result: "18 rolling_out", fleets: [{ rollout: w.fleet("a/1") }] });
    await approve("a/1");
    expect([await resultOf(merged), await resultOf(amended)]).toEqual(["0 rolled_out", "0 rolled_out"]);

    const neverApplied = await push(only("a", { sampling_initial: 9 }));
    await w.apply({ "a.yaml": "kind: [" });
    await git("reset", "-q", "--hard", first);
    await forcePush();
    for (const one of [merged, amended, neverApplied]) expect(await resultOf(one)).toBe("15 reverted");
    await w.reaches("a/2", "waiting_approval");
    expect(await resultOf(first, "0")).toBe("18 rolling_out");
  });

  it("does not call a commit rolled out while a host is offline or has failed", async () => {
    const policy = { offline: { after: "1s", action: "skip" }, failureThreshold: { wave: "100%" } };
    await w.begin({ a: { policy }, b: { policy } });
    await w.world.hosts.set(w.fleet("a2"), { connected: false });
    w.world.hosts.script(w.fleet("b2"), "fails_once");
    const offline = await w.apply(only("a", { verbosity: "detailed" }));
    const failed = await w.apply(only("b", { verbosity: "detailed" }));
    expect(await wait(offline)).toMatchObject({
      result: "16 incomplete",
      fleets: [{ hosts: { updated: 1, offline: 1 } }],
    });
    expect(await resultOf(offline, "0", "--allow-offline")).toBe("0 incomplete");
    expect(await stop("abort", offline)).toEqual([1, "refused"]);
    expect(await wait(failed, "2m", "--allow-offline")).toMatchObject({
      result: "16 incomplete",
      fleets: [{ hosts: { failed: 1 } }],
    });
    await w.world.hosts.set(w.fleet("a2"), { connected: true });
    await w.until(offline, ({ state }) => state === "rolled_out");
    expect(await w.hostsWith("detailed")).toEqual(["a1", "a2", "b1"]);
  });

  it("fails a commit that renders for no host, and one that does not repair that", async () => {
    await w.begin({ a: {} });
    for (const name of ["one", "two"]) {
      const commit = await w.apply(only("a", { verbosity: `{{ agent.attributes.${name} }}` }));
      expect(await wait(commit)).toMatchObject({ result: "16 incomplete", fleets: [{ hosts: { failed: 2 } }] });
    }
  });

  it("waits through a restart, a freeze and a rename, and reads the snapshots of an older release", async () => {
    await w.begin({ a: {} });
    await run("freeze", ...REASON);
    const commit = await push(LOUD);
    let progress = "";
    const io = { out: () => undefined, err: (line: string) => void (progress += line) };
    const waiting = runMyrctl([...w.flags, "wait", "--commit", commit, "--timeout", "4m"], {}, io, "1.2.3");
    const prints = (text: string) => eventually(text, async () => progress.includes(text));
    await prints("has not fetched");
    await w.restart(() => prints("Still waiting"));
    const head = await w.apply({ "README.md": "1" });
    await prints("frozen");
    await w.apply(w.fleetFile("a", {}, w.fleet("renamed")));
    await w.reaches("renamed/1", "waiting_window");
    expect(await resultOf(commit, "0")).toBe("18 rolling_out");
    await run("unfreeze");
    expect(await waiting).toBe(0);
    expect(await w.hostsWith("detailed")).toEqual(["a1", "a2"]);

    await w.world.pool.query(
      "truncate git_commits, git_history; update snapshots set previous_commit = null, change = null",
    );
    expect([await resultOf(commit, "0"), await resultOf(head, "0")]).toEqual(["18 unknown", "18 pending"]);
    await w.sync();
    expect([await resultOf(commit), await resultOf(head)]).toEqual(["0 rolled_out", "0 no_change"]);
  });

  it("waits for the bake of a version that every host runs already", async () => {
    await w.begin({ a: { policy: { waves: [{ name: "all", upTo: "100%", bake: "1h" }] } } });
    const commit = await w.apply(w.fleetFile("a", { version: { target: "0.162.0" } }));
    await w.reaches("a/1", "baking");
    expect(await wait(commit, "0")).toMatchObject({ result: "18 rolling_out", fleets: [{ hosts: { updated: 2 } }] });
    await w.apply(w.fleetFile("a", { version: { target: "0.163.0" } }));
    expect(await resultOf(commit)).toBe("13 superseded");
  });

  it.each([
    "wait --commit HEAD",
    "wait --commit abcdef0 --timeout soon",
    "wait --commit abcdef0 --since HEAD",
    "pause",
    "abort a/1 --commit abcdef0",
    "rollback --commit abcdef0 --to 1",
  ])("myrctl %s is a usage error", async (line) => expect((await w.myrctl(...line.split(" "))).code).toBe(2));
});

describe("controls by commit", { timeout: 300_000 }, () => {
  it("rolls back finished and running fleets, and stops those that wait for a promotion or in a queue", async () => {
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
    await run("resume", w.fleet("a/3"));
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

describe("commits of two teams in one poll", { timeout: 300_000 }, () => {
  const DETAILED = { verbosity: "detailed" };
  const fleetsOf = async (commit: string) => (await wait(commit, "0")).fleets.map(({ fleet }) => fleet.at(-1));
  async function commitOn(branch: string, from: string, files: Record<string, string>): Promise<string> {
    await git("checkout", "-qB", branch, from);
    await w.repository.write(files);
    await git("commit", "-qam", branch);
    return git("rev-parse", "HEAD");
  }
  async function merge(branch: string, subject: string): Promise<string> {
    await git("merge", "-q", "--no-ff", "-m", subject, branch);
    return git("rev-parse", "HEAD");
  }

  it("does not count the fleet that a later commit moves one of the hosts to", async () => {
    await w.begin({ a: { policy: GATED }, b: {} });
    expect(await resultOf(await w.apply(only("a", { output_paths: ["one"] })), "0")).toMatch(/^18 /);
    await approve("a/1");
    await w.reaches("a/1", "succeeded");
    const commit = await w.apply(only("a", { output_paths: ["two"] }));
    await w.reaches("a/2", "waiting_approval");
    const entries = [{ host: `${w.fleet("a")}2`, labels: { test: w.fleet("b") } }];
    await w.apply({ "inventory.yaml": object("Inventory", "moves", JSON.stringify({ entries })) });
    await w.reaches("b/1", "succeeded");
    expect(await fleetsOf(commit)).toEqual(["a"]);
  });

  it("rolls back and waits for only the fleets that the commit itself changed", async () => {
    await w.begin({ a: { policy: GATED }, b: {} });
    const first = await push(only("a", DETAILED));
    const second = await w.apply(only("b", DETAILED));
    await w.reaches("a/1", "waiting_approval");
    await w.reaches("b/1", "succeeded");
    expect([await fleetsOf(first), await fleetsOf(second)]).toEqual([["a"], ["b"]]);
    expect(await stop("pause", second)).toEqual([0, "none"]);
    expect(await stop("rollback", second, "--dry-run")).toEqual([0, "rollback"]);
    await w.reaches("a/1", "waiting_approval");

    expect(await stop("abort", first)).toEqual([0, "abort"]);
    expect([await resultOf(first), await resultOf(second)]).toEqual(["11 stopped", "0 rolled_out"]);
    expect(await stop("rollback", second)).toEqual([0, "rollback"]);
    await w.reaches("b/1", "rolled_back");
    await w.reaches("a/1", "aborted");
    expect(await w.hostsWith("detailed")).toEqual([expect.stringMatching(/^a/)]);
  });

  it("stays rolled out after a later commit replaces it, also if it was not the head of its poll", async () => {
    await w.begin({ a: {} });
    const first = await push(only("a", DETAILED));
    await w.apply({ "README.md": "head" });
    await w.reaches("a/1", "succeeded");
    await w.apply(only("a", { verbosity: "basic" }));
    await w.reaches("a/2", "succeeded");
    expect(await resultOf(first)).toBe("0 rolled_out");
  });

  it("stops nothing for a head that changes no host, and names the commits that came with it", async () => {
    await w.begin({ a: { policy: GATED } });
    const cause = await push(only("a", DETAILED));
    const head = await w.apply({ "README.md": "head" });
    await w.reaches("a/1", "waiting_approval");
    const { code, out } = await w.myrctl("rollback", "--commit", head, ...REASON, "--json");
    expect([code, JSON.parse(out)]).toMatchObject([1, { fleets: [], message: mentioning(cause.slice(0, 7)) }]);
    await w.reaches("a/1", "waiting_approval");
  });

  it("counts a shared blueprint for the fleets whose rendering it changes, and names them after a rollback", async () => {
    await w.begin({ a: {}, b: {}, c: {} });
    expect(await resultOf(await w.apply(only("c", { verbosity: "basic" })))).toBe("0 rolled_out");
    const common = await push(LOUD);
    const later = await w.apply({
      ...only("b", { sampling_initial: 7 }),
      ...only("c", { verbosity: "basic", sampling_initial: 7 }),
    });
    for (const one of [common, later]) expect(await resultOf(one)).toBe("0 rolled_out");
    expect([await fleetsOf(common), await fleetsOf(later)].map(String)).toEqual(["a,b", "b,c"]);
    expect(await run("rollback", w.fleet("a"), ...REASON)).toContain(`--commit ${common.slice(0, 12)}`);
  });

  it("pauses only the fleets changed by a head commit that was stopped before the poll", async () => {
    await w.begin({ a: {}, b: {} });
    await push(only("a", DETAILED));
    expect(await stop("abort", await push(only("b", DETAILED)))).toEqual([0]);
    await w.sync();
    await w.reaches("b/1", "paused");
    expect(await w.reaches("a/1", "succeeded")).toEqual({ holds: {} });
  });

  it("attributes to a merge commit the changes that it brings to the branch", async () => {
    const base = await w.begin({ a: {}, b: {} });
    await commitOn("team-a", base, only("a", DETAILED));
    const ofB = await commitOn("team-b", base, only("b", DETAILED));
    await git("checkout", "-q", "main");
    const merges = [await merge("team-a", "Merge pull request #1"), await merge("team-b", "Merge pull request #2")];
    const head = await forcePush();
    expect(await Promise.all([...merges, ofB].map(fleetsOf))).toEqual([["a"], ["b"], ["b"]]);

    // After `git pull`, the branch is the second parent.
    await w.apply(only("a", { sampling_initial: 7 }));
    await commitOn("local", head, only("b", { sampling_initial: 7 }));
    const pulled = await merge("main", "Merge branch 'main' of example.com:fleets");
    await git("checkout", "-qB", "main");
    await forcePush();
    expect(await fleetsOf(pulled)).toEqual(["b"]);
  });

  it("refuses to abort or roll back, and says why, if the commit's own change is unknown", async () => {
    const base = await w.begin({ a: { policy: GATED }, b: { policy: GATED } });
    await push(only("a", DETAILED));
    await commitOn("local", base, only("b", DETAILED));
    const pulled = await merge("main", "Merge branch 'main' of example.com:fleets");
    await git("checkout", "-qB", "main");
    await forcePush();
    for (const name of ["a/1", "b/1"]) await w.reaches(name, "waiting_approval");
    expect(await stop("rollback", pulled)).toEqual([1, "refused", "refused"]);

    const invalid = await push({ ...only("a", { sampling_initial: 7 }), "b.yaml": "kind: [" });
    const fix = await w.apply(only("b", { sampling_initial: 7 }));
    for (const name of ["a/2", "b/2"]) await w.reaches(name, "waiting_approval");
    expect((await wait(fix, "0")).message).toEqual(mentioning(invalid.slice(0, 7)));
    expect(await stop("abort", fix)).toEqual([1, "refused", "refused"]);
    expect(await stop("pause", fix)).toEqual([0, "pause", "pause"]);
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
  async function beginEmpty(): Promise<void> {
    await w.begin({ a: {} });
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
    expect([await w.hostsWith("detailed"), await resultOf(commit, "0")]).toEqual([[], "18 paused"]);
    await run("resume", w.fleet("a/2"), ...REASON);
    await expect.poll(() => w.hostsWith("detailed")).toEqual(["a3"]);
  });

  it("can be stopped while the first host is still getting the last known good state", async () => {
    await beginEmpty();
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
