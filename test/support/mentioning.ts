import { expect } from "vitest";

/**
 * Matches a message that has each of the values as a whole word or number, in any order and any wording. Where only the
 * wording tells two outcomes apart, use a snapshot: `vitest -u` updates it.
 */
export function mentioning(...values: readonly (string | number | bigint)[]): string {
  const escaped = values.map((value) => String(value).replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  const pattern = escaped.map((value) => `(?=.*(?<![\\w.])${value}(?!\\w|\\.\\d))`).join("");
  return expect.stringMatching(new RegExp(`^${pattern}`, "s")) as string;
}
