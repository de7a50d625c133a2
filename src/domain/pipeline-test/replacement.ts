/**
 * Every component that a test changes or leaves out is described as a `Replacement`. Its notes come from comparing the
 * two sets of settings, so a setting that differs without a rule is reported too.
 */
import { parseDuration } from "../gitops/duration.ts";
import { samePlain, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import { scalarOf } from "./references.ts";

/** Returns how a host would treat this input differently, if it would. It also runs when the setting is not written. */
export type Check = (value: Plain | undefined) => string | false | undefined;
/** A check, or the reason why no input depends on the setting. */
export type Rule = Check | { harmless: string };
export type Rules = Record<string, Rule>;

export type Replacement = {
  /** Such as `processor tail_sampling`. */
  owner: string;
  onHost: PlainMap;
  inTest: PlainMap;
  rules: Rules;
  /** If set, settings without a rule get no note. The text gives the reason why they are harmless. */
  otherwise?: string;
};

/** Notes name settings, but never quote the input's data. */
export function notesOf({ owner, onHost, inTest, rules, otherwise }: Replacement): string[] {
  return Object.keys({ ...rules, ...onHost, ...inTest }).flatMap((key) => {
    const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
    if (typeof rule === "function") {
      const effect = rule(onHost[key] ?? undefined);
      return effect ? [`${owner}: ${effect}`] : [];
    }
    if (rule !== undefined || otherwise !== undefined || samePlain(onHost[key], inTest[key])) return [];
    return [`${owner}: a test does not apply ${key}, so a host may treat this input differently`];
  });
}

/** Marks several settings as harmless for the same reason. `keys` is a list of names separated by whitespace. */
export const harmless = (keys: string, reason: string): Rules =>
  Object.fromEntries(
    keys
      .trim()
      .split(/\s+/)
      .map((key) => [key, { harmless: reason }]),
  );

/** A collector reads a plain number as nanoseconds. */
export function millisOf(value: unknown): number | undefined {
  const text = scalarOf(value) ?? "";
  return /^\d+$/.test(text) ? Number(text) / 1e6 : parseDuration(text);
}

export const numberAt = (data: unknown, ...path: string[]): number => Number(scalarOf(valueAt(data, path)));

/** The rule for a timer. `fallback` is the collector's default, and zero turns a timer off. */
export function timerRule(key: string, fallback: string, inputMs: () => number, effect: string): Rules {
  const check: Check = (value = fallback) => {
    const ms = millisOf(value);
    if (ms === undefined) return `${key} is not a duration, or needs a variable that the test does not set`;
    return !isZero(value) && inputMs() > ms && effect.replace("%s", `${key} (${scalarOf(value)})`);
  };
  return { [key]: check };
}

export const isZero = (duration: unknown): boolean => /^0+[a-z]*$/.test(scalarOf(duration) ?? "");
