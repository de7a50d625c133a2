import { expect, test } from "vitest";
import { subjectOfPush, subjectOfResult } from "./trace.ts";

const commit = "ab".repeat(20);

test.each([undefined, null, [], { after: "0".repeat(40) }, { after: "main" }])("the push %j names no commit", (it) => {
  expect(subjectOfPush(it)).toBeUndefined();
});

test("only a poll or a plan that found something belongs to its commit", () => {
  expect(subjectOfResult({ commit, unchanged: true })).toBeUndefined();
  expect(subjectOfResult({ commit, created: [], superseded: [] })).toBeUndefined();
  expect(subjectOfResult({ commit, unchanged: false })).toEqual({ commit });
  expect(subjectOfResult({ commit, created: ["demo/1"], superseded: [] })).toEqual({ commit });
});
