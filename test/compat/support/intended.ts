/** Compares the breaks that a check finds with the list in ../intended-breaks.ts, and that list with the changelog. */
import type { CommandLine } from "./answers.ts";
import type { AREAS } from "./names.ts";

/** A check of programs.test.ts, or a recorded command line. */
export type Check = (typeof AREAS)[number] | "required" | "openapi" | "files" | CommandLine;

export type IntendedBreak = {
  /** The words of the changelog's Unreleased section that tell users what to do. */
  changelog: string;
  /** The lines that each check reports for this break. */
  breaks: Partial<Record<Check, readonly string[]>>;
};

type Differences = { unlisted: string[]; noLongerOccurring: string[] };
export const AS_LISTED: Differences = { unlisted: [], noLongerOccurring: [] };

export function differences(list: readonly IntendedBreak[], check: Check, found: readonly string[]): Differences {
  const listed = list.flatMap(({ breaks }) => breaks[check] ?? []);
  return {
    unlisted: found.filter((line) => !listed.includes(line)),
    noLongerOccurring: listed.filter((line) => !found.includes(line)),
  };
}

/** The `changelog` texts of the entries that list no break, or one of a check that does not run. */
export const unchecked = (list: readonly IntendedBreak[], checks: readonly string[]): string[] =>
  list
    .filter(({ breaks }) => {
      const entries = Object.entries(breaks);
      return entries.length === 0 || entries.some(([check, lines]) => !checks.includes(check) || !lines?.length);
    })
    .map(({ changelog }) => changelog);

/** The `changelog` texts that the Unreleased section lacks. */
export function unexplained(list: readonly IntendedBreak[], changelog: string): string[] {
  const section = changelog.split(/^## /m).find((text) => text.startsWith("Unreleased\n")) ?? "";
  return list.map((it) => it.changelog).filter((text) => text.trim() === "" || !section.includes(text));
}
