/** Diffs two rendered configurations. Provides a fingerprint for grouping equal changes, and masked text for users. */
import { FILE_HEADERS_ONLY, formatPatch, structuredPatch, type StructuredPatch, type StructuredPatchHunk } from "diff";
import { MAX_READ, maskedText } from "../gitops/excerpt.ts";
import type { Flows } from "../secrets/place.ts";

type Sides = { before: readonly string[]; after: readonly string[] };
/** `at` is the line's index in `before` for a removed line, and in `after` for any other. */
type Row = { mark: string; side: keyof Sides; at: number };
type Hunk = Omit<StructuredPatchHunk, "lines"> & { rows: Row[] };
export type ConfigDiff = { hunks: Hunk[]; lines: Sides };
export type ShownDiff = { diff: string; added: number; removed: number; truncated: boolean };

/** The search is quadratic in the number of changed lines. Beyond this, the whole text counts as replaced. */
const MAX_EDITS = 500;
const MAX_SHOWN_CHARS = 64 * 1024;

const linesOf = (text: string): string[] => (text === "" ? [] : text.replace(/\r?\n$/, "").split(/\r?\n/));

/** Compares the unmasked texts, so that a changed secret still shows as a changed line. */
export function diffConfigs(before: string, after: string): ConfigDiff {
  const lines = { before: linesOf(before), after: linesOf(after) };
  const options = { context: 3, maxEditLength: MAX_EDITS };
  const patch = before === "" ? undefined : structuredPatch("", "", before, after, "", "", options);
  return { lines, hunks: (patch?.hunks ?? [replacement(lines)]).map(withRows) };
}

/** A higher limit than `MAX_EDITS`, for a single diff that a user requested. */
const MAX_REQUESTED_EDITS = 2_000;

export function boundedPatch(oldFileName: string, newFileName: string, before: string, after: string): StructuredPatch {
  const options = { context: 3, maxEditLength: MAX_REQUESTED_EDITS };
  const patch = structuredPatch(oldFileName, newFileName, before, after, undefined, undefined, options);
  if (patch !== undefined) return patch;
  const hunks = [replacement({ before: linesOf(before), after: linesOf(after) })];
  return { oldFileName, newFileName, oldHeader: undefined, newHeader: undefined, hunks };
}

const replacement = ({ before, after }: Sides): StructuredPatchHunk => ({
  oldStart: 1,
  oldLines: before.length,
  newStart: 1,
  newLines: after.length,
  lines: [...before.map((line) => `-${line}`), ...after.map((line) => `+${line}`)],
});

function withRows({ lines, ...range }: StructuredPatchHunk): Hunk {
  let before = range.oldStart - 1;
  let after = range.newStart - 1;
  const rows: Row[] = [];
  for (const line of lines) {
    const mark = line.charAt(0);
    if (mark === "-") rows.push({ mark, side: "before", at: before++ });
    else if (mark === "+" || mark === " ") rows.push({ mark, side: "after", at: after++ });
    if (mark === " ") before++;
  }
  return { ...range, rows };
}

/** The same difference with secrets masked. Masking keeps the number of lines. */
export function maskDiff({ hunks, lines }: ConfigDiff, flows?: Flows): ConfigDiff {
  const mask = (side: readonly string[]): string[] =>
    maskedText(side.join("\n"), flows)
      .split("\n")
      .map((line, at) => ((side[at]?.length ?? 0) > MAX_READ ? `${line} …` : line));
  return { hunks, lines: { before: mask(lines.before), after: mask(lines.after) } };
}

/** Whether masking cuts off the end of a changed line. */
export const hasOverlongChange = ({ hunks, lines }: ConfigDiff): boolean =>
  hunks.some(({ rows }) =>
    rows.some(({ mark, side, at }) => mark !== " " && (lines[side][at]?.length ?? 0) > MAX_READ),
  );

/**
 * Identifies a change by its changed lines and their parent YAML keys. Line numbers and unchanged neighbors do not
 * count, except for the item before a list item: the order of a pipeline's processors matters.
 */
export function fingerprintOf({ hunks, lines }: ConfigDiff): string {
  const parents = { before: parentFinder(lines.before), after: parentFinder(lines.after) };
  const parts: string[] = [];
  let previous = " ";
  for (const { mark, side, at } of hunks.flatMap(({ rows }) => rows)) {
    if (mark !== " " && mark !== previous) parts.push(...parents[side](at).map((line) => `@${line}`));
    if (mark !== " ") parts.push(`${mark}${lines[side][at] ?? ""}`);
    previous = mark;
  }
  return parts.join("\n");
}

/**
 * Returns the less indented lines above a line, and the previous item if the line is a list item. Call it with ascending
 * indexes: it reads each line once.
 */
function parentFinder(lines: readonly string[]): (at: number) => string[] {
  const open: { indent: number; line: string }[] = [];
  let next = 0;
  let sibling: string[] = [];
  return (at) => {
    for (; next <= at; next++) {
      const line = lines[next] ?? "";
      const indent = line.length - line.trimStart().length;
      while ((open.at(-1)?.indent ?? -1) > indent) open.pop();
      const previous = open.at(-1)?.indent === indent ? open.pop() : undefined;
      sibling = previous !== undefined && line.startsWith("- ", indent) ? [previous.line] : [];
      open.push({ indent, line });
    }
    return [...open.slice(0, -1).map(({ line }) => line), ...sibling];
  };
}

const withText = ({ rows, ...range }: Hunk, lines: Sides): StructuredPatchHunk => ({
  ...range,
  lines: rows.map(({ mark, side, at }) => `${mark}${lines[side][at] ?? ""}`),
});

/**
 * Replaces the lines of a patch between unmasked texts with those of the masked `before` and `after`. A changed secret
 * still shows as a changed line.
 */
export function withLinesOf(patch: StructuredPatch, before: string, after: string): StructuredPatch {
  const lines = { before: linesOf(before), after: linesOf(after) };
  return { ...patch, hunks: patch.hunks.map((hunk) => withText(withRows(hunk), lines)) };
}

/** A unified diff of bounded size. The counts cover the whole difference. */
export function showDiff({ hunks, lines }: ConfigDiff): ShownDiff {
  const shown = hunks.map((hunk) => withText(hunk, lines));
  const names = { oldFileName: "before", newFileName: "after", oldHeader: undefined, newHeader: undefined };
  const text = formatPatch({ ...names, hunks: shown }, FILE_HEADERS_ONLY);
  const truncated = text.length > MAX_SHOWN_CHARS;
  const count = (sign: string): number => hunks.flatMap(({ rows }) => rows).filter(({ mark }) => mark === sign).length;
  return {
    diff: truncated ? text.slice(0, text.lastIndexOf("\n", MAX_SHOWN_CHARS - 1) + 1) : text,
    added: count("+"),
    removed: count("-"),
    truncated,
  };
}
