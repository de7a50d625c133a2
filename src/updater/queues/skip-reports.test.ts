import { expect, test } from "vitest";
import { NO_NEWS, SkipReports } from "./skip-reports.ts";

test("a skip is reported once, and withdrawn in three reports", () => {
  const reports = new SkipReports();
  const report = reports.add("file_log");
  expect([reports.take("a"), reports.take("a")]).toEqual([{ ...NO_NEWS, skipped: ["file_log"] }, NO_NEWS]);
  reports.withdraw(report);
  expect([1, 2, 3, 4].map(() => reports.take("b").repeatedRuns)).toEqual([["a"], ["a"], ["a"], []]);
});

test("a skip that is repeated before its report is never reported", () => {
  const reports = new SkipReports();
  reports.withdraw(reports.add("file_log"));
  expect(reports.take("a")).toEqual(NO_NEWS);
});

test("a repair withdraws neither an earlier report nor that of another receiver", () => {
  const reports = new SkipReports();
  reports.add("file_log/one");
  reports.take("a");
  const [one, two] = [reports.add("file_log/one"), reports.add("file_log/two")];
  reports.take("b");
  reports.withdraw(one);
  expect(reports.take("c")).toEqual(NO_NEWS);
  reports.withdraw(two);
  expect(reports.take("c").repeatedRuns).toEqual(["b"]);
});
