/** JUnit XML: one test case per file that was read, and one per other file that has an issue. */
import { markInvisible } from "../../../domain/text/unshown.ts";
import { selectFiles, withBase } from "../../../domain/gitops/repository-files.ts";
import type { Issue } from "../../../domain/gitops/issue-codes.ts";
import { isFailing, messageOf, type Report } from "./report.ts";

export function junitOf(report: Report): string {
  const { revision, issues } = report;
  const isFailure = (issue: Issue): boolean => isFailing(issue, report);
  const { objects, samples } = selectFiles(revision.files, revision.limits);
  const read = [...objects, ...samples];
  const files = new Set([...read.map((path) => withBase(revision.limits, path)), ...issues.map(({ file }) => file)]);
  const byFile = Map.groupBy(issues, ({ file }) => file);
  const cases = [...files].toSorted().map((file) => testcase(revision.rooted(file), byFile.get(file) ?? [], isFailure));
  const failures = [...files].filter((file) => byFile.get(file)?.some(isFailure) === true).length;
  const counts = `tests="${files.size}" failures="${failures}" errors="0"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="myrctl validate" ${counts}>`,
    `  <testsuite name="${escapeXml(revision.label)}" ${counts} skipped="0">`,
    ...cases,
    "  </testsuite>",
    "</testsuites>",
  ].join("\n");
}

function testcase(file: string, issues: readonly Issue[], isFailure: (issue: Issue) => boolean): string {
  const open = `    <testcase classname="myrctl.validate" name="${escapeXml(file)}" file="${escapeXml(file)}"`;
  const [failed, noted] = [issues.filter(isFailure), issues.filter((issue) => !isFailure(issue))];
  const [first] = failed;
  if (issues.length === 0) return `${open}/>`;
  const lines = (some: readonly Issue[]): string =>
    escapeXml(
      some.map((it) => `${file}:${it.line}:${it.column}: ${it.severity} ${it.code}: ${messageOf(it)}`).join("\n"),
    );
  return [
    `${open}>`,
    ...(first === undefined
      ? []
      : [
          // One <failure> per test case, because CI systems read only the first.
          `      <failure type="${first.code}" message="${escapeXml(messageOf(first))}${more(failed.length)}">${lines(failed)}</failure>`,
        ]),
    ...(noted.length === 0 ? [] : [`      <system-out>${lines(noted)}</system-out>`]),
    "    </testcase>",
  ].join("\n");
}

const more = (failures: number): string => (failures > 1 ? ` (and ${failures - 1} more)` : "");

const ENTITIES: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&apos;" };

/** Also replaces control characters, because XML 1.0 cannot represent most of them. */
export const escapeXml = (text: string): string =>
  markInvisible(text)
    .toWellFormed()
    // oxlint-disable-next-line no-control-regex -- the pattern must match control characters
    .replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\ufffe\uffff]/g, "\uFFFD")
    .replaceAll(/[&<>"']/g, (char) => ENTITIES[char] ?? char);
