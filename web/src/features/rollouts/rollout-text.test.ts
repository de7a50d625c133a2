import { expect, it } from "vitest";
import { outcomeState } from "./rollout-text.ts";

it.each([
  ["rolled_back", 0, "rolled_back"],
  ["rolled_back", 1, "failed"],
  ["rolling_back", 1, "rolling_back"],
] as const)("shows %s with %i hosts not rolled back as %s", (state, notRolledBack, shown) =>
  expect(outcomeState({ state, notRolledBack }).state).toBe(shown),
);
