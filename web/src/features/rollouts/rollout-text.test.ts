import { expect, it } from "vitest";
import { withCheckReason } from "../../../../src/domain/restore/notice.ts";
import { displayState, repeatsState } from "./rollout-text.ts";

it.each([
  [null, "rolled_back"],
  ["rollback_incomplete", "failed"],
] as const)("shows a rollback with the substate %s as %s", (substate, shown) =>
  expect(displayState({ state: "rolled_back", substate }).state).toBe(shown),
);

it("keeps a reason that names the restore check", () => {
  const reason = "wave canary is in progress";
  expect([reason, withCheckReason(reason)].map(repeatsState)).toEqual([true, false]);
});
