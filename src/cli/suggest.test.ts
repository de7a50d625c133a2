import { expect, test } from "vitest";
import { didYouMean, nearest } from "./suggest.ts";

const KINDS = ["agents", "fleets", "rollouts", "releases", "notices", "notifications"];
test.each([
  ["flets", ["fleets"]],
  ["rolluots", ["rollouts"]],
  ["ROLLOUT", ["rollouts"]],
  ["notif", ["notifications"]],
  ["xyz", []],
])("the typo %s gets the suggestions %j", (text, found) => {
  expect(nearest(text, KINDS)).toEqual(found);
});
test("formats a suggestion only if there is a match", () => {
  expect([didYouMean("flets", KINDS), didYouMean("xyz", KINDS)]).toEqual([expect.stringContaining("fleets"), ""]);
});
