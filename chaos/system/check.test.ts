import { describe, expect, it } from "vitest";
import { aboutRealHost, spanOf, type HostStory, type LogLine } from "./check.ts";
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
  ])("has nothing to say of one that %s", (_, change) => {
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
  ])("sees one that %s", (complaint, change) => {
    expect(aboutRealHost(story(change), GOAL)[0]).toContain(complaint);
  });

  it("counts it in flight until its health wait can be over, or until it was killed", () => {
    expect(spanOf(story(), 1_000)).toEqual([{ host: "a", from: 1_000, to: 2_300 }]);
    expect(spanOf(story({ killedAt: 1_050 }), 1_000)).toEqual([{ host: "a", from: 1_000, to: 1_050 }]);
  });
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
});
