import { expect, test } from "vitest";
import { parse } from "yaml";
import type { FleetAgent } from "../fleet/agent.ts";
import { SPECS, type GitObject, type Kind } from "../gitops/kinds.ts";
import { findRisks, mayHaveRisks } from "./find-risks.ts";

const object = (kind: Kind, name: string, spec: string): GitObject =>
  ({ kind, name, spec: SPECS[kind].parse(parse(`{${spec}}`)) }) as GitObject;
const fleet = (name: string, more = "", selector = ""): GitObject =>
  object("Fleet", name, `selector: {${selector}}, blueprint: base, ${more}`);
const policy = (spec: string, name = "default"): GitObject => object("RolloutPolicy", name, spec);
const agent = (at: number): FleetAgent => ({
  uid: `u${at}`,
  hostName: `h${at}`,
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "0.161.0",
  credential: "token:t",
  credentialLabels: {},
  attributes: { site: at < 2 ? "lab" : "prod" },
});

function risks(was: GitObject[], is: GitObject[], hosts = 20) {
  const [before, after] = [{ objects: was }, { objects: is }];
  expect(mayHaveRisks(before, after)).toBe(true);
  const agents = Array.from({ length: hosts }, (_, at) => agent(at));
  return findRisks({
    before,
    after,
    agents,
    formerFleets: new Map(),
    deletedFleets: new Map(),
    nowMs: Date.parse("2026-12-27T12:00Z"),
  });
}
const gates = (...args: Parameters<typeof risks>): string =>
  risks(...args)
    .gates.flatMap(({ changes }) => changes.map(({ gate, change }) => `${gate} ${change}`))
    .join(", ");
const edited = (was: string, is: string, hosts?: number): string =>
  gates([fleet("a"), policy(was)], [fleet("a"), policy(is)], hosts);

const waves = (first = "", second = ""): string =>
  `waves: [{name: one, upTo: 1, ${first}}, {name: two, upTo: 50%, ${second}}]`;
const check = (change: object = {}): string =>
  waves(
    `analysis: [${JSON.stringify({ name: "up", provider: "p", query: "up", condition: "result > 0.9", initialDelay: "1m", ...change })}]`,
  );
const freezes = (...periods: [string, string][]): string =>
  `freezes: ${JSON.stringify(periods.map(([start, end]) => ({ start, end, timezone: "UTC", reason: "Holidays" })))}`;
const window = (days: string, end = "12:00", zone = "UTC"): string =>
  `maintenanceWindows: [{days: [${days}], start: "08:00", end: "${end}", timezone: ${zone}}]`;
const HOLIDAYS = freezes(["2026-12-24", "2027-01-01"]);
const LAB = "matchLabels: {site: lab}";
const TOLERANCES = ["maxDeliveryDrop", "maxRateDrop", "maxQueueGrowth", "maxMemoryGrowth"];

