import { describe, expect, it } from "vitest";
import { PHASES as API_PHASES, noCounts, ROLLOUT_STATES } from "../../../src/domain/rollout/phases.ts";
import { IN_FLIGHT, isFinal, PHASES, totalOf } from "./counts.ts";
import { statusOf } from "./status.ts";
import { isFinalState } from "../../../src/domain/rollout/phases.ts";

const counts = { ...noCounts(), pending: 5, verifying: 3, health_wait: 2, succeeded: 7, failed: 1, rolled_back: 1 };

describe("counts", () => {
  it("has the phases of the API in their order", () => expect(PHASES).toEqual(API_PHASES));
  it("ends rollouts where the API ends them", () => {
    for (const state of ROLLOUT_STATES) expect(isFinal({ state }), state).toBe(isFinalState(state));
  });
  it("adds up all phases", () => expect(totalOf(counts)).toBe(19));
  it("tells what is in flight and what failed", () => {
    expect([IN_FLIGHT.length, IN_FLIGHT.includes("pending")]).toEqual([9, false]);
  });
});

describe("status", () => {
  it("never gives the same look to two states of one kind with different meanings", () => {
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
  it("shows a state that it does not know as such", () => {
    for (const state of ["novel_state", "constructor", ""])
      expect(statusOf(state)).toEqual({ shape: "unknown", tone: "idle" });
  });
});
