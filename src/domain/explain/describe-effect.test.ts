import { describe, expect, it } from "vitest";
import { affectedHosts, describeEffect, type EffectFacts } from "./describe-effect.ts";
import { CONTROL_EFFECTS, type ControlName } from "../rollout/check-control.ts";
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
  back: 0,
};
const CHANGE = { kind: "change", ending: null } as const;

describe("effects of controls", () => {
  it.each<[ControlName, string]>([
    ["pause", "2169 pending hosts wait. 37 hosts in progress finish."],
    ["resume", "Clears: failure threshold exceeded. Failure counts reset to zero. 2169 hosts are pending."],
    [
      "retry",
      "25 hosts are retried. Also resumes the rollout. Clears: failure threshold exceeded. 2169 hosts are pending. The last backoff ends at 2026-11-29 02:19:00 UTC.",
    ],
    ["rollback", "186 hosts got the change. 1 cannot be rolled back."],
    [
      "abort",
      "Cancels 2169 pending hosts. Of 37 hosts in progress, up to 16 stop before installing; the rest finish. 179 updated hosts keep the change.",
    ],
  ])("of %s state the general rule, followed by the host counts", (control, numbers) => {
    expect(describeEffect(control, facts, CHANGE)).toBe(`${CONTROL_EFFECTS[control]} ${numbers}`);
  });
  it("leave out groups without hosts", () => {
    const few = { ...facts, counts: { ...noCounts(), pending: 25, succeeded: 1 } };
    expect(describeEffect("abort", few, CHANGE)).toBe(
      `${CONTROL_EFFECTS.abort} Cancels 25 pending hosts. 1 updated host keeps the change.`,
    );
  });
  it("of aborting a rollback do not count hosts that rolled back as updated", () => {
    const half = { ...facts, counts: { ...noCounts(), pending: 3, succeeded: 2 }, back: 2 };
    const effect = describeEffect("abort", half, { ...CHANGE, ending: "rollback" });
    expect(effect).toContain("2 hosts are already rolled back");
    expect(effect).not.toContain("updated host");
  });
  it("of an approval name the wave and its size", () => {
    const asked = { ...facts, waiting: { name: "10%", expected: 1 } };
    expect(describeEffect("approve", asked, CHANGE)).toBe("Lets wave 10% start with up to 1 host.");
  });
  it("of a resume say that a revoked release still stops offers", () => {
    const entry = { at: "2026-11-29T01:08:01.000Z", by: "ada", reason: "" };
    const effect = describeEffect("resume", { ...facts, holds: { operator: entry, revoked: entry } }, CHANGE);
    expect(effect).toContain("Clears: manual pause. No new offers are made while the release is revoked.");
  });
  it("count every target once", () => {
    expect(affectedHosts(facts)).toEqual({ notBegun: 2_169, inFlight: 37, done: 179, noWayBack: 1 });
  });
});

it("a rollback does not count untouched hosts as changed", () => {
  const refused = { ...facts, updated: 1, noWayBack: 1, untouched: { count: 1, noWayBack: 1 } };
  expect(describeEffect("rollback", refused, CHANGE)).toBe(`${CONTROL_EFFECTS.rollback} 1 failed host is unchanged.`);
});
