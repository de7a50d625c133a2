import { describe, expect, test } from "vitest";
import type { GitStatus } from "../../api/api-types.ts";
import { changeText, excerptLines, syncSummary, issueAsText, issueCounts, objectPath } from "./git-text.ts";

const issue = (severity: "error" | "warning") => ({
  code: "unknown_field",
  severity,
  file: "fleets/edge.yaml",
  line: 12,
  column: 3,
  path: "spec",
  message: "unknown field",
});
const APPLIED = "91d07aa000";
const REJECTED = "4be1c02000";
const git = (more: Partial<GitStatus>): GitStatus => ({
  state: "ok",
  error: null,
  seenCommit: APPLIED,
  appliedCommit: APPLIED,
  appliedAt: "2026-11-28T17:20:00Z",
  appliedAgeS: 60,
  checkedAt: "2026-11-28T17:20:00Z",
  generation: 1,
  rev: 1,
  deliveryWaiting: false,
  author: "kim",
  subject: "raise batch size",
  objects: {},
  head: null,
  issues: [],
  issuesCommit: APPLIED,
  ...more,
});
const rejected = {
  state: "error",
  error: { code: "invalid_revision", message: "the revision has errors" },
  issuesCommit: REJECTED,
  issues: [issue("error"), issue("error"), issue("warning")],
} as const;
const judgedAt = "2026-11-29T01:12:00Z";
const head = { author: "lee", subject: "priority", judgedAt };

test.each<[string, Partial<GitStatus>, string, RegExp, string | null]>([
  ["the head is applied", {}, "ok", /91d07aa\D+$/, null],
  ["it has a warning", { issues: [issue("warning")] }, "ok", /91d07aa.*\n.*1 warning/, null],
  [
    "the head is rejected",
    { ...rejected, issues: [...rejected.issues], seenCommit: REJECTED, head },
    "fail",
    /4be1c02.*2 errors, 1 warning\n.*91d07aa/,
    judgedAt,
  ],
  [
    "a newer commit follows the rejected one",
    { ...rejected, issues: [issue("error")], seenCommit: "aaaaaaaaaa", head },
    "fail",
    /4be1c02.*1 error\n.*91d07aa/,
    null,
  ],
  [
    "the fetch failed",
    { state: "error", error: { code: "sync_failed", message: "no answer" } },
    "fail",
    /no answer.*sync_failed.*91d07aa/,
    null,
  ],
  ["the head is not validated yet", { seenCommit: REJECTED }, "run", /4be1c02\n.*91d07aa/, null],
  ["the first commit is not validated yet", { state: "never", appliedCommit: null }, "run", /91d07aa\n\D+$/, null],
  ["nothing was fetched", { state: "never", appliedCommit: null, seenCommit: null }, "idle", /^\D+$/, null],
])("the sync summary has the expected tone and text when %s", (_name, more, tone, values, rejectedAt) => {
  const summary = syncSummary(git(more));
  expect(summary).toMatchObject({ tone, rejectedAt });
  expect(`${summary.title}\n${summary.detail}`).toMatch(values);
});

test("a capped list of issues is counted as a lower bound", () => {
  expect(issueCounts(Array.from({ length: 1_000 }, () => issue("error")))).toBe("1,000 issues or more");
});

test("an issue as text starts with its location, for editors", () => {
  expect(issueAsText({ ...issue("error"), hint: "write priority" })).toBe(
    "fleets/edge.yaml:12:3: error: unknown field (unknown_field); write priority",
  );
});

test("a commit's changes leave out zeros", () => {
  expect(changeText({ added: 2, changed: 0, removed: 1 })).toBe("2 added, 1 removed");
  expect(changeText({ added: 0, changed: 0, removed: 0 })).toBe("None");
  expect(changeText(null)).toBe("Not recorded");
});

test("an object's path escapes its name", () => {
  expect(objectPath({ kind: "Fleet", name: "a/b" })).toBe("/git/objects/Fleet/a%2Fb");
});

describe("the lines around an issue", () => {
  const marked = (text: string, column: number): string | undefined =>
    excerptLines({ excerpt: { first: 12, lines: [text] }, line: 12, column })[0]?.marked;
  test.each([
    ["  prioritty: 5", 3, "prioritty"],
    ['  target: "0.162.0 x"', 11, '"0.162.0 x"'],
    ["  selector: {a: b}", 13, "{"],
    ["  cut …", 300, ""],
    ["", 1, ""],
  ])("in the line %j, an issue at column %i marks %j", (text, column, word) => expect(marked(text, column)).toBe(word));

  test("keep their numbers and all of their text", () => {
    const lines = excerptLines({ excerpt: { first: 11, lines: ["  a: 1", "  b: 2 # x"] }, line: 12, column: 6 });
    expect(lines).toEqual([
      { n: 11, before: "  a: 1", marked: "", after: "" },
      { n: 12, before: "  b: ", marked: "2", after: " # x" },
    ]);
    expect(excerptLines({ excerpt: null, line: 1, column: 1 })).toEqual([]);
  });
});
