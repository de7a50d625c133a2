import { describe, expect, it } from "vitest";
import { affectedHosts, describeEffect, type EffectFacts } from "./describe-effect.ts";
import type { ControlName } from "../rollout/check-control.ts";
import { noCounts } from "../rollout/phases.ts";

const facts: EffectFacts = {
  counts: {
    ...noCounts(),
    pending: 2_169,
    offered: 2,
    downloading: 11,
    verifying: 3,
    restarting: 1,
    health_check: 4,
    health_wait: 16,
    succeeded: 179,
    failed: 24,
    rolled_back: 1,
  },
  holds: { threshold: { at: "2026-11-29T01:08:01.000Z", by: "system", reason: "25 failures, 24 allowed" } },
  waiting: null,
  unsuccessful: 25,
  retryFrom: "2026-11-29T02:19:00.000Z",
  updated: 186,
  noWayBack: 1,
};

describe("effects of controls", () => {
  it.each<[ControlName, string]>([
    ["approve", "no wave waits"],
    ["pause", "2169 not begun wait, 37 in flight finish"],
    ["resume", "clears threshold: 2169 not begun are offered on, failure counts start at zero"],
    ["retry", "25 hosts again, the last of them not before 2026-11-29T02:19:00.000Z"],
    ["rollback", "186 hosts back, of which 1 have no way back"],
    ["abort", "2169 not begun are cancelled, 16 offers withdrawn, 21 past the stop finish, 179 done stay"],
  ])("of %s are numbers, then the rule", (control, says) => {
    expect(describeEffect(control, facts)).toMatch(new RegExp(`^${says} \\(`));
  });
  it("of an approval name the wave and how many it takes", () => {
    const asked = { ...facts, waiting: { name: "10%", expected: 1 } };
    expect(describeEffect("approve", asked)).toMatch(/^wave 10% may start: 1 host \(/);
  });
  it("of a resume that clears nothing say so", () => {
    expect(describeEffect("resume", { ...facts, holds: {} })).toMatch(/^clears nothing/);
  });
  it("count every target once", () => {
    expect(affectedHosts(facts)).toEqual({ notBegun: 2_169, inFlight: 37, done: 179, noWayBack: 1 });
  });
});
