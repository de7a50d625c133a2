import { describe, expect, test } from "vitest";
import {
  BASE,
  commitTo,
  hostWith,
  inFolder,
  OWNERSHIP,
  stateOf,
  type Applied,
} from "../../../test/support/team-repository.ts";
import type { GitObject } from "../gitops/kinds.ts";
import type { Ownership, Team } from "./ownership.ts";

const [A, B, B_DB] = [
  hostWith("a1", { team: "a" }),
  hostWith("b1", { team: "b" }),
  hostWith("b2", { team: "b", tier: "db" }),
];
const HOSTS = [A, B, B_DB];
const fleet = (name: string, matchLabels: object, more: object = {}, folder = name[0] ?? ""): GitObject =>
  inFolder(folder, "Fleet", name, { selector: { matchLabels }, blueprint: "base", ...more });
const base = (endpoint = "otlp.example.com:4317", name = "base"): GitObject =>
  inFolder("shared", "Blueprint", name, { ...BASE, parameters: { endpoint: { type: "string", default: endpoint } } });
const [A_WEB, B_WEB] = [fleet("a-web", { team: "a" }), fleet("b-web", { team: "b" })];
const START = [base(), A_WEB, B_WEB];
const TAKER = fleet("a-db", { tier: "db" }, { priority: 9 });
const YIELDING = fleet("b-web", { team: "b" }, { yieldsTo: ["a-db"] });

const play = (revisions: GitObject[][], ownership = OWNERSHIP, from?: Applied): Applied =>
  revisions.reduce(
    (applied, objects) => commitTo(applied, objects, HOSTS, ownership),
    from ?? commitTo(undefined, START, HOSTS, ownership),
  );
const fleetsOf = (applied: Applied) => HOSTS.map((host) => stateOf(applied, host).fleet);
const found = ({ issues }: Applied) =>
  issues.map(({ severity, code, team, name, path }) => `${severity} ${code} ${team} ${name} ${path}`);
const teamsOf = ({ withheld }: Applied) => withheld.map(({ team }) => team);
const withA = (more: Partial<Team>): Ownership => ({
  ...OWNERSHIP,
  teams: OWNERSHIP.teams.map((it) => (it.name === "a" ? { ...it, ...more } : it)),
});

test.each([
  [fleet("b-x", { x: "y" }, {}, "a"), "name_not_allowed a b-x metadata.name"],
  [fleet("x", { x: "y" }, {}, "a"), "name_not_allowed a x metadata.name"],
  [fleet("b-x", { x: "y" }, {}, "shared"), "name_not_allowed shared b-x metadata.name"],
  [fleet("x", { x: "y" }, {}, "ab"), "file_without_owner unowned x kind"],
  [inFolder("a", "RolloutPolicy", "default", {}), "name_not_allowed a default metadata.name"],
  [
    fleet("a-x", { x: "y" }, { follows: { fleet: "b-web", soak: "1h" } }),
    "reference_not_allowed a a-x spec.follows.fleet",
  ],
  [
    inFolder("a", "Executor", "x", { type: "webhook", webhook: { url: "https://example.com/", secretEnv: "S" } }),
    "executor_not_allowed a x spec.type",
  ],
  [TAKER, "host_of_other_team a a-db spec.selector"],
  [
    inFolder("a", "Inventory", "i", { entries: [{ host: "a1" }, { host: "B1" }] }),
    "host_of_other_team a i spec.entries[1].host",
  ],
])("withholds the object behind violation %#, and only its owner's changes", (object, issue) => {
  const applied = play([[...START, object]]);
  expect(found(applied)).toEqual([`error ${issue}`]);
  expect(teamsOf(applied)).toEqual([issue.split(" ")[1]]);
  expect(applied.objects.map(({ name }) => name).toSorted()).toEqual(["a-web", "b-web", "base"]);
});

test.each<[string, Partial<Team>, boolean]>([
  ["the rules stay", {}, false],
  ["both teams' patterns match it", { fleets: ["*"] }, false],
  ["an admin lets the rule only warn", { warnOnly: ["names"] }, true],
])("another team asks for a deleted fleet's name while %s", (_, rules, isTaken) => {
  const taking = [base(), A_WEB, fleet("b-web", { x: "y" }, {}, "a")];
  for (const revisions of [[taking], [[base(), A_WEB], taking]]) {
    const { objects, issues } = play(revisions, withA(rules), play([]));
    expect(issues).toContainEqual(expect.objectContaining({ code: "name_not_allowed", name: "b-web" }));
    expect(objects.some(({ name, source }) => name === "b-web" && source.file.startsWith("a/"))).toBe(isTaken);
  }
});

test("an admin hands a deleted fleet's name to another team by changing both teams' patterns", () => {
  const teams = OWNERSHIP.teams.map((it) => ({ ...it, fleets: it.name === "a" ? ["a-*", "b-web"] : ["b-db"] }));
  const taking = [base(), A_WEB, fleet("b-web", { x: "y" }, {}, "a")];
  expect(found(play([taking], { ...OWNERSHIP, teams }, play([[base(), A_WEB]])))).toEqual([]);
});

