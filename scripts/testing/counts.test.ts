import { expect, test } from "vitest";
import { addCounts, countLine, countReport } from "./counts.ts";
import { describeFailure, summarizeFailures } from "./failures.ts";

const file = (status: string, ...tests: string[]) => ({
  status,
  assertionResults: tests.map((status) => ({ status })),
});
const report = (passed: number, failed: number, pending: number, ...testResults: ReturnType<typeof file>[]) => ({
  numPassedTests: passed,
  numFailedTests: failed,
  numPendingTests: pending,
  numTodoTests: 0,
  testResults,
});

test.each([
  ["all passed", report(2, 0, 0, file("passed", "passed", "passed")), 0, "2 passed, 0 failed"],
  ["some tests skipped", report(1, 0, 3, file("passed", "passed")), 0, "1 passed, 0 failed, 3 skipped"],
  ["a failed test", report(1, 1, 0, file("failed", "passed", "failed")), 1, "1 passed, 1 failed"],
  ["a file that does not load", report(1, 0, 0, file("failed"), file("passed", "passed")), 1, "1 passed, 1 failed"],
  ["a set-up that fails", report(0, 0, 0), 1, "0 passed, 1 failed"],
  ["an error outside of every test", report(1, 0, 0, file("passed", "passed")), 1, "1 passed, 1 failed"],
])("counts a Vitest report: %s", (_, json, exitCode, line) => {
  expect(countLine(countReport(json, exitCode))).toBe(line);
});

test("addCounts sums passed, failed and skipped", () => {
  expect(addCounts({ passed: 1, failed: 2, skipped: 3 }, { passed: 10, failed: 20, skipped: 30 })).toEqual({
    passed: 11,
    failed: 22,
    skipped: 33,
  });
});

test.each([
  [1, 1],
  [30, 30],
  [500, 41],
])("the summary of %i long failures fits the end of a log, in %i entries", (count, entries) => {
  const titles = Array.from({ length: count }, (_, at) => `test-${at}.ts`);
  const summary = summarizeFailures(titles.map((title) => describeFailure(title, `${"x".repeat(999)}\n`.repeat(99))));
  expect(summary).toHaveLength(entries);
  expect(summary.join("\n").length).toBeLessThan(8_200);
  for (const title of titles.slice(0, 40)) expect(summary).toContainEqual(expect.stringContaining(title));
});
