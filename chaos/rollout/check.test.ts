import { describe, expect, it } from "vitest";
import type { HostEvent, JournalEntry } from "../../src/sim/journal.ts";
import { aboutWaves, complaintsOf, mostAtOnce, spansOf, UNDER_WAY_MS, type Expected, type Round } from "./check.ts";
import { expectedOf, planRound } from "./plan.ts";
import { VICTIMS } from "./servers.ts";

const TO = "0.162.0";
const updates = (host: string): Expected => ({ host, attempts: 1, fails: false, configs: 0 });
const round = (change: Partial<Round> = {}): Round => ({
  version: TO,
  cap: 2,
  healthWaitMs: 1_000,
  expected: [updates("a"), updates("b")],
  pauses: [],
  waveEnds: [2],
  realSpans: [],
  ...change,
});

/** The journal of a successful update that starts at `at` and takes 500 ms. */
const update = (host: string, at: number, version = TO): JournalEntry[] => {
  const events: [number, HostEvent][] = [
    [0, { what: "offer", version }],
    [0, { what: "begun", version }],
    [200, { what: "stopping", version }],
    [300, { what: "health", healthy: false }],
    [400, { what: "health", healthy: true }],
    [500, { what: "ended", version, outcome: "succeeded" }],
  ];
  return events.map(([later, event]) => ({ at: at + later, host, ...event }));
};
const configure = (host: string, at: number): JournalEntry[] => [
  { at, host, what: "config", hash: "cc" },
  { at: at + 100, host, what: "config_ended", hash: "cc", applied: true },
];
const spans = (journal: JournalEntry[], at = round()) =>
  spansOf(
    Map.groupBy(journal, ({ host }) => host),
    at,
  );

describe("the checker of a rollout", () => {
  it("reports nothing for a correct rollout", () => {
    expect(complaintsOf([...update("a", 0), ...update("b", 2_000)], round())).toEqual([]);
  });
  it.each<[string, JournalEntry[], Partial<Round>, RegExp]>([
    [
      "a host that is updated twice",
      [...update("a", 0), ...update("a", 3_000), ...update("b", 0)],
      {},
      /^a began an attempt 2/,
    ],
    ["a host that is forgotten", update("a", 0), {}, /^b began an attempt 0/],
    [
      "another version",
      [...update("a", 0, "0.163.0"), ...update("b", 0)],
      {},
      /^a began an attempt of another version/,
    ],
    [
      "a host that the commit does not mean",
      [...update("a", 0), ...update("b", 0), ...update("c", 9_000)],
      {},
      /^c: begun/,
    ],
    ["a skipped wave", [...update("a", 0), ...update("b", 1_400)], { waveEnds: [1, 2] }, /^b of wave 1 began before/],
    [
      "a demo host beyond the cap",
      [...update("a", 0), ...update("b", 0)],
      { realSpans: [{ host: "r", from: 5, to: 9 }] },
      /^3 hosts in flight/,
    ],
    ["more at once than the cap", [...update("a", 0), ...update("b", 1_400)], { cap: 1 }, /^2 hosts in flight at 1400/],
    [
      "a beginning during an answered pause",
      [...update("a", 0), ...update("b", 3_000)],
      { pauses: [{ answeredAt: 3_000 - UNDER_WAY_MS - 1, resumedAt: 3_001 }] },
      /^b was begun .* after an answered pause/,
    ],
    [
      "a configuration in a round of versions",
      [...update("a", 0), ...update("b", 0), ...configure("a", 5_000)],
      {},
      /^a began a configuration 1/,
    ],
    [
      "a host that should fail and does not",
      [...update("a", 0), ...update("b", 0)],
      { expected: [updates("a"), { ...updates("b"), fails: true }] },
      /^b ended rolled_back 0/,
    ],
  ])("detects %s [V6][V10]", (_what, journal, change, complaint) => {
    expect(complaintsOf(journal, round(change))[0]).toMatch(complaint);
  });
  it("allows offers that were in transit when the pause was acknowledged", () => {
    const pauses = [{ answeredAt: 3_000 - UNDER_WAY_MS, resumedAt: 9_000 }];
    expect(complaintsOf([...update("a", 0), ...update("b", 3_000)], round({ pauses }))).toEqual([]);
  });
  it("counts a host as in flight until its health wait can end, or forever if it never finishes", () => {
    expect(spans(update("a", 0))).toEqual([{ host: "a", from: 0, to: 1_500 }]);
    expect(spans([{ at: 7, host: "a", what: "begun", version: TO }])).toMatchObject([{ to: Number.POSITIVE_INFINITY }]);
    expect(mostAtOnce(spans([...update("a", 0), ...update("b", 1_500)])).most).toBe(1);
  });
  it("detects a wave that starts before the previous one ends", () => {
    const waves = new Map([
      ["a", 0],
      ["b", 1],
    ]);
    expect(aboutWaves(spans([...update("a", 0), ...update("b", 1_600)]), waves)).toEqual([]);
    expect(aboutWaves(spans([...update("a", 0), ...update("b", 1_400)]), waves)[0]).toMatch(
      /^b of wave 1 began before/,
    );
  });
});

describe("the expected changes of a round", () => {
  const state = (host: string, version: string, config: number, isSick = false) => ({ host, version, config, isSick });
  const goal = { version: "0.162.0", config: 1 };
  it("are empty for hosts that are up to date", () => {
    expect(expectedOf([state("a", "0.162.0", 1)], goal)).toEqual([]);
  });
  it("include one configuration after a successful upgrade, none after a failed one, and two for a failed downgrade", () => {
    expect(
      expectedOf([state("a", "0.161.0", 0), state("b", "0.161.0", 0, true), state("c", "0.163.0", 0, true)], goal),
    ).toEqual([
      { host: "a", attempts: 1, fails: false, configs: 1 },
      { host: "b", attempts: 1, fails: true, configs: 0 },
      { host: "c", attempts: 1, fails: true, configs: 2 },
    ]);
  });
});

it("the same seed plans the same round, and a few seeds cover all cases", () => {
  const scale = { hosts: 200, cap: 20 };
  expect(planRound(1, scale)).toEqual(planRound(1, scale));
  const plans = Array.from({ length: 30 }, (_, i) => planRound(i + 1, scale));
  expect(new Set(plans.map(({ changes }) => changes))).toEqual(new Set(["version", "config", "both"]));
  expect(new Set(plans.flatMap(({ kills }) => kills.flatMap(({ victims }) => victims)))).toEqual(new Set(VICTIMS));
  expect(new Set(plans.map(({ pauses }) => pauses.length))).toEqual(new Set([0, 1, 2]));
});
