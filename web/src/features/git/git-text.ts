/** Labels, summaries and paths for the Git pages. */
import type { GitIssue, GitStatus } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";
import type { Tone } from "../../format/status.ts";
import { sentence } from "../fleets/fleet-status.ts";
import type { AppliedCommit, GitObject, ShownIssue } from "./reads-git.ts";

export const KINDS: Record<GitObject["kind"], string> = {
  Fleet: "Selects collectors and sets their blueprint and version",
  Blueprint: "A collector configuration template",
  RolloutPolicy: "Waves, approvals, windows and thresholds of rollouts",
  Executor: "Installs collector versions",
  Inventory: "Labels and parameters of hosts, by name",
};
export const isKind = (text: string): text is GitObject["kind"] => Object.hasOwn(KINDS, text);

export const shortCommit = (commit: string): string => commit.slice(0, 7);

export const objectPath = ({ kind, name }: { kind: string; name: string }): string =>
  `/git/objects/${encodeURIComponent(kind)}/${encodeURIComponent(name)}`;

/** The sync status and a plan list at most this many issues. */
const MAX_ISSUES = 1_000;

/** Counts issues by severity, such as `2 errors, 1 warning`. */
export function issueCounts(issues: readonly Pick<GitIssue, "severity">[]): string {
  if (issues.length >= MAX_ISSUES) return `${plural(MAX_ISSUES, "issue")} or more`;
  const errors = issues.filter(({ severity }) => severity === "error").length;
  const warnings = issues.length - errors;
  const parts = [
    ...(errors > 0 ? [plural(errors, "error")] : []),
    ...(warnings > 0 ? [plural(warnings, "warning")] : []),
  ];
  return parts.join(", ") || "no issues";
}

/** `rejectedAt` is set only while the rejected commit is the head of the branch. */
export type SyncSummary = { tone: Tone; title: string; detail: string; rejectedAt: string | null };

export function syncSummary(git: GitStatus): SyncSummary {
  const { state, error, seenCommit, appliedCommit, issuesCommit, issues, head } = git;
  const applied =
    appliedCommit === null ? "No commit is applied yet." : `Commit ${shortCommit(appliedCommit)} stays applied.`;
  const summary = (tone: Tone, title: string, detail: string): SyncSummary => ({
    tone,
    title,
    detail,
    rejectedAt: null,
  });
  const hidden =
    git.hiddenErrors === undefined ? [] : [`${plural(git.hiddenErrors, "error")} in the files of other fleets`];
  const counts = [...(issues.length === 0 && hidden.length > 0 ? [] : [issueCounts(issues)]), ...hidden].join(", ");
  if (git.configured === false && state === "never")
    return summary(
      "idle",
      "No Git repository",
      "Watching collectors needs none. To manage hosts, create one with myrctl init DIR. Then restart myriarchd standalone with --git DIR, or set gitops.url.",
    );
  if (error?.code === "invalid_revision" && issuesCommit !== null)
    return {
      ...summary("fail", `Commit ${shortCommit(issuesCommit)} was rejected: ${counts}`, applied),
      rejectedAt: seenCommit === issuesCommit ? (head?.judgedAt ?? null) : null,
    };
  if (state === "error")
    return summary(
      "fail",
      "Git sync failed",
      error === null ? applied : `${error.message} (${error.code}). ${applied}`,
    );
  if (seenCommit === null) return summary("idle", "Waiting for the first fetch", applied);
  if (seenCommit !== appliedCommit) return summary("run", `Validating commit ${shortCommit(seenCommit)}`, applied);
  if (git.withheld !== undefined)
    return summary(
      "fail",
      `Commit ${shortCommit(seenCommit)} is applied only in part`,
      git.withheld.map(({ message }) => sentence(message)).join(" "),
    );
  const detail = `It was the head of the branch at the last fetch, and has ${issueCounts(issues)}.`;
  return summary("ok", `Commit ${shortCommit(seenCommit)} is applied`, detail);
}

/** Summarizes a commit's object changes, such as `2 added, 1 removed`. */
export function changeText(change: AppliedCommit["change"]): string {
  if (change === null) return "Not recorded";
  const parts = (["added", "changed", "removed"] as const).filter((part) => change[part] > 0);
  return parts.map((part) => `${number(change[part])} ${part}`).join(", ") || "None";
}

/** Formats an issue as `myrctl gitops issues` does. */
export const issueAsText = ({ file, line, column, severity, message, code, hint }: GitIssue): string =>
  `${file}:${line}:${column}: ${severity}: ${message} (${code})${hint === undefined ? "" : `; ${hint}`}`;

/** `marked` is the text at the issue's column. It is empty in the surrounding lines. */
export type ExcerptLine = { n: number; before: string; marked: string; after: string };

/** A quoted string, a word, or else one character. */
const TOKEN = /^(?:"[^"]*"|'[^']*'|[^\s:,{}[\]#"']+|\S)/;

export function excerptLines({
  excerpt,
  line,
  column,
}: Pick<ShownIssue, "excerpt" | "line" | "column">): ExcerptLine[] {
  return (excerpt?.lines ?? []).map((text, k) => {
    const n = (excerpt?.first ?? 1) + k;
    const marked = n === line ? (TOKEN.exec(text.slice(column - 1))?.[0] ?? "") : "";
    if (marked === "") return { n, before: text, marked, after: "" };
    return { n, before: text.slice(0, column - 1), marked, after: text.slice(column - 1 + marked.length) };
  });
}
