/** The parts of a text that are secret, and their replacement. */
import type { Certainty } from "./names.ts";

export const MASK = "[masked]";
/** What `import` writes in place of a secret in a comment. */
export const REMOVED = "REMOVED";

export type Range = { start: number; end: number };
/** `defaultOf` is set for a secret in the default of `${env:NAME:-default}`. It is the range of that reference. */
export type Span = Range & { certainty: Certainty; defaultOf?: Range & { variable: string } };

export const isCertain = ({ certainty }: Span): boolean => certainty === "certain";

export const shifted = <T extends Range>(range: T, by: number): T => ({
  ...range,
  start: range.start + by,
  end: range.end + by,
});

/** Each match of a pattern with the flags `dg`, or its first group if it has one. */
export const spansOf = (text: string, pattern: RegExp, certainty: Certainty): Span[] =>
  text.search(pattern) < 0
    ? []
    : Array.from(text.matchAll(pattern), ({ indices }) => {
        const [start, end] = indices?.[1] ?? indices?.[0] ?? [0, 0];
        return { start, end, certainty };
      });

/** Sorts the ranges, and joins those that touch. */
export function merged<T extends Range>(ranges: readonly T[]): T[] {
  const result: T[] = [];
  for (const range of ranges.toSorted((a, b) => a.start - b.start)) {
    const last = result.at(-1);
    if (last !== undefined && range.start <= last.end) last.end = Math.max(last.end, range.end);
    else if (range.end > range.start) result.push({ ...range });
  }
  return result;
}

export function replaceRanges<T extends Range>(
  text: string,
  ranges: readonly T[],
  replace: (part: string, range: T) => string = () => MASK,
): string {
  let result = "";
  let from = 0;
  for (const range of merged(ranges)) {
    result += text.slice(from, range.start) + replace(text.slice(range.start, range.end), range);
    from = range.end;
  }
  return result + text.slice(from);
}

/** The match of a sticky pattern at `at`, or an empty string. */
export function matchAt(pattern: RegExp, text: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? "";
}

/** Shorter secrets are not searched for, because they would match unrelated text. */
export const MIN_KNOWN_CHARS = 6;

/** Finds any of the values in one pass over a text. */
export function valueFinder(values: Iterable<string>): (text: string) => Range[] {
  const all = new Set([...values].filter(({ length }) => length >= MIN_KNOWN_CHARS));
  const lengths = new Map<string, number[]>();
  for (const [head, alike] of Map.groupBy(all, (value) => value.slice(0, MIN_KNOWN_CHARS)))
    lengths.set(
      head,
      [...new Set(alike.map(({ length }) => length))].toSorted((a, b) => b - a),
    );
  return (text) => {
    const found: Range[] = [];
    for (let start = 0; all.size > 0 && start < text.length;) {
      const candidates = lengths.get(text.slice(start, start + MIN_KNOWN_CHARS));
      const length = candidates?.find((it) => start + it <= text.length && all.has(text.slice(start, start + it)));
      if (length !== undefined) found.push({ start, end: start + length });
      start += length ?? 1;
    }
    return found;
  };
}
