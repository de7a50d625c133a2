/**
 * Reads a configuration file the way a collector does (go-yaml, then confmap). The import verifies its result by
 * reading both the original and the rendering with this module. So it must stay independent of the GitOps parser, which
 * is the code being verified.
 */
import { isScalar } from "yaml";
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";
import { MAX_NODES } from "../gitops/parse/yaml-convert.ts";
import { ImportRefused } from "./refused.ts";
import { dataOf, type Rules } from "./yaml/document-data.ts";
import { parseInput, type Input } from "./yaml/parse-input.ts";
import { noBreakError, tagError } from "./yaml/syntax-errors.ts";

export type Config = Record<string, unknown>;
export type Path = readonly (string | number)[];

const AS_COLLECTOR: Rules = {
  scalarOf: ({ type, tag, source = "", value }) => (type === "PLAIN" && tag === undefined ? goScalar(source) : value),
  checksKeys: true,
  maxNodes: MAX_NODES,
};

/** The data as written, with aliases and merge keys resolved. Undefined for an empty file. Throws ImportRefused. */
export function readCollectorPart(input: Input): unknown {
  const { documents, text, fail } = parseInput(input);
  const problem = noBreakError(text) ?? tagError(documents);
  if (problem !== undefined) fail(problem);
  const [document, ...more] = documents.filter(({ contents }) => !(isScalar(contents) && contents.value === null));
  if (more.length === 0) return document && dataOf(document, AS_COLLECTOR, fail);
  throw new ImportRefused(
    `${input.label} has several YAML documents, and a collector reads only the first. Save each configuration as a file of its own.`,
  );
}

export const MERGE_ADVICE = "If the collector reads several files with --config, pass them in that order with --merge.";

export function requireService(data: unknown, label: string): Config {
  if (isMap(data) && Object.keys(data).some((key) => /^service(?:::|$)/.test(key))) return data;
  throw new ImportRefused(`${label} is not a collector configuration: it has no service section. ${MERGE_ADVICE}`);
}

/** Reads a configuration that must have a `service` section. Throws ImportRefused. */
export const readCollectorFile = (text: string, label: string): Config =>
  requireService(readCollectorPart({ text, label }), label);

/** Returns a deep copy with each scalar replaced by the result of `change`. */
export function mapLeaves(value: unknown, change: (leaf: unknown, path: Path) => unknown, path: Path = []): unknown {
  if (Array.isArray(value)) return value.map((item, index) => mapLeaves(item, change, [...path, index]));
  if (!isMap(value)) return change(value, path);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapLeaves(item, change, [...path, key])]));
}

const INTEGER = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;

/** Parses an unquoted scalar as go-yaml does. Unlike YAML 1.2, go-yaml reads `1_000`, `0b11` and the octal `0644`. */
function goScalar(source: string): unknown {
  if (/^(?:|~|null|Null|NULL)$/.test(source)) return null;
  if (/^(?:true|True|TRUE|false|False|FALSE)$/.test(source)) return source.toLowerCase() === "true";
  if (!/^[-+\d]|^\.\d/.test(source)) return source;
  const digits = source.replaceAll("_", "");
  const [, sign, magnitude] = INTEGER.exec(digits) ?? [];
  if (magnitude === undefined) return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : source;
  const integer = BigInt(magnitude.replace(/^0(?=\d)/, "0o")) * (sign === "-" ? -1n : 1n);
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

/** The paths at which two configurations differ, after shorthands are expanded. */
export const differences = (a: Config, b: Config): Path[] => compare(longhand(a), longhand(b), []);

/** Deep equality, without expanding shorthands. */
export const isSame = (a: unknown, b: unknown): boolean => compare(a, b, []).length === 0;

function compare(a: unknown, b: unknown, path: Path): Path[] {
  if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
    return a.flatMap((item, index) => compare(item, b[index], [...path, index]));
  }
  if (!isMap(a) || !isMap(b)) return a === b ? [] : [path];
  const keys = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...keys].flatMap((key) => compare(valueAt(a, [key]), valueAt(b, [key]), [...path, key]));
}

const COMPONENT_LIST = /^service\n(?:extensions|pipelines\n[^\n]+\n(?:receivers|processors|exporters))$/;

/** The names of a component list that is written as one string; undefined for anything else. */
export function componentList(value: unknown, path: Path): string[] | undefined {
  if (typeof value !== "string" || !COMPONENT_LIST.test(path.join("\n")) || value.includes("${")) return undefined;
  return value === "" ? [] : value.split(",").map((id) => id.trim());
}

/** Expands confmap's shorthands: `a::b` for nested keys, and `a,b` for a list of components. */
export function longhand(value: unknown, path: Path = []): unknown {
  if (!isMap(value)) return componentList(value, path) ?? value;
  return mergeAll(
    Object.entries(value).map(([key, member]) => {
      const keys = key.split("::");
      return keys.reduceRight((below, name) => ({ [name]: below }), longhand(member, [...path, ...keys]));
    }),
  );
}

/** Merges all at once, because merging one by one would copy the result each time. */
function mergeAll(values: readonly unknown[]): unknown {
  const maps = values.slice(values.findLastIndex((value) => !isMap(value)) + 1).filter(isMap);
  if (values.length > 0 && maps.length < 2) return values.at(-1);
  const byKey = Map.groupBy(
    maps.flatMap((map) => Object.entries(map)),
    ([key]) => key,
  );
  return Object.fromEntries(Array.from(byKey, ([key, entries]) => [key, mergeAll(entries.map(([, value]) => value))]));
}

/** Merges as a collector merges its files: maps deeply, anything else by replacing. */
export const mergeMaps = (under: unknown, over: unknown): unknown => mergeAll([under, over]);

/** For example `exporters.otlp.headers[0].value`. */
export const placeText = (path: Path): string =>
  path.map((key, index) => (typeof key === "number" ? `[${key}]` : index === 0 ? key : `.${key}`)).join("");
