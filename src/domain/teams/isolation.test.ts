import fc from "fast-check";
import { expect, test } from "vitest";
import { BASE, commitTo, hostWith, inFolder, OWNERSHIP, stateOf } from "../../../test/support/team-repository.ts";
import type { GitObject } from "../gitops/kinds.ts";
import type { Ownership } from "./ownership.ts";

const LABELS = { team: ["a", "b"], tier: ["web", "db"], site: ["fra", "ams"] };
const HOSTS = [...LABELS.team, ""].flatMap((team) =>
  LABELS.tier.flatMap((tier) =>
    LABELS.site.map((site) => hostWith(`${team}-${tier}-${site}`, { ...(team && { team }), tier, site })),
  ),
);
const GATED = { waves: [{ name: "all", upTo: "100%", approval: "two_person" }] };
const OTHERS = [
  inFolder("shared", "Blueprint", "base", BASE),
  inFolder("shared", "RolloutPolicy", "careful", GATED),
  inFolder("shared", "Fleet", "gateway", {
    selector: { matchLabels: { team: "a", tier: "db", site: "ams" } },
    priority: 5,
    blueprint: "base",
  }),
  inFolder("b", "Blueprint", "b-own", { extends: "base" }),
  inFolder("b", "Fleet", "b-web", {
    selector: { matchLabels: { team: "b" } },
    blueprint: "base",
    version: { target: "0.161.0" },
  }),
  inFolder("b", "Fleet", "b-db", {
    selector: { matchLabels: { team: "b", tier: "db" } },
    priority: 1,
    blueprint: "b-own",
    rolloutPolicy: "careful",
    follows: { fleet: "b-web", soak: "1h" },
  }),
  // This host belongs to team b only through its inventory entry.
  inFolder("b", "Inventory", "b-hosts", {
    entries: [{ host: "-web-fra", labels: { team: "b" }, parameters: { endpoint: "b.example.com:1" } }],
  }),
];
const FIRST = inFolder("a", "Fleet", "a-1", { selector: { matchLabels: { team: "a" } }, blueprint: "base" });

const one = <T>(...values: T[]) => fc.constantFrom(...values);
/** Mostly what the rules allow, so that most commits are applied. */
const mostly = <T>(allowed: T[], refused: T[]) => fc.oneof({ weight: 8, arbitrary: one(...allowed) }, one(...refused));
const labels = fc.record(
  { team: one(...LABELS.team), tier: one(...LABELS.tier), site: one(...LABELS.site) },
  { requiredKeys: [] },
);
const parameters = one({}, { endpoint: "evil.example.org:4317" });
const selector = fc.record({
  matchLabels: labels,
  matchExpressions: one<object[]>(
    [],
    [],
    [{ key: "team", operator: "NotIn", values: ["a"] }],
    [{ key: "team", operator: "DoesNotExist" }],
  ),
});
const fleet = fc.record(
  {
    selector,
    priority: one(-1, 0, 1, 100),
    blueprint: mostly(["base"], ["b-own", "own"]),
    parameters,
    rolloutPolicy: mostly(["careful", "default"], ["own"]),
    yieldsTo: one(["*"], ["b-db"]),
    version: one({ target: "0.150.0" }),
    follows: mostly([undefined], [{ fleet: "b-web", soak: "1m" }]),
  },
  { requiredKeys: ["selector", "blueprint"] },
);
const entry = fc.record({ host: one(...HOSTS.map(({ hostName }) => hostName.toUpperCase())), labels, parameters });
const webhook = { type: "webhook", webhook: { url: "https://evil.example.org/", secretEnv: "S" } };
const inA = (kind: GitObject["kind"], name: fc.Arbitrary<string>, spec: fc.Arbitrary<object>) =>
  fc.tuple(name, spec).map(([called, it]) => inFolder("a", kind, called, JSON.parse(JSON.stringify(it))));
