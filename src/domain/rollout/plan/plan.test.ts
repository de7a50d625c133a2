import { describe, expect, test } from "vitest";
import { planHost as host, planInput as input } from "../../../../test/support/rows/planning.ts";
import { planFleet, type PlanHost } from "./plan.ts";

const NEW = "key(c2)";
const hosts = (targets: readonly { host: string }[]): string[] => targets.map((target) => target.host);

describe("what a change is", () => {
  test("a commit that affects an agent is planned [G8][G54]", () => {
    const plan = planFleet(input());
    expect(plan.changeKey).toBe(NEW);
    expect(plan.action).toMatchObject({ do: "create" });
  });
  test("a commit that affects no agent keeps the current change and plans nothing", () => {
    const same = { want: { version: "0.161.0", config: "bb" } };
    const plan = planFleet(input({ hosts: [host("a", same)] }));
    expect(plan).toMatchObject({ changeKey: "k1", action: { do: "nothing" }, settles: false });
  });
  test("a difference that no commit caused, such as labels, new hosts or drift, is left to catch-up", () => {
    const plan = planFleet(input({ commit: "c1", hosts: [host("a"), host("new", { before: null })] }));
    expect(plan.changeKey).toBe("k1");
    expect(plan.action.do).toBe("nothing");
    expect(hosts(plan.catchUp)).toEqual(["a", "new"]);
  });
  test("the first revision is a change; agents without configuration get theirs by catch-up, versions by a rollout", () => {
    const fresh = { before: null, is: { version: "0.161.0", config: null, hasConfig: false } };
    const plan = planFleet(
      input({
        hosts: [host("a", fresh)],
        state: { changeKey: null, plannedKey: null, seenCommit: null },
        newest: null,
        proven: null,
      }),
    );
    expect(plan.action).toMatchObject({ do: "create", targets: [{ host: "a", toVersion: "0.162.0", toConfig: null }] });
    expect(plan.catchUp).toMatchObject([{ host: "a", toVersion: null, toConfig: "bb" }]);
  });
});

describe("a host whose catch-up was refused", () => {
  const refused = { toVersion: "0.162.0", toConfig: null };
  const catchUps = (change: Partial<PlanHost>) =>
    hosts(planFleet(input({ commit: "c1", hosts: [host("a", change)] })).catchUp);
  test("is not retried while the same refusal would recur", () => {
    expect(catchUps({})).toEqual(["a"]);
    expect(catchUps({ refused })).toEqual([]);
    expect(catchUps({ refused: null })).toEqual(["a"]);
  });
  test("is not retried after a failure with the same goal either", () => {
    expect(catchUps({ failed: refused })).toEqual([]);
    expect(catchUps({ failed: { ...refused, toVersion: "0.161.5" } })).toEqual(["a"]);
  });
  test("is retried with a different goal", () => {
    expect(catchUps({ refused: { ...refused, toVersion: "0.161.5" } })).toEqual(["a"]);
    expect(catchUps({ refused: { ...refused, toConfig: "cc" } })).toEqual(["a"]);
  });
});

describe("a blocked change is planned only once", () => {
  test.each(["aborted", "failed", "rolled_back", "succeeded"])(
    "it is not planned again after its rollout ended as %s [V14]",
    (state) => {
      const at = input({
        state: { changeKey: NEW, plannedKey: NEW, seenCommit: "c2" },
        newest: { wantedKey: NEW, state },
      });
      expect(planFleet(at).action).toMatchObject({ do: "nothing" });
      expect(
        planFleet({ ...at, commit: "c3", hosts: [host("a", { before: { version: "0.162.0", config: "bb" } })] }).action
          .do,
      ).toBe("nothing");
    },
  );
  test("it is planned again if its rollout was cancelled while the fleet was missing from Git", () => {
    const state = { changeKey: "k1", plannedKey: "k1", seenCommit: "c2" };
    expect(planFleet(input({ state, newest: { wantedKey: "k1", state: "superseded" } })).action.do).toBe("create");
  });
  test("catch-up uses the last known good state, never the blocked one [V16]", () => {
    const at = input({
      hosts: [host("back", { is: { version: "0.160.0", config: "bb", hasConfig: true } }), host("there")],
      state: { changeKey: NEW, plannedKey: NEW, seenCommit: "c2" },
      newest: { wantedKey: NEW, state: "aborted" },
    });
    expect(planFleet(at).catchUp).toMatchObject([{ host: "back", toVersion: "0.161.0" }]);
  });
  test("a host that already has a new rollout's state is not reverted to the last known good one [V16]", () => {
    const there = host("there", { is: { version: "0.162.0", config: "bb", hasConfig: true } });
    const plan = planFleet(input({ allowDowngrade: true, hosts: [host("a"), there] }));
    expect(plan).toMatchObject({ action: { do: "create", targets: [{ host: "a" }] }, catchUp: [], joiners: [] });
  });
  test("a fleet without a last known good state leaves hosts unchanged", () => {
    const fresh = { is: { version: "0.161.0", config: null, hasConfig: false } };
    const at = input({
      hosts: [host("a", fresh)],
      state: { changeKey: NEW, plannedKey: NEW, seenCommit: "c2" },
      newest: { wantedKey: NEW, state: "aborted" },
      proven: null,
    });
    expect(planFleet(at)).toMatchObject({ catchUp: [], joiners: [], action: { do: "nothing" } });
  });
  test("a revert is a change, and settles without a rollout if no host needs it", () => {
    const reverted = host("a", {
      want: { version: "0.161.0", config: "bb" },
      before: { version: "0.162.0", config: "bb" },
    });
    const at = input({
      commit: "c3",
      hosts: [reverted],
      state: { changeKey: NEW, plannedKey: NEW, seenCommit: "c2" },
      newest: { wantedKey: NEW, state: "aborted" },
    });
    expect(planFleet(at)).toMatchObject({ changeKey: "key(c3)", action: { do: "nothing" }, settles: true });
  });
  test("the same version again in a later commit, after a revert, is planned", () => {
    const at = input({
      commit: "c4",
      state: { changeKey: "key(c3)", plannedKey: "key(c3)", seenCommit: "c3" },
      newest: { wantedKey: NEW, state: "aborted" },
    });
    expect(planFleet(at)).toMatchObject({ changeKey: "key(c4)", action: { do: "create" } });
  });
});

