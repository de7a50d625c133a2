import { expect, test } from "vitest";
import { findSign, fleetPauseScope, installationEvidence, type AgentState, type Sign } from "./signs.ts";

const attempt = (from: string, version: string, startNanos = "20") => ({ attempt: { from, version, startNanos } });
const BEFORE: AgentState = { sequence: 50, healthy: true, startNanos: "10", config: "aa", ...attempt("1", "2", "10") };
const EXPECTED = { configs: ["bb"], versions: ["3"], origins: [] };

test.each<[string, Partial<AgentState>, Sign["kind"] | undefined]>([
  ["nothing happened", {}, undefined],
  ["heartbeats went into a dead connection", { sequence: 80 }, undefined],
  ["the collector restarted while it was disconnected", { startNanos: "20" }, undefined],
  ["the host rebooted", { sequence: 0, startNanos: "20" }, undefined],
  ["the collector is crashing", { sequence: 80, startNanos: "20", healthy: false }, undefined],
  ["the supervisor lost its storage", { sequence: 0, config: null }, undefined],
  ["an offered configuration was applied", { sequence: 80, startNanos: "20", config: "bb" }, undefined],
  ["an offered version was installed", attempt("2", "3"), undefined],
  ["the host itself was set back", attempt("0", "1", "5"), undefined],
  ["another configuration was applied", { config: "cc" }, "config"],
  ["a configuration was applied and rolled back", { sequence: 58, startNanos: "20" }, "restart"],
  ["the offered version was rolled back", attempt("3", "2"), "update"],
  ["a later version was rolled back to the offered one", attempt("4", "3"), "update"],
])("findSign gives the expected sign of a restore, or none, when %s", (_, after, kind) => {
  expect(findSign("web-1", BEFORE, { ...BEFORE, sequence: 51, ...after }, EXPECTED)?.kind).toBe(kind);
});

test.each<[Sign["kind"][], number, boolean]>([
  [[], 0, false],
  [["config"], 1, true],
  [["config"], 2, false],
  [["config", "update"], 10_000, true],
  [["restart"], 1, false],
  [["restart", "restart"], 4, true],
  [["config", "restart", "restart"], 100, false],
])("whether the signs %j among %i hosts pause the installation is %s", (kinds, hosts, isHeld) => {
  expect(installationEvidence(findings(kinds, hosts, false), ["a"]) !== undefined).toBe(isHeld);
  expect(installationEvidence(findings(kinds, hosts, true), ["a"])).toBeUndefined();
  expect(installationEvidence(findings(kinds, hosts, false), ["a", "b"])).toBeUndefined();
});

test.each<[Sign["kind"][], number, boolean, string]>([
  [["config"], 9, false, "rollouts"],
  [["config"], 1, false, "everything"],
  [["config"], 9, true, "everything"],
  [["restart"], 9, true, "rollouts"],
  [["restart", "restart"], 4, true, "everything"],
])("signs %j among a fleet's %i hosts (limited token: %s) pause %s", (kinds, hosts, isLimited, held) => {
  expect(["a", "b"].map((fleet) => fleetPauseScope(findings(kinds, hosts, isLimited), fleet))).toEqual([held, "none"]);
});

test.each<[boolean, string]>([
  [false, "everything"],
  [true, "rollouts"],
])(
  "with a sign in a second fleet (limited token: %s), one host's sign pauses %s in its fleet, and nothing in a third",
  (isLimited, held) => {
    const both = [findings(["config"], 9, false), findings(["update"], 9, isLimited, "b")];
    const all = { signs: both.flatMap((it) => it.signs), groups: both.flatMap((it) => it.groups) };
    expect(["a", "b", "c"].map((fleet) => fleetPauseScope(all, fleet))).toEqual([held, "everything", "none"]);
    expect(installationEvidence(all, ["a", "b"]) === undefined).toBe(isLimited);
    expect(installationEvidence(all, ["a", "b", "c"])).toBeUndefined();
  },
);

function findings(kinds: Sign["kind"][], hosts: number, isLimited: boolean, fleet = "a") {
  const signs = kinds.map((kind) => ({ fleets: [fleet], isLimited, kind, detail: kind }));
  return { signs, groups: [{ fleet, isLimited, hosts }] };
}
