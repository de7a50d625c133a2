import { expect, test } from "vitest";
import { COMMIT_STATES, isDone, type CommitState } from "../commit/commit-state.ts";
import { checkDelayMs, hostDelayMs, stateToShow } from "./schedule.ts";

test.each<[CommitState | null, CommitState, CommitState | null]>([
  [null, "unknown", null],
  ["rolling_out", "unknown", "unknown"],
  ["stopped", "unknown", "stopped"],
  ["rolled_out", "rolling_out", "rolled_out"],
  ["rolled_out", "incomplete", "rolled_out"],
  ["rolled_out", "stopped", "stopped"],
  ["rolled_out", "reverted", "reverted"],
  ["stopped", "pending", "stopped"],
  ["stopped", "rolling_out", "rolling_out"],
  ["incomplete", "rolling_out", "incomplete"],
  ["incomplete", "rolled_out", "rolled_out"],
])("a commit with the posted state %s and the current state %s is shown as %s", (shown, current, next) => {
  expect(stateToShow(shown, current)).toBe(next);
});

test("only unfinished commits are checked forever", () => {
  for (const state of COMMIT_STATES)
    expect(checkDelayMs(state, state, 1e12), state).toBe(isDone(state) || state === "unknown" ? null : 60_000);
  expect(checkDelayMs("incomplete", "incomplete", 600_000)).toBe(60_000);
});

test("the delay after a rate limit follows the Git host's request, within bounds", () => {
  const after = (waitMs: number, failures: number) =>
    hostDelayMs({ kind: "rate_limited", message: "", waitMs }, failures);
  expect([after(0, 0), after(0, 99), after(900_000, 0), after(1e12, 0)]).toEqual([5_000, 300_000, 900_000, 3_600_000]);
});