describe("while a rollout is active", () => {
  const active = { n: 3, wantedKey: "k1", ending: null, onNewChange: "supersede" as const };
  test("a newer change supersedes it, and waits until it has ended [V2]", () => {
    expect(planFleet(input({ active })).action).toEqual({ do: "supersede", n: 3, isRevert: false });
    const ending = planFleet(input({ active: { ...active, ending: "supersede" } }));
    expect(ending).toMatchObject({
      action: { do: "nothing", because: "rollout 3 must end first" },
      settles: false,
      joiners: [],
      catchUp: [],
    });
  });
  test("a newer change lets it finish if onNewChange is queue", () => {
    expect(planFleet(input({ active: { ...active, onNewChange: "queue" } })).action).toMatchObject({ do: "nothing" });
  });
  test("new hosts join its last wave", () => {
    const plan = planFleet(
      input({
        commit: "c1",
        hosts: [host("target", { isTarget: true, openIn: "rollout" }), host("late", { before: null })],
        active,
        newest: { wantedKey: "k1", state: "running" },
      }),
    );
    expect(hosts(plan.joiners)).toEqual(["late"]);
    expect(plan.catchUp).toEqual([]);
  });
});

describe("target selection", () => {
  test("skips hosts that are in sync, and uses the fixed order", () => {
    const there = host("c", { is: { version: "0.162.0", config: "bb", hasConfig: true } });
    const plan = planFleet(input({ hosts: [host("b"), there, host("a")], order: (uid) => (uid === "a" ? "2" : "1") }));
    expect(plan.action.do === "create" ? hosts(plan.action.targets) : []).toEqual(["b", "a"]);
  });
  test("a target records its starting state, and whether a signed rollback archive exists", () => {
    const plan = planFleet(input({ hosts: [host("a", { wayBack: "no_way_back", unhealthy: ["x"], matches: [0] })] }));
    expect(plan.action.do === "create" ? plan.action.targets[0] : undefined).toEqual({
      host: "a",
      hostName: "a",
      fromVersion: "0.161.0",
      toVersion: "0.162.0",
      fromConfig: "bb",
      toConfig: null,
      wayBack: "no_way_back",
      unhealthyBefore: ["x"],
      matches: [0],
    });
  });
  test.each([
    ["a host that would be downgraded is skipped", {}, false, []],
    ["a downgrade to the host's previous version is allowed", { stepDown: "0.162.0" }, false, ["a"]],
    ["allowDowngrade allows any downgrade", {}, true, ["a"]],
  ])("%s", (_name, change, allowDowngrade, targets) => {
    const newer = host("a", { is: { version: "0.163.0", config: "bb", hasConfig: true }, ...change });
    const plan = planFleet(input({ hosts: [newer], allowDowngrade }));
    expect(plan.action.do === "create" ? hosts(plan.action.targets) : []).toEqual(targets);
    expect(plan.leftOut.map(({ code }) => code)).toEqual(targets.length === 0 ? ["downgrade_not_allowed"] : []);
  });
  test("an agent whose configuration does not render keeps its old one and still gets the version, and other agents are unaffected", () => {
    const broken = host("a", { want: { version: "0.162.0", config: null }, renderError: "no such parameter" });
    const plan = planFleet(input({ hosts: [broken, host("b")] }));
    expect(plan.action.do === "create" ? plan.action.targets.map(({ toConfig }) => toConfig) : []).toEqual([
      null,
      null,
    ]);
    expect(plan.leftOut).toMatchObject([{ host: "a", code: "render_failed" }]);
  });
  test("a host whose build lacks components waits for another configuration or a version that may bring them", () => {
    const wants = (version: string) => host("a", { want: { version, config: "cc" }, isIncompatible: true });
    const caughtUp = (version: string) =>
      hosts(
        planFleet(input({ commit: "c1", hosts: [wants(version)], proven: () => ({ version, config: "cc" }) })).catchUp,
      );
    expect(caughtUp("0.161.0")).toEqual([]);
    expect(caughtUp("0.162.0")).toEqual(["a"]);
    const first = { is: { version: "0.161.0", config: null, hasConfig: false }, isIncompatible: true };
    expect(hosts(planFleet(input({ proven: null, newest: null, hosts: [host("a", first)] })).catchUp)).toEqual([]);
  });
  test("a host whose last attempt to reach the desired state failed waits for retry or a change", () => {
    const plan = planFleet(input({ commit: "c1", hosts: [host("a", { hasFailed: true })] }));
    expect(plan.catchUp).toEqual([]);
  });
});

