import { describe, expect, test } from "vitest";
import type { GitStatus } from "../../api/api-types.ts";
import { changeInWords, excerptLines, gitState, issueAsText, issuesInWords, objectPath } from "./git-words.ts";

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
const REFUSED = "4be1c02000";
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
const refused = {
  state: "error",
  error: { code: "invalid_revision", message: "the revision has errors" },
  issuesCommit: REFUSED,
  issues: [issue("error"), issue("error"), issue("warning")],
} as const;
const judgedAt = "2026-11-29T01:12:00Z";
const head = { author: "lee", subject: "priority", judgedAt };

describe("the state in one sentence", () => {
  test.each<[string, Partial<GitStatus>, string, string | null]>([
    ["all is applied", {}, "The head of the branch, 91d07aa, is in force.", null],
    [
      "with a warning",
      { issues: [issue("warning")] },
      "The head of the branch, 91d07aa, is in force. It has 1 warning.",
      null,
    ],
    [
      "refused",
      { ...refused, issues: [...refused.issues], seenCommit: REFUSED, head },
      "Commit 4be1c02 is not applied: 2 errors, 1 warning. 91d07aa stays in force.",
      judgedAt,
    ],
    [
      "refused, and a newer one was seen since",
      { ...refused, issues: [issue("error")], seenCommit: "aaaaaaaaaa", head },
      "Commit 4be1c02 is not applied: 1 error. 91d07aa stays in force.",
      null,
    ],
    [
      "not reachable",
      { state: "error", error: { code: "sync_failed", message: "no answer" } },
      "The repository could not be read: no answer (sync_failed). 91d07aa stays in force.",
      null,
    ],
    ["fetched just now", { seenCommit: REFUSED }, "Commit 4be1c02 is being validated. 91d07aa stays in force.", null],
    [
      "the very first",
      { state: "never", appliedCommit: null },
      "Commit 91d07aa is being validated. Nothing is in force yet.",
      null,
    ],
    [
      "never read",
      { state: "never", appliedCommit: null, seenCommit: null },
      "The repository has not been read yet.",
      null,
    ],
  ])("%s", (_name, more, sentence, since) => expect(gitState(git(more))).toEqual({ sentence, since }));
});

test("issues are counted in words, and as many as the server names are at least as many", () => {
  expect(issuesInWords([])).toBe("no issues");
  expect(issuesInWords(Array.from({ length: 1_000 }, () => issue("error")))).toMatchInlineSnapshot(
    `"1,000 issues or more"`,
  );
});

test("an issue as text names the place first, so that editors find it", () => {
  expect(issueAsText({ ...issue("error"), hint: "write priority" })).toBe(
    "fleets/edge.yaml:12:3: error: unknown field (unknown_field); write priority",
  );
});

test("a change of objects names only what there is", () => {
  expect(changeInWords({ added: 2, changed: 0, removed: 1 })).toBe("2 added, 1 removed");
  expect(changeInWords({ added: 0, changed: 0, removed: 0 })).toBe("nothing");
  expect(changeInWords(null)).toBe("not recorded");
});

test("an object's address holds whatever a name holds", () => {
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
  ])("%j at column %i marks %j", (text, column, word) => expect(marked(text, column)).toBe(word));

  test("keep their numbers and all of their text", () => {
    const lines = excerptLines({ excerpt: { first: 11, lines: ["  a: 1", "  b: 2 # x"] }, line: 12, column: 6 });
    expect(lines).toEqual([
      { n: 11, before: "  a: 1", marked: "", after: "" },
      { n: 12, before: "  b: ", marked: "2", after: " # x" },
    ]);
    expect(excerptLines({ excerpt: null, line: 1, column: 1 })).toEqual([]);
  });
});
