import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { FleetAgent } from "../fleet/agent.ts";
import { SPECS, type GitObject, type Kind } from "../gitops/kinds.ts";
import { fleets } from "../gitops/snapshot.ts";
import { keepPolicies, appliedSpec, type KeptPolicies } from "./kept-policies.ts";
import { comparePolicies } from "./policy-gates.ts";

const NOW_MS = Date.parse("2026-12-27T12:00Z");
const AGENTS = Array.from({ length: 20 }, (_, at): FleetAgent => ({
  uid: `u${at}`,
  hostName: `h${at}`,
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "0.161.0",
  credential: "token:t",
  credentialLabels: {},
  attributes: {},
}));

const object = (kind: Kind, name: string, spec: string, description = ""): GitObject =>
  ({ kind, name, metadata: { name, description }, spec: SPECS[kind].parse(parse(`{${spec}}`)) }) as GitObject;
const fleet = (minor: number, more = "", name = "a"): GitObject =>
  object("Fleet", name, `selector: {}, blueprint: base, version: {target: 0.${minor}.0}, ${more}`);
const policy = (spec: string, description = "", name = "default"): GitObject =>
  object("RolloutPolicy", name, spec, description);
const specOf = (text: string) => SPECS.RolloutPolicy.parse(parse(`{${text}}`));

/** Applies the commits in order, while no change finishes. */
function apply(...commits: GitObject[][]) {
  let [before, kept]: [{ objects: GitObject[] }, KeptPolicies] = [{ objects: [] }, new Map()];
  for (const [at, objects] of commits.entries()) {
    kept = keepPolicies({ before, kept, after: { objects }, commit: `c${at}`, agents: AGENTS, nowMs: NOW_MS });
    before = { objects };
  }
  const [first] = fleets(before);
  if (first === undefined) throw new Error("the last commit has no fleet");
  return { spec: appliedSpec(before, first, kept), kept: kept.get(first.name) };
}
const together = (was: string, is: string) => apply([fleet(161), policy(was)], [fleet(162), policy(is)]);

const APPROVAL = "waves: [{name: all, upTo: 100%, approval: two_person}]";
const FREEZE = "freezes: [{start: 2026-12-24, end: 2027-01-01, timezone: UTC, reason: holidays}]";
const canary = (more: string): string => `waves: [{name: canary, upTo: 1, ${more}}]`;
const check = (query: string): string =>
  canary(`analysis: [{name: up, provider: p, query: ${query}, condition: result > 0.9}]`);
const window = (days: string, start: string, end: string): string =>
  `maintenanceWindows: [{days: [${days}], start: "${start}", end: "${end}", timezone: UTC}]`;

describe("a commit that edits the policy and changes the fleet", () => {
  const PAIRS: [string, string][] = [
    [`${APPROVAL}, ${FREEZE}`, "spacing: 1s"],
    [APPROVAL, canary("bake: 1h")],
    [canary("bake: 1h"), "waves: [{name: canary, upTo: 50%, bake: 2h, approval: required}]"],
    [check("up"), check("other")],
    [`${window("mon, tue", "09:00", "17:00")}, finishInWindow: true`, "healthWait: 5m"],
    [window("mon, tue", "09:00", "17:00"), window("tue, wed", "12:00", "20:00")],
    [window("sun", "22:00", "04:00"), window("mon", "02:00", "06:00")],
    ["maxConcurrent: 1, failureThreshold: {wave: 0}", "maxConcurrent: 50%, failureThreshold: {rollout: 1}"],
    ["onThreshold: rollback, failureDomain: zone", "offline: {action: wait}"],
    ["healthWait: 5m", "dataFlow: false"],
    ["dataFlow: {maxRateDrop: 10%}", "dataFlow: {window: 1m, maxDeliveryDrop: 90%, expectedDrops: {logs: 50%}}"],
  ];
  test.each(PAIRS.flatMap(([a, b]) => [[a, b] as const, [b, a] as const]))("meets both {%s} and {%s}", (was, is) => {
    const hosts = AGENTS.map(() => ({}));
    const result = { spec: together(was, is).spec, hosts };
    for (const own of [was, is]) expect(comparePolicies({ spec: specOf(own), hosts }, result, NOW_MS)).toEqual([]);
  });

  test("keeps the old windows if the new ones have no time in common with them", () => {
    const old = window("mon", "09:00", "17:00");
    const { spec } = together(old, window("tue", "09:00", "17:00"));
    expect(spec.maintenanceWindows).toEqual(specOf(old).maintenanceWindows);
  });

  test("leaves time for the old health wait", () => {
    const { spec } = together("healthWait: 10m", "healthWait: 1s, targetTimeout: 1m, targetMaxTime: 2m");
    expect([spec.healthWait, spec.targetTimeout, spec.targetMaxTime]).toEqual(["10m", "30m", undefined]);
  });

  test("uses its own declarations, with or without a kept gate", () => {
    const declaring = 'dataFlow: {expected: [{service: audit, drop: "100%"}]}';
    expect(together("", declaring).kept).toBeUndefined();
    expect(together(APPROVAL, declaring)).toMatchObject({
      spec: { dataFlow: { expected: [{ service: "audit" }] } },
      kept: { commit: "c1", gates: ["approval"] },
    });
  });

  test.each<[string, GitObject[]]>([
    ["deletes the policy", [fleet(162)]],
    ["switches to another policy", [fleet(162, "rolloutPolicy: fast"), policy(APPROVAL), policy("", "", "fast")]],
    ["renames the fleet", [fleet(162, "", "b"), policy("")]],
  ])("keeps the approval if it %s", (_name, objects) => {
    expect(apply([fleet(161), policy(APPROVAL)], objects).spec.waves[0]?.approval).toBe("two_person");
  });
});

test("a commit that edits only the policy takes effect at once", () => {
  expect(apply([fleet(161), policy(FREEZE)], [fleet(161), policy("")]).kept).toBeUndefined();
});

test.each<[string, GitObject[], string | undefined]>([
  ["an unrelated commit", [fleet(162), policy(""), policy("", "", "other")], "c1"],
  ["another change", [fleet(163), policy("")], "c1"],
  ["a declaration", [fleet(162), policy('dataFlow: {expected: [{service: a, drop: "1%"}]}')], "c1"],
  ["an edit of the policy with another change", [fleet(163), policy("", "No freeze")], "c1"],
  ["an edit of only the policy", [fleet(162), policy("", "No freeze")], undefined],
])("what is kept after %s", (_name, objects, commit) => {
  const { spec, kept } = apply([fleet(161), policy(FREEZE)], [fleet(162), policy("")], objects);
  expect([kept?.commit, spec.freezes?.length]).toEqual([commit, commit && 1]);
});
