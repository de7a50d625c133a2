/** Following a commit with `myrctl wait`, with real Git, PostgreSQL and Temporal. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { runMyrctl } from "../../../src/cli/program.ts";
import { withServerWait } from "../../../src/domain/explain/server-wait.ts";
import { eventually } from "../../support/eventually.ts";
import { mentioning } from "../../support/mentioning.ts";
import { commitSteps, createWorldWithReleases, LOUD, REASON } from "../../support/worlds/commit-steps.ts";
import { GATED, only, type CommitWorld } from "../../support/worlds/commit-world.ts";

let w: CommitWorld;
beforeAll(async () => void (w = await createWorldWithReleases()));
afterAll(() => w.close());
const { push, git, wait, resultOf, stop, run, approve, forcePush, refOf, commitsOf } = commitSteps(() => w);

describe("myrctl wait", { timeout: 300_000 }, () => {
  it("follows skipped and irrelevant commits, and names the commit that changed each fleet", async () => {
    const first = await w.begin({ a: { policy: GATED }, b: {} }, "new");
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
    const why = withServerWait("", "restore_check");
    expect(await wait(commit, "0")).toMatchObject({ result: "18 rolling_out", fleets: [{ message: mentioning(why) }] });
    const show = (...more: string[]) => run("rollouts", "show", w.fleet("a/1"), ...more);
    const waiting = { waitCode: "restore_check", waitsFor: "server", reason: mentioning(why) };
    expect(JSON.parse(await show("--json"))).toMatchObject(waiting);
    expect((await show()).replaceAll(/\s+/g, " ")).toContain(why);
    await setWait(null);
    // The check wakes the hosts when it ends. Otherwise an offer that is already open stays unsent.
    const wake = "select pg_notify($1, recipient::text) from offers where closed_at is null";
    await w.world.pool.query(wake, [CHANNELS.offers]);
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