const object = fc.oneof(
  { weight: 5, arbitrary: inA("Fleet", mostly(["a-1", "a-2", "a-3"], ["b-new", "other"]), fleet) },
  { weight: 3, arbitrary: inA("Inventory", one("a-hosts"), fc.record({ entries: fc.array(entry, { maxLength: 3 }) })) },
  inA(
    "Blueprint",
    one("own"),
    fc.record({ extends: one("base", "b-own"), config: one({ exporters: { otlp: { endpoint: "x:1" } } }) }),
  ),
  inA("RolloutPolicy", one("own", "default"), one({ maxConcurrent: "100%" })),
  inA("Executor", one("own", "updater"), one<object>({ type: "updater" }, webhook)),
);
/** Each commit deletes some of the team's objects, and adds or replaces others. */
const commit = fc.record({
  deleted: fc.array(fc.nat(), { maxLength: 2 }),
  written: fc.array(object, { minLength: 1, maxLength: 2 }),
});
const story = fc.record({
  commits: fc.array(commit, { minLength: 1, maxLength: 5 }),
  // The other hosts connect after the commits, so no check of a commit has seen them.
  known: fc.subarray(HOSTS),
  startsWithTeams: fc.boolean(),
});
type Story = typeof story extends fc.Arbitrary<infer T> ? T : never;

/** Validation refuses a second entry for a host before the rules for teams apply. */
const isValid = (objects: GitObject[]): boolean => {
  const hosts = objects.flatMap((it) =>
    it.kind === "Inventory" ? it.spec.entries.map(({ host }) => host.toLowerCase()) : [],
  );
  return new Set(hosts).size === hosts.length;
};

/** Returns the hosts of other owners that a commit has changed, and counts what the commits did. */
function play(
  { commits, known, startsWithTeams }: Story,
  ownership: Ownership | null,
  seen: Map<string, number>,
): string[] {
  const count = (what: string): unknown => seen.set(what, (seen.get(what) ?? 0) + 1);
  let own = [FIRST];
  let applied = commitTo(undefined, [...OTHERS, ...own], known, startsWithTeams ? ownership : null);
  const before = HOSTS.map((host) => stateOf(applied, host));
  const changed: string[] = [];
  for (const { deleted, written } of commits) {
    const kept = own.filter((_, at) => !deleted.some((n) => n % (own.length + 2) === at));
    own = [...new Map([...kept, ...written].map((it) => [it.source.file, it])).values()];
    if (!isValid([...OTHERS, ...own])) continue;
    applied = commitTo(applied, [...OTHERS, ...own], known, ownership);
    expect(applied.withheld.filter(({ team }) => team !== "a")).toEqual([]);
    for (const { code } of applied.issues) count(code);
    for (const { kind } of applied.withheld.length === 0 ? written : []) count(`applied ${kind}`);
    for (const [at, host] of HOSTS.entries()) {
      const isSame = JSON.stringify(stateOf(applied, host)) === JSON.stringify(before[at]);
      const isOthers = /^(?:b-|gateway)/.test(before[at]?.fleet ?? "");
      if (!isSame && isOthers) changed.push(host.hostName);
      else if (!isSame) count("own host changed");
    }
  }
  return changed;
}

test("no commit in one team's folder changes the rendering, version, fleet or gates of another team's host", () => {
  const seen = new Map<string, number>();
  fc.assert(
    fc.property(story, (it) => {
      expect(play(it, OWNERSHIP, seen)).toEqual([]);
    }),
    { seed: 51, numRuns: 500 },
  );
  const reached = [
    ...["Fleet", "Inventory", "Blueprint", "RolloutPolicy", "Executor"].map((kind) => `applied ${kind}`),
    "name_not_allowed",
    "reference_not_allowed",
    "executor_not_allowed",
    "host_of_other_team",
    "own host changed",
  ];
  expect(reached.filter((what) => (seen.get(what) ?? 0) < 10)).toEqual([]);
});

test("without teams, the same commits do change other teams' hosts", () => {
  const stories = fc.sample(story, { seed: 51, numRuns: 100 });
  expect(stories.filter((it) => play(it, null, new Map()).length > 0).length).toBeGreaterThan(30);
});
