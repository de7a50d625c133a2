/** How the planner treats version choices. Dropping one must cause no forbidden downgrade. */
import { describe, expect, test } from "vitest";
import { planHost, planInput } from "../../../../test/support/rows/planning.ts";
import { planFleet, type PlanHost } from "./plan.ts";
import type { PlanInput } from "./plan-input.ts";

const at = (version: string) => ({ version, config: "bb", hasConfig: true });
const wants = (version: string) => ({ version, config: "bb" });
const host = (uid: string, change: Partial<PlanHost> = {}): PlanHost =>
  planHost(uid, { want: wants("0.163.0"), ...change });
const input = (change: Partial<PlanInput> = {}): PlanInput =>
  planInput({
    commit: "c1",
    hosts: [host("a"), host("b")],
    keyOf: (text) => `key(${text.split("\n").slice(1, 3).join()})`,
    ...change,
  });

describe("a version choice is a change, like a commit", () => {
  test("setting, replacing and clearing a choice are separate changes", () => {
    const made = planFleet(input({ choice: "7" }));
    expect(made).toMatchObject({ changeKey: "key(c1,choice 7)", action: { do: "create" } });
    const state = { changeKey: made.changeKey, plannedKey: made.changeKey, seenCommit: "c1", seenChoice: "7" };
    const there = host("a", { before: wants("0.163.0"), is: at("0.163.0"), stepDown: "0.161.0" });
    const other = { ...there, want: wants("0.164.0") };
    const newest = { wantedKey: made.changeKey, state: "succeeded" };
    expect(planFleet(input({ choice: "8", state, newest, hosts: [other] }))).toMatchObject({
      changeKey: "key(c1,choice 8)",
      action: { do: "create" },
    });
    const back = { ...there, want: wants("0.161.0") };
    expect(planFleet(input({ state, newest, hosts: [back] }))).toMatchObject({
      changeKey: "key(c1,after choice 7)",
      action: { do: "create", targets: [{ toVersion: "0.161.0" }] },
    });
  });
  test("a choice is planned only once", () => {
    const state = { changeKey: "k7", plannedKey: "k7", seenCommit: "c1", seenChoice: "7" };
    expect(planFleet(input({ choice: "7", state }))).toMatchObject({ changeKey: "k7", action: { do: "nothing" } });
  });
  test("the same version with another reason changes nothing, unless the change is blocked", () => {
    const state = { changeKey: "k7", plannedKey: "k7", seenCommit: "c1", seenChoice: "7" };
    const hosts = [host("a", { before: wants("0.163.0") })];
    for (const ended of ["succeeded", "running"])
      expect(planFleet(input({ choice: "8", state, hosts, newest: { wantedKey: "k7", state: ended } })).changeKey).toBe(
        "k7",
      );
    for (const ended of ["aborted", "failed", "rolled_back"])
      expect(planFleet(input({ choice: "8", state, hosts, newest: { wantedKey: "k7", state: ended } }))).toMatchObject({
        changeKey: "key(c1,choice 8)",
        action: { do: "create", targets: [{ host: "a" }] },
      });
    // Neither the same choice nor the end of a choice unblocks the change.
    const held = { wantedKey: "k7", state: "aborted" };
    expect(planFleet(input({ choice: "7", state, hosts, newest: held })).changeKey).toBe("k7");
    expect(planFleet(input({ choice: null, state, hosts, newest: held })).changeKey).toBe("k7");
  });
});

describe("a choice that Git dropped", () => {
  const dropped = "the choice of 0.163.0 by kim was dropped: Git allows f only <0.163.0";
  const up = host("up", { want: wants("0.161.0"), before: wants("0.163.0"), is: at("0.163.0") });
  const low = host("low", { want: wants("0.161.0"), before: wants("0.163.0"), is: at("0.160.0") });
  const state = { changeKey: "k7", plannedKey: "k7", seenCommit: "c1", seenChoice: "7" };
  const proven = () => wants("0.163.0");
  const drop = (change: Partial<PlanInput> = {}) =>
    input({ commit: "c2", state, dropped, proven, hosts: [up, low], ...change });

  test("blocks the fleet if it implies a forbidden downgrade, and catch-up does not install it [V36]", () => {
    const plan = planFleet(drop());
    expect(plan).toMatchObject({ action: { do: "nothing" }, settles: false, joiners: [] });
    expect(plan.hold).toContain(dropped);
    expect(plan.hold).toContain("1 of 2");
    expect(plan.catchUp).toEqual([]);
    expect(plan.leftOut).toMatchObject([
      { host: "up", code: "downgrade_not_allowed" },
      { host: "low", code: "held" },
    ]);
    const drifted = host("drifted", { ...up, uid: "drifted", is: { ...at("0.163.0"), config: "cc" } });
    expect(planFleet(drop({ hosts: [up, drifted] })).catchUp).toMatchObject([
      { host: "drifted", toVersion: null, toConfig: "bb" },
    ]);
    // The next plan, made from the stored result, gives the same answer.
    const held = { n: null, wantedKey: plan.changeKey };
    const again = planFleet(
      drop({ state: { ...state, changeKey: plan.changeKey, seenCommit: "c2", seenChoice: null, held } }),
    );
    expect(again).toMatchObject({ changeKey: plan.changeKey, hold: plan.hold, action: { do: "nothing" } });
  });
  test("also blocks without a last known good state, and in a renamed fleet", () => {
    const fresh = { changeKey: null, plannedKey: null, seenCommit: null };
    const plan = planFleet(drop({ state: fresh, newest: null, proven: null }));
    expect(plan.hold).toContain(dropped);
    expect(plan).toMatchObject({ action: { do: "nothing" }, catchUp: [], joiners: [] });
  });
  test("starts a rollout if every host may downgrade: by one step, or with allowDowngrade", () => {
    const back = { ...up, stepDown: "0.161.0" };
    expect(planFleet(drop({ hosts: [back, low] }))).toMatchObject({
      hold: null,
      action: { do: "create", targets: [{ host: "low" }, { host: "up", toVersion: "0.161.0" }] },
    });
    expect(planFleet(drop({ allowDowngrade: true }))).toMatchObject({ hold: null, action: { do: "create" } });
  });
  test("supersedes the choice's rollout before it blocks the fleet", () => {
    const active = { n: 3, wantedKey: "k7", ending: null, onNewChange: "supersede" } as const;
    expect(planFleet(drop({ active }))).toMatchObject({
      action: { do: "supersede", n: 3 },
      hold: null,
      settles: false,
    });
  });
  test("does not block a later commit, or a choice of the version in Git", () => {
    const held = { n: null, wantedKey: "k8" };
    const after = { ...state, changeKey: "k8", plannedKey: "k7", seenCommit: "c2", seenChoice: null, held };
    const hosts = [up, low].map((one) => ({ ...one, before: wants("0.161.0") }));
    const chosen = planFleet(drop({ choice: "9", dropped: null, state: after, hosts }));
    expect(chosen).toMatchObject({ hold: null, action: { do: "create", targets: [{ host: "low" }] } });
    expect(chosen.leftOut).toMatchObject([{ host: "up", code: "downgrade_not_allowed" }]);
    const next = hosts.map((one) => ({ ...one, want: wants("0.162.0") }));
    expect(planFleet(drop({ commit: "c3", state: after, hosts: next }))).toMatchObject({
      hold: null,
      action: { do: "create", targets: [{ host: "low", toVersion: "0.162.0" }] },
    });
  });
});
