import { expect, it } from "vitest";
import { displayState } from "./rollout-text.ts";

it.each([
  [null, "rolled_back"],
  ["rollback_incomplete", "failed"],
] as const)("shows a rollback with the substate %s as %s", (substate, shown) =>
  expect(displayState({ state: "rolled_back", substate }).state).toBe(shown),
);
