import { expect, test } from "vitest";
import { describeAnswer } from "./send-control.ts";

test.each([
  ["abort", "paused", true, "demo/1 is now being aborted."],
  ["abort", "running", false, "Nothing changed. demo/1 is being aborted."],
  ["abort", "aborted", true, "demo/1 is now aborted."],
  ["pause", "paused", true, "demo/1 is now paused."],
] as const)("describes the result of %s when the server returns the state %s", (control, state, changed, line) => {
  expect(describeAnswer("demo/1", { changed, state, message: "" }, control).split("\n")[0]).toBe(line);
});
