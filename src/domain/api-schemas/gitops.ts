/** API schemas for the Git sync status, applied commits and validation issues. */
import { z } from "zod";
import { ISSUE_CODES } from "../gitops/issue-codes.ts";
import { codedError, openEnum } from "./codes.ts";
import { ordCursor, time, timeOrNull } from "./common.ts";

export const issue = z.object({
  code: openEnum(Object.keys(ISSUE_CODES)).describe("Stable code that programs can rely on."),
  severity: z.enum(["error", "warning"]),
  kind: z.string().optional(),
  name: z.string().optional(),
  file: z.string(),
  line: z.int(),
  column: z.int(),
  path: z.string(),
  message: z.string(),
  hint: z.string().optional(),
  team: z
    .string()
    .optional()
    .describe(
      "Set for a violation of the rules for teams. An error withholds this team's changes, and the rest of the revision is applied.",
    ),
});

export const withheldChanges = z.object({
  team: z.string().describe("A team, `shared` for the shared folders, or `unowned` for all other files."),
  fleets: z.array(z.string()).describe("Its fleets, which stay as they were applied before."),
  message: z.string(),
  todo: z.string(),
});

const hiddenErrors = z
  .int()
  .exactOptional()
  .describe("Errors in other fleets' files that keep the revision from being applied. Absent if there are none.");

export const gitopsStatus = z.object({
  state: z.enum(["never", "ok", "error"]),
  configured: z.boolean().exactOptional().describe("False if the server has no repository, and otherwise absent."),
  error: codedError.nullable(),
  seenCommit: z.string().nullable().describe("Head of the branch at the last fetch."),
  appliedCommit: z.string().nullable().describe("Commit of the applied snapshot."),
  appliedAt: timeOrNull,
  appliedAgeS: z.int().nullable().describe("Age of the applied snapshot in seconds."),
  checkedAt: timeOrNull,
  generation: z.int(),
  rev: z.int().describe("Increases with every change. Events carry the same number."),
  deliveryWaiting: z.boolean().describe("True if a webhook delivery is waiting for the next fetch."),
  author: z.string().nullable(),
  subject: z.string().nullable(),
  objects: z.record(z.string(), z.int()).describe("Number of applied objects per kind."),
  head: z
    .object({ author: z.string(), subject: z.string(), judgedAt: timeOrNull })
    .nullable()
    .describe(
      "Details of `seenCommit`. Null if it has not been validated yet. Author and subject are empty for a caller with only fleet roles.",
    ),
  issues: z.array(issue).describe("The first 1,000 issues of the most recently validated revision."),
  issuesCommit: z.string().nullable(),
  hiddenErrors,
  withheld: z
    .array(withheldChanges)
    .exactOptional()
    .describe("The teams whose changes the applied snapshot leaves out. Absent if there are none."),
});
export type GitopsStatus = z.output<typeof gitopsStatus>;

export const appliedCommits = z.object({
  items: z
    .array(
      z.object({
        commit: z.string(),
        generation: z.int(),
        author: z.string(),
        subject: z.string(),
        appliedAt: time,
        inForce: z.boolean(),
        objects: z.int(),
        change: z
          .object({ added: z.int(), changed: z.int(), removed: z.int() })
          .nullable()
          .describe("Null if unknown for this commit."),
      }),
    )
    .describe("Applied commits that are still retained, newest first."),
  next: z.string().nullable(),
});
export const appliedCommitsQuery = z.object({
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(200).default(50),
});
const excerpt = z
  .object({ first: z.int().describe("Number of the first line, starting at 1."), lines: z.array(z.string()) })
  .nullable()
  .describe("The surrounding lines at that commit, with likely secrets masked. Null if none are stored.");
const count = z.record(z.string(), z.int());
export const gitopsIssues = z.object({
  commit: z
    .string()
    .nullable()
    .describe("The rejected revision, or else the applied one. Null if none has been validated yet."),
  items: z.array(issue.extend({ n: z.int().describe("Position in the unfiltered list."), excerpt })),
  next: z.string().nullable(),
  matching: z.int().describe("Number of issues that match the filters."),
  facets: z
    .object({ severity: count, code: count, file: count.describe("The 200 files with the most issues.") })
    .describe("Counts across all issues that the caller may read."),
  hiddenErrors,
});
export const gitopsIssuesQuery = z.object({
  severity: z.enum(["error", "warning"]).optional(),
  code: z.string().max(64).optional(),
  file: z.string().max(500).optional(),
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(1_000).default(1_000),
});

export const syncAsked = z.object({
  accepted: z.boolean(),
  at: time,
  note: z.string().describe("When the sync starts."),
});