describe("a withheld team", () => {
  const bad = [fleet("a-web", { team: "a" }, { version: { target: "0.162.0" } }), TAKER, B_WEB];

  test("keeps its rendering while shared blueprints change or are deleted, and gets all changes once it is fixed", () => {
    const start = play([]);
    const changed = play([
      [base(), ...bad],
      [base("new:1"), ...bad],
    ]);
    expect([stateOf(changed, A), stateOf(changed, B).rendering]).toEqual([
      stateOf(start, A),
      expect.stringContaining("new:1"),
    ]);
    const renamed = [base("newer:1", "next"), ...bad].map((it) =>
      it.kind === "Fleet" ? { ...it, spec: { ...it.spec, blueprint: "next" } } : it,
    );
    const later = play([renamed, renamed], OWNERSHIP, changed);
    expect(stateOf(later, A)).toEqual(stateOf(start, A));
    const fixed = play([renamed.filter(({ name }) => name !== "a-db")], OWNERSHIP, later);
    expect(stateOf(fixed, A)).toMatchObject({
      version: { version: "0.162.0" },
      rendering: expect.stringContaining("newer:1"),
    });
    expect([fixed.withheld, fixed.objects.length]).toEqual([[], 3]);
  });

  test("keeps a shared policy that is deleted, and gets changes to one that stays", () => {
    const policy = (maxConcurrent: number) => inFolder("shared", "RolloutPolicy", "p", { maxConcurrent });
    const user = fleet("a-web", { team: "a" }, { rolloutPolicy: "p" });
    const changed = play([
      [base(), policy(3), user, B_WEB],
      [base(), policy(1), user, ...bad.slice(1)],
    ]);
    const deleted = play([[base(), ...bad]], OWNERSHIP, changed);
    expect([changed, deleted].map((it) => stateOf(it, A).gates?.policy.maxConcurrent)).toEqual([1, 1]);
  });

  test("is not at fault again for another team's commit", () => {
    const first = play([[base(), ...bad]]);
    expect(first.withheld).toMatchObject([
      { isChanged: true, fleets: ["a-db", "a-web"], changedFleets: ["a-db", "a-web"] },
    ]);
    expect(play([[base(), ...bad, fleet("b-x", { x: "y" })]], OWNERSHIP, first).withheld).toMatchObject([
      { isChanged: false },
    ]);
  });

  test("keeps a fleet whose file has moved into its folder", () => {
    const before = commitTo(undefined, [base(), fleet("a-web", { team: "a" }, {}, "old"), B_WEB], HOSTS, null);
    expect(fleetsOf(play([[...START, TAKER]], OWNERSHIP, before))).toEqual(["a-web", "b-web", "b-web"]);
  });

  test("is notified when its fleet's file has moved out of its folder", () => {
    const moved = play([[base(), fleet("a-web", { team: "a" }, { priority: 1 }, "elsewhere"), B_WEB]]);
    expect([moved.withheld, fleetsOf(moved)[0]]).toMatchObject([
      [{ team: "unowned", changedFleets: ["a-web"] }],
      "a-web",
    ]);
  });

  test("includes the teams that need a withheld change of a shared folder", () => {
    const own = [inFolder("b", "Blueprint", "own", BASE), fleet("b-web", { team: "b" }, { blueprint: "own" })];
    expect(teamsOf(play([[base("new:1"), A_WEB, ...own, fleet("a-x", { x: "y" }, {}, "shared")]]))).toEqual([
      "a",
      "shared",
    ]);
  });
});

