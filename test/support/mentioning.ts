import { expect } from "vitest";

export type Value = string | number | bigint;

/**
 * Matches a message that has each of the values as a whole word or number, in any order and any wording. Where only the
 * wording tells two outcomes apart, use a snapshot: `vitest -u` updates it.
 */
export const mentioning = (...values: readonly Value[]): string => expect.stringMatching(patternOf(values)) as string;

export function patternOf(values: readonly Value[]): RegExp {
  const escaped = values.map((value) => String(value).replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  return new RegExp(`^${escaped.map((value) => `(?=.*(?<![\\w.])${value}(?!\\w|\\.\\d))`).join("")}`, "s");
}
