/** Short descriptions of failures, repeated at the end of a long run: the end of its output may be all that is kept. */
import { stripVTControlCharacters } from "node:util";

const LINES = 14;
const LINE_LENGTH = 200;
/** The character limit for all failures together. */
const SUMMARY_LENGTH = 8_000;

/** Node.js warns of leaks in this form. A passing test does not hide that. */
export const NODE_WARNING = /^\(node:\d+\) (?!Experimental).*Warning: .*/m;

const linesOf = (text: string): string[] =>
  stripVTControlCharacters(text)
    .split("\n")
    .filter((line) => line.trim() !== "");

/** A title line, and the first lines of `detail`. */
export const describeFailure = (title: string, detail = ""): string =>
  [`FAILED ${title}`, ...linesOf(detail).slice(0, LINES)].map((line) => line.slice(0, LINE_LENGTH)).join("\n    ");

/** For a program's output, where the cause comes last. */
export const lastLines = (output: string): string => linesOf(output).slice(-LINES).join("\n");

/** Every failure gets an equal share of the space, and at least its title. Those that do not fit are counted. */
export function summarizeFailures(failures: readonly string[]): string[] {
  const shown = failures.slice(0, SUMMARY_LENGTH / LINE_LENGTH);
  const omitted = failures.length - shown.length;
  return [
    ...shown.map((failure) => failure.slice(0, SUMMARY_LENGTH / shown.length)),
    ...(omitted > 0 ? [`and ${omitted} more failures`] : []),
  ];
}
