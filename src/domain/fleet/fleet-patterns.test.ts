import { expect, it } from "vitest";
import { isWithin } from "./fleet-patterns.ts";

it.each([
  ["web", "web", true],
  ["web", "web-eu", false],
  ["web-*", "web-eu", true],
  ["web-*", "web", false],
  ["web-*", "my-web-eu", false],
  ["*-eu", "web-eu", true],
  ["*-eu", "web-eu-2", false],
  ["a*b*c", "abc", true],
  ["a*b*b", "ab", false],
  ["ab*ba", "aba", false],
  ["*", null, false],
])("the pattern %s matches the fleet %s: %s", (pattern, fleet, expected) => {
  expect(isWithin([pattern], fleet)).toBe(expected);
});

it("a null limit allows everything, and an empty limit allows nothing", () => {
  expect([isWithin(null, null), isWithin([], "web")]).toEqual([true, false]);
});
