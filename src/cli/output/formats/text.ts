/** The validation report as text, grouped by file. Each issue has its source line, a caret, a hint and a fix. */
import { ISSUE_CODES, type Issue } from "../../../domain/gitops/issue-codes.ts";
import { withBase } from "../../../domain/gitops/repository-files.ts";
import { isBlocking } from "../../../domain/gitops/validate.ts";
import { decodeText } from "../../../domain/text/decode.ts";
import { visible, widthOf, type Paint } from "../terminal.ts";
import { isValid, subjectOf, summaryOf, type Report } from "./report.ts";
import { flowsOfFiles } from "../../../domain/gitops/known-secrets.ts";
import type { Flows } from "../../../domain/secrets/place.ts";
import { maskedLines, type MaskedLine } from "../../../domain/secrets/yaml.ts";

/** The report, ending with the summary line. */
export function textOf(report: Report, paint: Paint): string {
  const groups = Map.groupBy(report.issues, ({ file }) => file);
  const flows = flowsOfFiles(groups.size === 0 ? [] : report.revision.files);
  const blocks = [...groups].flatMap(([file, issues]) => {
    const lines = linesOf(report, file, flows);
    const gutter = Math.max(...issues.map(({ line }) => String(line).length));
    const found = issues.map((issue) => issueText(issue, lines, gutter, paint));
    return [[paint("bold", visible(report.revision.shown(file))), ...found].join("\n\n")];
  });
  const summary = paint(isValid(report) ? "green" : "red", summaryOf(report));
  return [...blocks, summary].join("\n\n");
}

function issueText(issue: Issue, lines: readonly MaskedLine[], gutter: number, paint: Paint): string {
  const { line, column, severity, code, message, hint } = issue;
  const place = paint("cyan", `${line}:${column}`);
  const title = `  ${place}  ${paint(isBlocking(issue) ? "red" : "yellow", severity)} ${code}: ${visible(message)}`;
  const subject = subjectOf(issue);
  const notes = [
    ...(subject === "" ? [] : [`in ${visible(subject)}`]),
    ...(hint === undefined ? [] : [`hint: ${visible(hint)}`]),
    `fix: ${ISSUE_CODES[code].todo}`,
  ];
  const margin = " ".repeat(gutter + 4);
  return [
    title,
    ...excerpt(lines, issue, gutter, paint),
    ...notes.map((note) => `${margin}${paint("dim", "=")} ${note}`),
  ].join("\n");
}

/**
 * The source line, with carets under the issue's position. Empty if there is no text, as for a symlink or a missing
 * file.
 */
function excerpt(lines: readonly MaskedLine[], { line, column }: Issue, gutter: number, paint: Paint): string[] {
  const source = lines[line - 1];
  if (source === undefined || source.text.trim() === "") return [];
  const { text } = source;
  const at = Math.min(source.positionOf(column - 1), text.length);
  const from = text.length <= WIDTH ? 0 : Math.max(0, at - WIDTH / 2);
  const shown = (part: string): string => visible(part.replaceAll("\t", TAB));
  const before = shown((from > 0 ? "…" : "") + text.slice(from, at));
  const rest = text.slice(at, from + WIDTH);
  const after = shown(rest) + (from + WIDTH < text.length ? "…" : "");
  const marked = WORD.exec(rest)?.[0] ?? "";
  const carets = "^".repeat(Math.max(1, widthOf(shown(marked))));
  const bar = paint("dim", "|");
  const number = paint("dim", String(line).padStart(gutter));
  return [
    `    ${number} ${bar} ${before}${after}`,
    `    ${" ".repeat(gutter)} ${bar} ${" ".repeat(widthOf(before))}${paint("red", carets)}`,
  ];
}
const WIDTH = 120;
/** Replaces tabs, whose width in a terminal depends on their column, so that the caret lines up. */
const TAB = "    ";
/** What the caret underlines: the word or the quoted text at the place. */
const WORD = /^(?:"[^"]*"|'[^']*'|[\p{L}\p{N}_./$-]+)/u;

/** The file's masked lines. They come from the validated bytes, so no file is read again and no symlink is followed. */
function linesOf({ revision }: Report, file: string, flows: Flows): MaskedLine[] {
  const found = revision.files.find(({ path }) => withBase(revision.limits, path) === file);
  if (found?.bytes === undefined) return [];
  return maskedLines(decodeText(found.bytes), flows);
}
