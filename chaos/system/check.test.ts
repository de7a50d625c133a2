import { describe, expect, it } from "vitest";
import { UNDER_WAY_MS } from "../rollout/check.ts";
import { aboutFreezes, aboutRealHost, spanOf, type HostStory, type LogLine, type SentOffer } from "./check.ts";
import { LINKS, planSystem } from "./plan.ts";

const BEFORE = { version: "0.161.0", config: 0 };
const GOAL = { version: "0.162.0", config: 0 };
const update = (at: number, version = GOAL.version): LogLine[] => [
  { at, msg: "attempt", status: "downloading", version },
  { at: at + 100, msg: "attempt", status: "restarting", version },
  { at: at + 200, msg: "collector described", version },
  { at: at + 300, msg: "attempt", status: "succeeded", version },
];
const story = (change: Partial<HostStory> = {}): HostStory => ({
  host: "a",
  before: BEFORE,
  after: GOAL,
  lines: update(1_000),
  killedAt: undefined,
  ...change,
});
const CUT_OFF = { lines: update(1_000).slice(0, 1), after: BEFORE };

describe("the checker of a demo host", () => {
  it.each<[string, Partial<HostStory>]>([
    ["was updated once", {}],
    ["was killed in its update and stayed as it was", { ...CUT_OFF, killedAt: 1_050 }],
    ["had everything", { before: GOAL, lines: [] }],
  ])("reports nothing for a host that %s", (_, change) => {
    expect(aboutRealHost(story(change), GOAL)).toEqual([]);
  });

  it.each<[string, Partial<HostStory>]>([
    ["was updated to 0.162.0 2 times", { lines: [...update(0), ...update(1_000)], killedAt: 500 }],
    ["ran 0.160.0", { lines: [...update(0, "0.160.0"), ...update(1_000)] }],
    ["has configuration 7", { after: { ...GOAL, config: 7 }, killedAt: 1_050 }],
    ["was forgotten", { lines: [], after: BEFORE, killedAt: 5 }],
    ["began something", { before: GOAL }],
    ["ended on 0.161.0", CUT_OFF],
    ["ended on 0.161.0", { ...CUT_OFF, killedAt: 5 }],
  ])("detects a host that %s", (complaint, change) => {
    expect(aboutRealHost(story(change), GOAL)[0]).toContain(complaint);
  });

  it("counts a host as in flight until its health wait can end, or until it is killed", () => {
    expect(spanOf(story(), 1_000)).toEqual([{ host: "a", from: 1_000, to: 2_300 }]);
    expect(spanOf(story({ killedAt: 1_050 }), 1_000)).toEqual([{ host: "a", from: 1_000, to: 1_050 }]);
  });
});

describe("the checker of freezes", () => {
  const freezes = [{ answeredAt: 1_000, liftedAt: 9_000 }];
  const sent = (at: number, change: Partial<SentOffer> = {}): SentOffer => ({
    host: "a",
    attempt: "1/1",
    at,
    isExempt: false,
    ...change,
  });

  it.each<[string, SentOffer[], number]>([
    ["offers before and after it", [sent(999), sent(9_000, { host: "b" })], 0],
    ["a first configuration or a revert", [sent(5_000, { isExempt: true })], 0],
    ["the second offer of an update that has begun", [sent(5_000), sent(900)], 0],
    ["an offer just after the answer", [sent(1_010)], 1],
    ["both offers of one update", [sent(2_000), sent(3_000)], 1],
    ["another attempt of the same host", [sent(900), sent(5_000, { attempt: "1/2" })], 1],
    ["the same attempt of another host", [sent(900), sent(5_000, { host: "b" })], 1],
  ])("counts the violations for %s", (_, offers, complaints) => {
    expect(aboutFreezes(freezes, offers, [])).toHaveLength(complaints);
  });

  it.each([
    [1_000 + UNDER_WAY_MS, 0],
    [1_001 + UNDER_WAY_MS, 1],
    [8_999, 1],
    [9_000, 0],
  ])(
    "reports a host that begins at %i ms only if that is inside the freeze, whatever the server recorded",
    (from, complaints) => {
      expect(aboutFreezes(freezes, [], [{ host: "a", from, to: 20_000 }])).toHaveLength(complaints);
    },
  );
});

it("the same seed plans the same faults, and twenty rounds have every kind", () => {
  expect(planSystem(1, 30_000)).toEqual(planSystem(1, 30_000));
  const plans = Array.from({ length: 20 }, (_, i) => planSystem(i + 1, 30_000));
  const kinds = plans
    .flatMap(({ faults }) => faults)
    .map((it) => ("link" in it ? `${it.do} ${it.link}` : "victim" in it ? it.victim : it.do));
  const network = LINKS.flatMap((link) => [`cut ${link}`, `slow ${link}`]);
  expect(new Set(kinds)).toEqual(new Set(["kill depot", "updater", "supervisor", ...network]));
  expect(new Set(plans.flatMap(({ outage }) => outage?.of ?? []))).toEqual(new Set(["temporal", "postgres"]));
  const scopes = plans.flatMap(({ freezes }) => freezes.map(({ scope }) => scope));
  expect(new Set(scopes)).toEqual(new Set(["one fleet", "all fleets"]));
  expect(new Set(plans.map(({ commitsAtMs }) => commitsAtMs.length))).toEqual(new Set([1, 2, 3]));
});
