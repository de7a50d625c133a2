import { describe, expect, it } from "vitest";
import { PHASES as API_PHASES, noCounts, ROLLOUT_STATES } from "../../../src/domain/rollout/phases.ts";
import { IN_FLIGHT, isFinal, PHASES, totalOf } from "./counts.ts";
import { statusOf } from "./status.ts";
import { isFinalState } from "../../../src/domain/rollout/phases.ts";

const counts = { ...noCounts(), pending: 5, verifying: 3, health_wait: 2, succeeded: 7, failed: 1, rolled_back: 1 };

describe("counts", () => {
  it("has the phases of the API in their order", () => expect(PHASES).toEqual(API_PHASES));
  it("treats the same rollout states as final as the API does", () => {
    for (const state of ROLLOUT_STATES) expect(isFinal({ state }), state).toBe(isFinalState(state));
  });
  it("adds up all phases", () => expect(totalOf(counts)).toBe(19));
  it("has nine in-flight phases, which do not include pending", () => {
    expect([IN_FLIGHT.length, IN_FLIGHT.includes("pending")]).toEqual([9, false]);
  });
});

describe("status", () => {
  it("gives easily confused states a different icon or tone", () => {
    const looks = (state: string) => `${statusOf(state).shape} ${statusOf(state).tone}`;
    for (const [a, b] of [
      ["paused", "waiting_approval"],
      ["failed", "aborted"],
      ["pending", "cancelled"],
      ["baking", "running"],
      ["rolled_back", "failed"],
    ] as const)
      expect(looks(a)).not.toBe(looks(b));
  });
  it("gives an unknown state the unknown icon", () => {
    for (const state of ["novel_state", "constructor", ""])
      expect(statusOf(state)).toEqual({ shape: "unknown", tone: "idle" });
  });
});