describe("a catch-up that has not begun", () => {
  const waits = (waiting: PlanHost["waiting"], change: Partial<PlanHost> = {}) =>
    host("a", { openIn: "catch_up", waiting: waiting ?? null, ...change });
  const proven = { toVersion: "0.161.0", toConfig: null };
  const old = { version: "0.160.0", config: "bb", hasConfig: true };

  test("is dropped if its goal is outdated and a rollout takes over its host [V38]", () => {
    const plan = planFleet(input({ hosts: [waits(proven, { is: old }), host("b")] }));
    expect(plan.action).toMatchObject({ do: "create", targets: [{ host: "a", toVersion: "0.162.0" }, { host: "b" }] });
    expect(plan.obsolete).toEqual(["a"]);
  });
  test("is dropped if a user has brought its host to the desired state", () => {
    const there = { is: { version: "0.162.0", config: "bb", hasConfig: true } };
    for (const allowDowngrade of [false, true])
      expect(planFleet(input({ allowDowngrade, hosts: [waits(proven, there), host("b")] })).obsolete).toEqual(["a"]);
  });
  test("continues beside the rollout only if it has the desired configuration", () => {
    const of = (toConfig: string) =>
      planFleet(
        input({
          hosts: [waits({ toVersion: null, toConfig }, { is: { ...old, config: null, hasConfig: false } }), host("b")],
        }),
      ).obsolete;
    expect(of("bb")).toEqual([]);
    expect(of("aa")).toEqual(["a"]);
  });
  test("continues while its goal is the desired state, or the last known good one in a blocked fleet", () => {
    const want = { toVersion: "0.162.0", toConfig: "bb" };
    const later = { commit: "c1", state: { changeKey: "k1", plannedKey: "k1", seenCommit: "c1" } };
    expect(planFleet(input({ ...later, hosts: [waits(want)] })).obsolete).toEqual([]);
    const isHeld = {
      state: { changeKey: NEW, plannedKey: NEW, seenCommit: "c2" },
      newest: { wantedKey: NEW, state: "aborted" },
    };
    expect(planFleet(input({ ...isHeld, hosts: [waits(proven, { is: old })] })).obsolete).toEqual([]);
    expect(planFleet(input({ ...isHeld, hosts: [waits(want, { is: old })] })).obsolete).toEqual(["a"]);
    expect(planFleet(input({ ...isHeld, proven: null, hosts: [waits(want, { is: old })] })).obsolete).toEqual(["a"]);
  });
  test("continues with a first configuration while a rollout installs the version", () => {
    const fresh = { before: null, is: { version: "0.161.0", config: null, hasConfig: false } };
    const first = { state: { changeKey: null, plannedKey: null, seenCommit: null }, newest: null, proven: null };
    const of = (toConfig: string) =>
      planFleet(input({ ...first, hosts: [waits({ toVersion: null, toConfig }, fresh)] })).obsolete;
    expect(of("bb")).toEqual([]);
    expect(of("aa")).toEqual(["a"]);
  });
  test("is dropped if it has become a downgrade, unless the fleet allows downgrades", () => {
    const moved = waits({ toVersion: "0.162.0", toConfig: null }, { is: { ...old, version: "0.163.0" } });
    const at = { commit: "c1", state: { changeKey: "k1", plannedKey: "k1", seenCommit: "c1" } };
    expect(planFleet(input({ ...at, hosts: [moved] })).obsolete).toEqual(["a"]);
    expect(planFleet(input({ ...at, allowDowngrade: true, hosts: [moved] })).obsolete).toEqual([]);
  });
});
