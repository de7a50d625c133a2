import { expect, test } from "vitest";
import { changesBetween, keepsAll, restoresNone, settingsOf } from "./config-changes.ts";

const of = (tree: unknown) => settingsOf(tree, (text) => text);

test.each<[string, unknown, unknown, unknown, boolean]>([
  ["another value changes", { a: 1, b: 1 }, { a: 2, b: 1 }, { a: 2, b: 2 }, true],
  ["the stopped value changes", { a: 1 }, { a: 2 }, { a: 3 }, false],
  ["one of two stopped values changes", { a: 1, b: 1 }, { a: 2, b: 2 }, { a: 2, b: 1 }, false],
  ["a removed key stays removed", { a: 1, b: 1 }, { b: 1 }, { b: 2 }, true],
  ["a removed key returns", { a: 1 }, {}, { a: 1 }, false],
  ["an added component without settings stays", {}, { filter: null }, { filter: null, b: 1 }, true],
  ["an added component is removed", {}, { filter: null }, {}, false],
  ["another item joins a list", { l: ["a"] }, { l: ["a", "x"] }, { l: ["a", "x", "y"] }, true],
  ["the stopped item leaves a list", { l: ["a"] }, { l: ["a", "x"] }, { l: ["a", "y"] }, false],
  ["a stopped order stays", { l: ["a", "b"] }, { l: ["b", "a"] }, { l: ["b", "a"], c: 1 }, true],
  ["a stopped order is undone", { l: ["a", "b"] }, { l: ["b", "a"] }, { l: ["a", "b"], c: 1 }, false],
  ["a number becomes a string", { a: 1 }, { a: 2 }, { a: "2" }, false],
])("decides whether a later configuration keeps a stopped change when %s", (_name, before, stopped, later, isKept) => {
  expect(keepsAll(changesBetween(of(before), of(stopped)), of(later))).toBe(isKept);
});

test("on another host only the old value counts as a fix", () => {
  const changes = changesBetween(of({ a: "old" }), of({ a: "new-h1" }));
  expect([restoresNone(changes, of({ a: "new-h2" })), restoresNone(changes, of({ a: "old" }))]).toEqual([true, false]);
});
