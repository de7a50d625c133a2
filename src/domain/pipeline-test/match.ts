/** Matches records against patterns. A pattern names only the fields that matter. */
import { RE2JS } from "re2js";
import { decodeKey, encodeKey, isLargeInteger, isPlainMap, samePlain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import { valueAt } from "../value-at.ts";
import type { Problem } from "./problem.ts";

const isMatcher = (value: unknown): boolean => isPlainMap(value) && Object.keys(value).some((it) => it.startsWith("$"));

/** Whether the value is a map of fields, rather than one value. */
export const hasFields = (value: unknown): value is Record<string, unknown> =>
  isPlainMap(value) && !isLargeInteger(value) && !isMatcher(value);

/** YAML reads the key of `404: x` as a number, but attribute names are text. */
export const fieldOf = (record: unknown, key: string): unknown => valueAt(record, [encodeKey(String(decodeKey(key)))]);

export function matches(pattern: unknown, actual: unknown): boolean {
  if (pattern === null) return actual === undefined;
  if (Array.isArray(pattern)) {
    const list = actual ?? [];
    return Array.isArray(list) && list.length === pattern.length && pattern.every((it, k) => matches(it, list[k]));
  }
  if (hasFields(pattern))
    return (
      isPlainMap(actual ?? {}) && Object.entries(pattern).every(([key, it]) => matchesField(it, fieldOf(actual, key)))
    );
  if (!isMatcher(pattern)) return samePlain(pattern, actual);
  return Object.entries(pattern as object).every(([name, argument]) => {
    if (name === "$exists") return (actual !== undefined) === argument;
    if (typeof actual !== "string" && typeof actual !== "number") return false;
    const [text, wanted] = [String(actual), String(argument)];
    return name === "$contains" ? text.includes(wanted) : RE2JS.compile(wanted).matcher(text).find();
  });
}

export const isEmptyMap = (value: unknown): boolean => isPlainMap(value) && Object.keys(value).length === 0;

/** An empty map pattern, as in `attributes: {}`, requires an empty map. As a subset match, it would accept anything. */
export const matchesField = (pattern: unknown, actual: unknown): boolean =>
  isEmptyMap(pattern) ? isEmptyMap(actual ?? {}) : matches(pattern, actual);

/** Like `matches`, but ignores the case and type of plain values. */
export function nearlyMatches(pattern: unknown, actual: unknown): boolean {
  if (matchesField(pattern, actual)) return true;
  if (hasFields(pattern))
    return (
      !isEmptyMap(pattern) && Object.entries(pattern).every(([key, it]) => nearlyMatches(it, fieldOf(actual, key)))
    );
  const arePlain = [pattern, actual].every((it) => it !== undefined && typeof it !== "object");
  return arePlain && String(pattern).toLowerCase() === String(actual).toLowerCase();
}

/** Validates matchers, because a misspelled one would match nothing and so always pass under `excludes`. */
export function matcherProblems(value: unknown, path: Path): Problem[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => matcherProblems(item, [...path, index]));
  if (!isPlainMap(value)) return [];
  if (!isMatcher(value)) return Object.entries(value).flatMap(([key, it]) => matcherProblems(it, [...path, key]));
  return Object.entries(value).flatMap(([name, argument]) => {
    const problem = argumentProblem(name, argument);
    return problem === undefined ? [] : [{ path: [...path, name], message: `${name} ${problem}` }];
  });
}

function argumentProblem(name: string, argument: unknown): string | undefined {
  if (name === "$exists") return typeof argument === "boolean" ? undefined : "must be true or false";
  if (name !== "$contains" && name !== "$matches") return "is not a matcher. Use $contains, $matches or $exists";
  if (typeof argument !== "string" || argument === "") return "must be text that is not empty";
  try {
    if (name === "$matches") RE2JS.compile(argument);
    return undefined;
  } catch (error) {
    return `is not an RE2 expression: ${(error as Error).message}`;
  }
}

/**
 * Pairs as many patterns as possible with distinct records (maximum bipartite matching), so a loose pattern does not
 * take the only record of a stricter one. Returns a map from record index to pattern index.
 */
export function assign(patterns: readonly unknown[], records: readonly unknown[]): Map<number, number> {
  const candidates = patterns.map((pattern) => records.flatMap((record, k) => (matches(pattern, record) ? [k] : [])));
  const owners = new Map<number, number>();
  const place = (pattern: number, tried: Set<number>): boolean => {
    const canFree = (record: number): boolean =>
      !tried.has(record) && place(owners.get(record) ?? -1, tried.add(record));
    const own = candidates[pattern] ?? [];
    const record = own.find((it) => !owners.has(it)) ?? own.find(canFree);
    if (record !== undefined) owners.set(record, pattern);
    return record !== undefined;
  };
  for (const index of patterns.keys()) place(index, new Set());
  return owners;
}

/** How many of the pattern's values the record has. */
export const likeness = (pattern: unknown, actual: unknown): number =>
  hasFields(pattern)
    ? Object.entries(pattern).reduce((sum, [key, it]) => sum + likeness(it, fieldOf(actual, key)), 0)
    : Number(matches(pattern, actual));
