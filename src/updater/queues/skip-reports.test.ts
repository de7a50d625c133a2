import { expect, test } from "vitest";
import { NO_NEWS, SkipReports } from "./skip-reports.ts";

const takeFour = (reports: SkipReports, run: string) => [1, 2, 3, 4].map(() => reports.take(run));

test("a skip is in three reports, and so is its withdrawal", () => {
  const reports = new SkipReports();
  reports.add("file_log", [1]);
  expect(takeFour(reports, "a").map((it) => it.skipped)).toEqual([["file_log"], ["file_log"], ["file_log"], []]);
  reports.withdraw("file_log");
  expect(takeFour(reports, "b").map((it) => it.repeatedRuns)).toEqual([["a"], ["a"], ["a"], []]);
});

test("a skip that is repeated before its report is never reported", () => {
  const reports = new SkipReports();
  reports.add("file_log", [1]);
  reports.withdraw("file_log");
  expect(reports.take("a")).toEqual(NO_NEWS);
});

test("a repair withdraws neither a final report nor that of another receiver", () => {
  const reports = new SkipReports();
  reports.add("file_log/one", [1]);
  reports.finalize("file_log/one");
  reports.take("a");
  reports.add("file_log/one", [1]);
  reports.add("file_log/two", [1]);
  reports.take("b");
  reports.withdraw("file_log/one");
  expect(reports.take("c")).toEqual(NO_NEWS);
  reports.withdraw("file_log/two");
  expect(reports.take("c").repeatedRuns).toEqual(["b"]);
  expect(reports.state.standing).toEqual([]);
});

test("a final report keeps its run from being withdrawn", () => {
  const reports = new SkipReports();
  reports.add("file_log/one", [1]);
  reports.add("file_log/two", [1]);
  reports.finalize("file_log/two");
  reports.take("a");
  reports.take("b");
  reports.withdraw("file_log/one");
  expect(reports.take("b")).toEqual(NO_NEWS);
});

test("a withdrawal ends when its run has a new report", () => {
  const reports = new SkipReports();
  reports.add("file_log", [1]);
  reports.take("a");
  reports.withdraw("file_log");
  reports.add("file_log", [1]);
  expect(takeFour(reports, "a").map((it) => it.repeatedRuns)).toEqual([["a"], [], [], []]);
});
