/**
 * Removes the expanded values from a collector's report. A collector expands `${env:X}` and `${file:X}` before it dumps
 * its settings, and does not say where. So a value is kept only if it was written that way, or is known to be harmless.
 */
import { harmlessName, harmlessPart, ROOT, settingBelow, type Setting } from "../secrets/harmless.ts";
import { MASK, valueFinder } from "../secrets/spans.ts";
import { maskSuspects } from "../secrets/suspects.ts";
import { compareConfig, hasExpression, HIDDEN, isAbsent, isMap, memberOf, namedValues } from "./config-compare.ts";
import { redactConfig, withoutCopies } from "./redact-config.ts";

type Config = Record<string, unknown>;
/** `data` is undefined if the file is unreadable. */
export type ReportedFile = { name: string; data: Config | undefined };

/**
 * With `reports_raw_config`, a collector reports its configuration as written under this name, in addition to the dump
 * of its effective one.
 */
export const RAW = "raw";

/** `sent`: the configurations from the server that the collector may be running, the likeliest first. */
export function maskFiles(files: readonly ReportedFile[], sent: readonly unknown[] = []): ReportedFile[] {
  const written = [...sent, ...files.flatMap(({ name, data }) => (name === RAW && data !== undefined ? [data] : []))];
  return files.map(({ name, data }) => {
    if (data === undefined) return { name, data };
    const kept = name === RAW ? data : withoutExpansions(data, written);
    // The server has what it sent anyway, and needs it to find drift. A host's own file has passed no review.
    return { name, data: (sent.length > 0 ? kept : maskSuspects(redactConfig(kept))) as Config };
  });
}

type Walk = {
  /** What was written at this place, in each configuration that has it. */
  written: readonly unknown[];
  setting: Setting;
  isItem: boolean;
  /** An expression was written around here, and its value cannot be located. So nothing counts as harmless. */
  isUnsure: boolean;
};
/** `known`: texts that were written, in the collector's spelling too. `expansions` grows during the walk. */
type Findings = { known: ReadonlySet<string>; expansions: Set<string> };

function withoutExpansions(dump: Config, written: readonly unknown[]): unknown {
  const confirmed = written.flatMap((one) => compareConfig(one, dump).confirmed);
  // Keys are never masked, so the references to a component must not be either.
  const ids = Object.values(dump).flatMap((section) => (isMap(section) ? Object.keys(section) : []));
  const known = new Set([...written.flatMap(textsIn), ...confirmed.map(String), ...ids]);
  const found: Findings = { known, expansions: new Set() };
  const masked = mask(dump, { written, setting: ROOT, isItem: false, isUnsure: false }, found);
  if (found.expansions.size === 0) return masked;
  // A collector derives some defaults from other settings.
  return withoutCopies(masked, (text) => known.has(text), valueFinder(found.expansions));
}

function textsIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(textsIn);
  return isMap(value) ? Object.entries(value).flatMap(([key, inner]) => [key, ...textsIn(inner)]) : [String(value)];
}

const isStructure = (value: unknown): value is object => typeof value === "object" && value !== null;
const containsExpression = (value: unknown): boolean =>
  hasExpression(value) || (isStructure(value) && Object.values(value).some(containsExpression));

function mask(value: unknown, walk: Walk, found: Findings): unknown {
  const expression = walk.written.find(hasExpression);
  if (expression === undefined) return maskByKind(value, walk, found);
  // During a change, another configuration may have a literal in this place.
  if (!walk.written.every(hasExpression)) {
    const masked = maskByKind(value, { ...walk, isUnsure: true }, found);
    if (masked !== MASK) return masked;
  }
  for (const expansion of expansionsOf(expression, value)) found.expansions.add(expansion);
  return expression;
}

function maskByKind(value: unknown, walk: Walk, found: Findings): unknown {
  if (value === null || typeof value === "boolean" || value === "" || HIDDEN.includes(value)) return value;
  if (Array.isArray(value)) return maskList(value, walk, found);
  // YAML's `!!binary` is read as a list of bytes.
  if (isMap(value)) return value instanceof Uint8Array ? MASK : maskMap(value, walk, found);
  if (typeof value !== "string" && typeof value !== "number" && typeof value !== "bigint") return MASK;
  // JSON cannot store an infinite number.
  const storable = typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
  if (found.known.has(String(value))) return storable;
  return walk.isUnsure || walk.written.some(containsExpression) ? MASK : harmlessPart(storable, walk.setting);
}

function maskMap(map: Config, walk: Walk, found: Findings): Config {
  const maps = walk.written.map((one) => (Array.isArray(one) ? namedValues(one) : one));
  const hasOtherShape = walk.written.some((one, at) => !isMap(maps[at]) && containsExpression(one));
  // A collector may dump a setting under another key, but never a component.
  const hasMoved =
    walk.setting.path.length > 1 &&
    maps
      .filter(isMap)
      .some((one) => Object.keys(one).some((key) => isAbsent(memberOf(map, key)) && containsExpression(one[key])));
  const isNamed = walk.isItem && ("value" in map || "action" in map);
  const entries = Object.entries(map).map(([key, inner]): [string, unknown] => {
    const written = membersOf(maps, key);
    const isUnsure = walk.isUnsure || hasOtherShape || (hasMoved && written.length === 0);
    const setting = settingBelow(walk.setting, key, walk.isItem);
    const masked = mask(inner, { written, setting, isItem: false, isUnsure }, found);
    const isLabel = isNamed && !isUnsure && (key === "name" || key === "key") && typeof inner === "string";
    return [key, isLabel && masked === MASK ? harmlessName(inner) : masked];
  });
  return Object.fromEntries(entries);
}

const membersOf = (maps: readonly unknown[], key: string): unknown[] =>
  maps
    .filter(isMap)
    .map((map) => memberOf(map, key))
    .filter((one) => !isAbsent(one));

function maskList(list: readonly unknown[], walk: Walk, found: Findings): unknown[] {
  const isNamed = namedValues(list) !== undefined;
  const fits = (one: unknown): boolean => (Array.isArray(one) ? one.length === list.length : isNamed && isMap(one));
  const fitting = walk.written.filter(fits);
  const isUnsure = walk.isUnsure || walk.written.some((one) => !fits(one) && containsExpression(one));
  return list.map((item, at) => {
    const written = fitting.flatMap((one): unknown[] => (Array.isArray(one) ? [one[at]] : asNamed(one, item)));
    return mask(item, { written, setting: walk.setting, isItem: true, isUnsure }, found);
  });
}

/** A map of headers is dumped as a list of names and values. Returns what was written for one of its entries. */
function asNamed(map: unknown, entry: unknown): Config[] {
  const [name = ""] = Object.keys(namedValues([entry]) ?? {});
  return membersOf([map], name).map((value) => ({ value }));
}

/** The part of `value` that a text's only expression has produced. */
function expansionsOf(expression: string, value: unknown): string[] {
  const [before = "", after, ...more] = expression.split(/\$\{[^{}]*\}/);
  if (typeof value !== "string" || after === undefined || more.length > 0) return [];
  return value.startsWith(before) && value.endsWith(after)
    ? [value.slice(before.length, value.length - after.length)]
    : [];
}
