/** The input of every report format: a revision, its issues, and whether it counts as valid. */
import { createHash } from "node:crypto";
import { isAdvisory, type Issue } from "../../../domain/gitops/issue-codes.ts";
import { isBlocking } from "../../../domain/gitops/validate.ts";
import type { ReadRevision } from "../../repo/revision.ts";
import { safeJson, visible } from "../../../domain/text/unshown.ts";
import { plural } from "../../../domain/plural.ts";

export type Report = {
  revision: Pick<ReadRevision, "label" | "files" | "limits" | "shown" | "rooted" | "git">;
  /** Sorted by file and line. */
  issues: readonly Issue[];
  objects: number;
  /** Warnings count as errors, except advisory ones. */
  strict: boolean;
  /** Codes of warnings that count as errors, advisory or not. */
  failOn?: readonly string[];
};

export const isFailing = (issue: Issue, { strict, failOn = [] }: Report): boolean =>
  isBlocking(issue) || failOn.includes(issue.code) || (strict && !isAdvisory(issue.code));

export const isValid = (report: Report): boolean => !report.issues.some((issue) => isFailing(issue, report));

/** The issue's object and path, such as `Fleet/demo: spec.version`. Parts that the issue lacks are left out. */
export const subjectOf = ({ kind, name, path }: Issue): string => {
  const object = kind === undefined ? "" : name === undefined ? kind : `${kind}/${name}`;
  return [object, path].filter((part) => part !== "").join(": ");
};

/** The issue's path, message and hint on one line, safe to print in a terminal. */
export const messageOf = (issue: Issue): string => {
  const { path, message, hint } = issue;
  return visible(`${path === "" ? "" : `${path}: `}${message}${hint === undefined ? "" : ` (${hint})`}`);
};

export const jsonText = (value: unknown): string => safeJson(value, 2);

/** The summary line at the end of a report. */
export function summaryOf(report: Report): string {
  const errors = report.issues.filter(isBlocking).length;
  const warnings = report.issues.length - errors;
  const found = `${plural(errors, "error")}, ${plural(warnings, "warning")}`;
  if (isValid(report)) return `valid: ${plural(report.objects, "object")}, ${found}`;
  const files = new Set(report.issues.map(({ file }) => file)).size;
  const flag = report.strict ? "--strict" : "--fail-on";
  return `invalid: ${found} in ${plural(files, "file")}${errors === 0 ? ` (${flag}: warnings are errors)` : ""}`;
}

/**
 * A stable fingerprint for each issue. It leaves out line and column, so that inserting a line creates no new issue.
 * Identical issues get distinct fingerprints.
 */
export function fingerprintsOf(report: Report): Map<Issue, string> {
  const seen = new Map<string, number>();
  return new Map(
    report.issues.map((issue) => {
      const { code, kind = "", name = "", path, message } = issue;
      const key = JSON.stringify([code, report.revision.rooted(issue.file), kind, name, path, message]);
      const before = seen.get(key) ?? 0;
      seen.set(key, before + 1);
      return [issue, createHash("sha256").update(`${key}#${before}`).digest("hex").slice(0, 32)];
    }),
  );
}
