/** What the pages of Git say: the state of the sync in one sentence, an issue as text, the lines around it. Pure. */
import type { GitIssue, GitStatus } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";
import { shortCommit } from "../overview/needs.ts";
import type { AppliedCommit, GitObject, ShownIssue } from "./reads-git.ts";

/** What each kind is for; a total table, so that no kind of the API is forgotten. */
export const KINDS: Record<GitObject["kind"], string> = {
  Fleet: "which collectors it selects, and what they are to run",
  Blueprint: "a collector configuration with parameters",
  RolloutPolicy: "waves, approvals, windows and limits of a rollout",
  Executor: "who carries a new version out",
  Inventory: "facts about hosts, by name",
};
export const isKind = (text: string): text is GitObject["kind"] => Object.hasOwn(KINDS, text);

export const objectPath = ({ kind, name }: { kind: string; name: string }): string =>
  `/git/objects/${encodeURIComponent(kind)}/${encodeURIComponent(name)}`;

/** The status names no more issues than these. */
const NAMED = 1_000;

/** `2 errors, 1 warning` */
export function issuesInWords(issues: readonly Pick<GitIssue, "severity">[]): string {
  if (issues.length >= NAMED) return `${plural(NAMED, "issue")} or more`;
  const errors = issues.filter(({ severity }) => severity === "error").length;
  const warnings = issues.length - errors;
  const parts = [
    ...(errors > 0 ? [plural(errors, "error")] : []),
    ...(warnings > 0 ? [plural(warnings, "warning")] : []),
  ];
  return parts.join(", ") || "no issues";
}

type Said = { sentence: string; since: string | null };

/** The state, why, and what holds meanwhile; `since` is there for a refused commit only. */
export function gitState(git: GitStatus): Said {
  const { state, error, seenCommit, appliedCommit, issuesCommit, issues, head } = git;
  const inForce = appliedCommit === null ? "Nothing is in force yet" : `${shortCommit(appliedCommit)} stays in force`;
  if (error?.code === "invalid_revision") {
    const since = seenCommit === issuesCommit ? (head?.judgedAt ?? null) : null;
    return {
      sentence: `Commit ${shortCommit(issuesCommit)} is not applied: ${issuesInWords(issues)}. ${inForce}.`,
      since,
    };
  }
  if (state === "error")
    return {
      sentence: `The repository could not be read: ${error?.message ?? "no reason recorded"} (${error?.code ?? "unknown"}). ${inForce}.`,
      since: null,
    };
  if (seenCommit === null) return { sentence: "The repository has not been read yet.", since: null };
  if (seenCommit !== appliedCommit)
    return { sentence: `Commit ${shortCommit(seenCommit)} is being validated. ${inForce}.`, since: null };
  const warned = issues.length === 0 ? "" : ` It has ${issuesInWords(issues)}.`;
  return { sentence: `The head of the branch, ${shortCommit(appliedCommit)}, is in force.${warned}`, since: null };
}

/** `2 added, 1 removed`, of objects. */
export function changeInWords(change: AppliedCommit["change"]): string {
  if (change === null) return "not recorded";
  const parts = (["added", "changed", "removed"] as const).filter((part) => change[part] > 0);
  return parts.map((part) => `${number(change[part])} ${part}`).join(", ") || "nothing";
}

/** As `myrctl gitops issues` prints it. */
export const issueAsText = ({ file, line, column, severity, message, code, hint }: GitIssue): string =>
  `${file}:${line}:${column}: ${severity}: ${message} (${code})${hint === undefined ? "" : `; ${hint}`}`;

/** `marked` is what the column points at; empty in the lines around. */
export type ExcerptLine = { n: number; before: string; marked: string; after: string };

/** A quoted text or a word, else the one character. */
const POINTED = /^(?:"[^"]*"|'[^']*'|[^\s:,{}[\]#"']+|\S)/;

export function excerptLines({
  excerpt,
  line,
  column,
}: Pick<ShownIssue, "excerpt" | "line" | "column">): ExcerptLine[] {
  return (excerpt?.lines ?? []).map((text, k) => {
    const n = (excerpt?.first ?? 1) + k;
    const marked = n === line ? (POINTED.exec(text.slice(column - 1))?.[0] ?? "") : "";
    if (marked === "") return { n, before: text, marked, after: "" };
    return { n, before: text.slice(0, column - 1), marked, after: text.slice(column - 1 + marked.length) };
  });
}