test.each<[found: string, strict: string, lax: string]>([
  ["approval removed", waves("", "approval: two_person"), waves()],
  ["approval weakened", waves("", "approval: two_person"), waves("", "approval: required")],
  ["approval weakened", waves("approval: required"), waves("", "approval: required")],
  ["approval removed", waves("approval: required", "approval: required"), waves("approval: required")],
  ["bake removed", waves("bake: 1h"), waves()],
  ["bake weakened", waves("bake: 1h"), waves("bake: 1s")],
  ["bake weakened", waves("bake: 1h"), waves("", "bake: 1h")],
  ["waves removed, waves removed", waves(), ""],
  ["waves weakened", waves(), waves().replace("upTo: 1", "upTo: 5")],
  ["analysis removed", check(), waves()],
  ...[
    { condition: "result >= 0.9" },
    { condition: "result != 0" },
    { count: 1 },
    { failureLimit: 1 },
    { inconclusiveLimit: 9 },
    { interval: "1s" },
    { initialDelay: "1s" },
  ].map((change): [string, string, string] => ["analysis weakened", check(), check(change)]),
  ["freezes removed", HOLIDAYS, ""],
  ["freezes weakened", HOLIDAYS, freezes(["2026-12-24", "2026-12-28"], ["2026-12-30", "2027-01-01"])],
  ["maintenanceWindows removed", window("mon"), ""],
  ["maintenanceWindows weakened", window("mon"), window("mon, sun")],
  ["maintenanceWindows weakened", window("mon"), window("mon", "12:01")],
  ["finishInWindow weakened", `${window("mon")}, finishInWindow: true`, window("mon")],
  ["dataFlow.returnAfter weakened", "", "dataFlow: {returnAfter: never}"],
  ["dataFlow.returnAfter weakened", "", "dataFlow: {returnAfter: 1h}"],
  ["dataFlow.returnAfter weakened", "dataFlow: {returnAfter: 1h}", "dataFlow: {returnAfter: 2h}"],
  ["dataFlow removed", "", "dataFlow: false"],
  ["dataFlow.onNoEvidence weakened", "dataFlow: {onNoEvidence: hold}", "dataFlow: true"],
  ...["window: 3s", "maxWait: 1m", ...TOLERANCES.map((name) => `${name}: 100%`)].map(
    (field): [string, string, string] => [
      `dataFlow.${field.split(":")[0]} weakened`,
      "dataFlow: {}",
      `dataFlow: {${field}}`,
    ],
  ),
  ["dataFlow.expectedDrops.logs weakened", "dataFlow: {}", "dataFlow: {expectedDrops: {logs: 90%}}"],
  ["failureThreshold.wave removed", "", "failureThreshold: {}"],
  ["failureThreshold.wave weakened", "failureThreshold: {wave: 0}", "failureThreshold: {wave: 1%}"],
  ["failureThreshold.rollout weakened", "failureThreshold: {rollout: 5%}", "failureThreshold: {rollout: 9}"],
  ["onThreshold weakened", "onThreshold: rollback", ""],
  ["maxConcurrent weakened", "", "maxConcurrent: 15"],
  ["failureDomain removed", "failureDomain: site", ""],
  ["healthWait weakened", "", "healthWait: 1s"],
  ["spacing removed", "spacing: 1m", ""],
  ["offline.action weakened", "offline: {action: wait}", ""],
  ["offline.after weakened", "", "offline: {after: 1m}"],
])(
  "reports %s (case %#) after a policy edit, policy switch, rename or host move, but not for the reverse edit",
  (found, strict, lax) => {
    expect([edited(strict, lax), edited(strict, lax, 0), edited(lax, strict)]).toEqual([found, found, ""]);
    const policies = [policy(strict), policy(lax, "lax")];
    const before = [...policies, fleet("a")];
    for (const name of ["a", "renamed"])
      for (const hosts of [0, 20])
        expect(gates(before, [...policies, fleet(name, "rolloutPolicy: lax")], hosts)).toBe(found);
    // A freeze that has started follows the hosts that leave its fleet.
    expect(gates(before, [...before, fleet("b", "rolloutPolicy: lax, priority: 1")])).toBe(
      strict === HOLIDAYS ? "" : found,
    );
  },
);

test.each([
  ["", "items: -38%"],
  ["", "items: +100%, margin: 20%"],
  ["dataFlow.expected weakened", "items: -38%, margin: 21%"],
  ["dataFlow.expected weakened", "items: -1%, lostServices: [audit]"],
  ["dataFlow.expected changed", "items: -40%"],
  ["dataFlow.expected changed", "items: -85%"],
  ["dataFlow.expected changed", "items: -100%, margin: 0%"],
])("a forecast is a risk if it allows a large loss: reports %j for %s", (found, figures) => {
  const entry = `{fleet: a, exporter: otlp, signal: logs, forecast: {${figures}, configuration: 3f2a9c1b7d20}}`;
  expect(edited("dataFlow: {}", `dataFlow: {expected: [${entry}]}`)).toBe(found);
});

test.each([
  [
    "",
    waves("bake: 60m", "approval: required"),
    waves("bake: 1h", "approval: required").replace("one", "x").replace("two", "one"),
  ],
  ["", check(), check({ name: "renamed" })],
  ["", freezes(["2025-12-24", "2026-01-01"]), ""],
  ["", HOLIDAYS, freezes(["2026-12-27", "2026-12-29"], ["2026-12-30", "2027-01-01"])],
  ["", window("mon, tue"), window("tue, mon")],
  ["maintenanceWindows weakened", window("mon"), window("mon", "12:00", "Europe/London")],
  ["analysis changed", check(), check({ query: "vector(1)" })],
  ["analysis changed", check(), check({ provider: "other" })],
  ["failureDomain changed", "failureDomain: site", "failureDomain: os"],
  ["waves changed", waves(`selector: {${LAB}}`), waves()],
  ["waves weakened", waves(), waves().replace("50%", "2")],
  ["bake weakened, waves weakened", waves("bake: 1h"), waves("bake: 1h, selector: {matchLabels: {site: none}}")],
])("finds %j in a rewritten policy (%#)", (found, was, is) => {
  expect(edited(was, is)).toBe(found);
});

