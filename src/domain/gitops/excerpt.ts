/** Files and configurations as the web UI shows them: masked, and with lines of bounded length. */
import type { Flows } from "../secrets/place.ts";
import { maskEveryValue, maskYaml } from "../secrets/yaml.ts";

/** `first` is the 1-based number of the first line. */
export type Excerpt = { first: number; lines: string[] };

/** Lines of context before and after the line. */
const AROUND = 2;
const MAX_LINE = 300;
/** The rest of a longer line is not shown. */
export const MAX_READ = 2_000;
/**
 * Characters per line that are searched for secrets. Far more than is shown, because a truncated secret may be missed.
 */
const MAX_SEARCHED = 64 * 1024;

/** `lines` must come from `readableLines`. Undefined if the line does not exist. */
export function excerptOf(lines: readonly string[], line: number): Excerpt | undefined {
  if (line < 1 || line > lines.length) return undefined;
  const first = Math.max(1, line - AROUND);
  return { first, lines: lines.slice(first - 1, line + AROUND).map(cut) };
}

/** Releases up to 0.2.0 stored excerpts without `isMasked`. Their detector missed many secrets. */
export type StoredExcerpt = Excerpt & { isMasked?: true };

export const shownExcerpt = ({ first, lines, isMasked }: StoredExcerpt): Excerpt => ({
  first,
  lines: isMasked === true ? lines : maskEveryValue(lines.join("\n")).split("\n"),
});

const cut = (line: string): string => (line.length > MAX_LINE ? `${line.slice(0, MAX_LINE)} …` : line);

export const maskedText = (text: string, flows?: Flows): string =>
  cutLines(maskYaml(cutLines(text, MAX_SEARCHED), flows), MAX_READ);

const cutLines = (text: string, length: number): string =>
  text
    .split(/\r?\n/)
    .map((line) => line.slice(0, length))
    .join("\n");

export const readableLines = (text: string, flows?: Flows): string[] =>
  maskedText(text, flows).replace(/\n$/, "").split("\n");
