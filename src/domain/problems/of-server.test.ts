import { expect, test } from "vitest";
import type { Issue } from "../gitops/issue-codes.ts";
import { problemsOfNeeds, withGitErrors } from "./of-server.ts";

const ISSUE = { severity: "error", file: "fleets/edge.yaml", line: 7, message: "unknown key" } as Issue;
const NEED = { kind: "git_error", subject: "git", fleet: null, n: null, says: "", since: null, todo: "" } as const;

test.each([
  ["abcdef0123", [ISSUE], "Commit abcdef0 is invalid at fleets/edge.yaml:7", "myrctl gitops issues"],
  ["abcdef0123", [], "Commit abcdef0 is invalid", null],
  [null, [], "Git sync failed", null],
])("an invalid commit is told from a failed sync: %s %#", (commit, issues, headline, command) => {
  expect(problemsOfNeeds([NEED]).map((it) => withGitErrors(it, commit, issues))).toMatchObject([
    { headline, action: { command } },
  ]);
});