const follows = (rest: string): string => `follows: {fleet: lab, ${rest}}`;
test.each([
  ["follows removed", follows("soak: 1h"), ""],
  ["follows.soak weakened", follows("soak: 1h"), follows("soak: 1m")],
  ["follows.maxUnhealthy weakened", follows("soak: 1h"), follows("soak: 1h, maxUnhealthy: 50%")],
  ["version.allowDowngrade weakened", "version: {target: 0.161.0}", "version: {target: 0.161.0, allowDowngrade: true}"],
  ["hosts.ephemeral weakened", "", "hosts: {ephemeral: true}"],
])("reports %s after an edit of the fleet, but not for the reverse edit", (found, strict, lax) => {
  const [was, is] = [[fleet("a", strict)], [fleet("a", lax)]];
  expect([gates(was, is), gates(is, was)]).toEqual([found, ""]);
});

test("a declaration weakens only the gate of its own fleet", () => {
  const declared = "dataFlow: {expected: [{fleet: b, exporter: otlp, drop: 50%}]}";
  expect(edited("dataFlow: {}", declared)).toBe("");
  expect(edited("dataFlow: {}", declared.replace("fleet: b", "fleet: a"))).toBe("dataFlow.expected weakened");
});

test("a different leader or a leader that loses all hosts is reported, but a renamed leader is not", () => {
  const [lab, follower] = [fleet("lab", "priority: 1", LAB), fleet("a", follows("soak: 1h"))];
  const other = fleet("a", "follows: {fleet: test, soak: 1h}");
  expect(gates([lab, follower], [fleet("test", "priority: 1", LAB), other])).toBe("");
  expect(gates([lab, follower], [lab, fleet("test"), other])).toBe("follows.fleet changed");
  expect(gates([lab, follower], [fleet("lab", "priority: -1", LAB), follower])).toBe("follows.fleet changed");
});

test("an inventory label that moves a host into the canary wave is reported as weakening the approval", () => {
  const before = [
    fleet("a"),
    policy(`waves: [{name: lab, selector: {${LAB}}}, {name: all, upTo: 100%, approval: required}]`),
  ];
  const inventory = object("Inventory", "hosts", "entries: [{host: h7, labels: {site: lab}}]");
  expect(gates(before, [...before, inventory])).toBe("approval weakened, waves weakened");
});

test("names the hosts that move or lose their fleet; a future freeze does not follow them", () => {
  const strict = policy(freezes(["2027-03-01", "2027-03-02"]), "strict");
  const after = [strict, fleet("a", "rolloutPolicy: strict", LAB), fleet("b", "priority: 1", LAB)];
  expect(risks([strict, fleet("a", "rolloutPolicy: strict")], after)).toMatchObject({
    moves: [
      { from: "a", to: null, hosts: 18 },
      { from: "a", to: "b", hosts: 2, examples: [{ hostName: "h0" }, { hostName: "h1" }] },
    ],
    gates: [
      { fleet: "b", fromFleet: "a", policy: "default", fromPolicy: "strict", hosts: 2, changes: [{ gate: "freezes" }] },
    ],
  });
});

test("a new version or parameter needs no comparison", () => {
  const [was, is] = [
    fleet("a", "version: {target: 0.161.0}"),
    fleet("a", "version: {target: 0.162.0}, parameters: {x: 1}"),
  ];
  expect(mayHaveRisks({ objects: [was] }, { objects: [is] })).toBe(false);
});

test("a fleet that stops counting by service loses a gate", () => {
  expect(gates([fleet("a")], [fleet("a", "countServices: false")])).toBe("countServices removed");
  expect(gates([fleet("a", "countServices: {}")], [fleet("a")])).toBe("");
});