describe("hosts", () => {
  const narrow = inFolder("b", "Fleet", "b-web", {
    selector: { matchLabels: { team: "b" }, matchExpressions: [{ key: "tier", operator: "DoesNotExist" }] },
    blueprint: "base",
  });

  test.each([
    ["yieldsTo", YIELDING],
    ["a narrower selector", narrow],
  ])("move with consent by %s, and cannot be reclaimed without consent", (_, consenting) => {
    const moved = play([[base(), A_WEB, consenting, TAKER]]);
    expect([fleetsOf(moved), found(moved)]).toEqual([["a-web", "b-web", "a-db"], []]);
    const back = play([[base(), A_WEB, fleet("b-web", { team: "b" }, { priority: 10 }), TAKER]], OWNERSHIP, moved);
    expect([fleetsOf(back), teamsOf(back)]).toEqual([["a-web", "b-web", "a-db"], ["b"]]);
    const reverted = play([START], OWNERSHIP, back);
    expect([fleetsOf(reverted), found(reverted)]).toEqual([["a-web", "b-web", "b-web"], []]);
  });

  test("move when the consent comes after the withheld request", () => {
    expect(
      fleetsOf(
        play([
          [...START, TAKER],
          [base(), A_WEB, YIELDING, TAKER],
        ]),
      ),
    ).toEqual(["a-web", "b-web", "a-db"]);
  });

  test("that a team has from a catch-all fleet need that team's consent to move again", () => {
    const all = fleet("rest", {}, { priority: -1, yieldsTo: ["*"] }, "shared");
    const start = commitTo(commitTo(undefined, [base(), all], HOSTS), [...START, all], HOSTS);
    expect([fleetsOf(start), found(start)]).toEqual([["a-web", "b-web", "b-web"], []]);
    expect(teamsOf(play([[...START, all, TAKER]], OWNERSHIP, start))).toEqual(["a"]);
  });

  test("that connect later stay with the older team, also after it renames and splits its fleet", () => {
    const late = hostWith("late", { team: "b", tier: "cache" });
    const waiting = fleet("a-cache", { tier: "cache" }, { priority: 9 });
    const split = [fleet("b-new", { team: "b" }), fleet("b-cache", { team: "b", tier: "cache" }, { priority: 1 })];
    const first = play([[...START, waiting]]);
    const second = commitTo(first, [base(), A_WEB, waiting, ...split], [...HOSTS, late]);
    expect([stateOf(first, late).fleet, stateOf(second, late).fleet, found(second)]).toEqual(["b-web", "b-cache", []]);
  });

  test("stay where they are when teams are turned on, even if a team's entry put them into another team's fleet", () => {
    const entry = inFolder("a", "Inventory", "i", { entries: [{ host: "a1", labels: { team: "b" } }] });
    const before = commitTo(undefined, [...START, TAKER, entry], HOSTS, null);
    const after = play([[...START, TAKER, entry]], OWNERSHIP, before);
    expect([fleetsOf(before), fleetsOf(after)]).toEqual([
      ["b-web", "b-web", "a-db"],
      ["b-web", "b-web", "a-db"],
    ]);
  });

  test("are taken with a warning while the rule only warns, and stay when it starts to block", () => {
    const warned = play([[...START, TAKER]], { ...OWNERSHIP, warnOnly: ["hosts"] });
    expect([fleetsOf(warned)[2], found(warned)]).toEqual(["a-db", ["warning host_of_other_team a a-db spec.selector"]]);
    const blocking = play([[...START, TAKER]], OWNERSHIP, warned);
    expect([fleetsOf(blocking)[2], found(blocking)]).toEqual(["a-db", []]);
  });
});

describe("destinations", () => {
  const limited = withA({ destinations: ["*.example.com"] });
  const parameters = { endpoint: "evil.example.org:4317" };
  const redirected = fleet("a-web", { team: "a" }, { parameters });

  test.each([
    [[base(), redirected, B_WEB], "a-web spec.parameters.endpoint"],
    [
      [...START, inFolder("a", "Inventory", "i", { entries: [{ host: "a1", parameters }] })],
      "i spec.entries[0].parameters.endpoint",
    ],
    [[base(parameters.endpoint), A_WEB, B_WEB], "base spec.config.exporters.otlp.endpoint"],
    [[...START, fleet("a-empty", { x: "y" }, { parameters })], "a-empty spec.parameters.endpoint"],
  ])("are refused at the place that sets them, case %#", (objects, place) => {
    const applied = play([objects], limited);
    expect(found(applied)).toEqual([`error destination_not_allowed a ${place}`]);
    expect(stateOf(applied, A).rendering).toContain("otlp.example.com");
  });

  test("are refused when a host that no commit was checked for is rendered", () => {
    const fragments = [{ name: "f", when: 'agent.hostName == "late"', config: { exporters: { otlp: parameters } } }];
    const own = [
      inFolder("a", "Blueprint", "own", { extends: "base", fragments }),
      fleet("a-web", { team: "a" }, { blueprint: "own" }),
    ];
    const applied = play([[base(), ...own, B_WEB]], limited);
    expect([found(applied), stateOf(applied, hostWith("late", { team: "a" })).rendering]).toEqual([
      [],
      "destination_not_allowed",
    ]);
  });

  test("only cause a warning for a team that has the rule in warnOnly", () => {
    const applied = play([[base(), redirected, B_WEB]], withA({ destinations: [], warnOnly: ["destinations"] }));
    expect(found(applied)).toEqual(["warning destination_not_allowed a a-web spec.parameters.endpoint"]);
    expect(stateOf(applied, A).rendering).toContain(parameters.endpoint);
  });
});

test.each<[string, string, string[] | undefined, string[]]>([
  ["a team that lists no provider", "a", undefined, ["a"]],
  ["a team that lists another provider", "a", ["a-metrics"], ["a"]],
  ["a team that lists the provider", "a", ["metrics"], []],
  ["a shared folder", "shared", undefined, []],
])("an analysis check in a policy of %s", (_, folder, analysisProviders, withheld) => {
  const analysis = [{ name: "up", provider: "metrics", query: "up", condition: "result == 1" }];
  const policy = inFolder(folder, "RolloutPolicy", "checked", { waves: [{ name: "first", upTo: 1, analysis }] });
  const teams = OWNERSHIP.teams.map((it): Team => (it.name === "a" ? { ...it, analysisProviders } : it));
  const applied = play([START, [...START, policy]], { ...OWNERSHIP, teams });
  expect(applied.withheld.map(({ team }) => team)).toEqual(withheld);
  expect(applied.objects.some(({ name }) => name === "checked")).toBe(withheld.length === 0);
});
