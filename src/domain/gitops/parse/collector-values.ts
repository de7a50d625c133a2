/**
 * Reads the parts of an object that reach a collector as the collector would read them in its own file: numbers follow
 * go-yaml, and a bare key (`cpu:`) is told apart from a written `null`. All other fields stay YAML 1.2.
 */
import type { GoNumber } from "./go-numbers.ts";
import { decodeKey, encodeKey, integerOf, isLargeInteger, isPlainMap } from "./plain-json.ts";
import type { Plain, PlainMap } from "./plain-json.ts";
import type { Finding } from "./schema-issues.ts";
import { mapOf, type Path, type SourceDocument, type Spellings } from "./yaml-convert.ts";

const ANY = Symbol("any member");
type Pattern = readonly (string | typeof ANY)[];
/**
 * A `parameter` area is one parameter's value. A string there stays a string, because the declaration gives the type.
 */
type Area = { pattern: Pattern; contains: "config" | "parameter" };

const AREAS = new Map<string, Area[]>([
  [
    "Blueprint",
    [
      { pattern: ["spec", "config"], contains: "config" },
      { pattern: ["spec", "fragments", ANY, "config"], contains: "config" },
      { pattern: ["spec", "parameters", ANY, "default"], contains: "parameter" },
      { pattern: ["spec", "parameters", ANY, "enum", ANY], contains: "parameter" },
      { pattern: ["spec", "parameters", ANY, "minimum"], contains: "parameter" },
      { pattern: ["spec", "parameters", ANY, "maximum"], contains: "parameter" },
    ],
  ],
  ["Fleet", [{ pattern: ["spec", "parameters", ANY], contains: "parameter" }]],
  ["Inventory", [{ pattern: ["spec", "entries", ANY, "parameters", ANY], contains: "parameter" }]],
]);

export type CollectorValues = { data: Plain; errors: Finding[]; warnings: Finding[] };
type Walk = Omit<CollectorValues, "data"> & { spellings: Spellings; path: (string | number)[] };

/**
 * Returns the object's data with numbers as the collector reads them, and findings where YAML 1.2 reads them
 * differently.
 */
export function collectorValues(kind: string, { data, spellings }: SourceDocument): CollectorValues {
  const walk: Walk = { errors: [], warnings: [], spellings, path: [] };
  const read = spellings.hasNumbers ? rewrite(data, AREAS.get(kind) ?? [], walk) : data;
  return { data: read, errors: walk.errors, warnings: walk.warnings };
}

/**
 * Returns a rewritten copy, because aliases share their data. `areas` are the areas that contain the current path or
 * lie below it.
 */
function rewrite(value: Plain, areas: readonly Area[], walk: Walk): Plain {
  if (typeof value !== "object" || value === null || isLargeInteger(value) || areas.length === 0) return value;
  const depth = walk.path.length;
  const spellings = walk.spellings.members.get(value);
  const rewriteMember = (member: string | number, inner: Plain): Plain => {
    const below = areas.filter(({ pattern }) => [undefined, ANY, member].includes(pattern[depth]));
    const area = below.find(({ pattern }) => pattern.length <= depth + 1);
    const number = spellings?.get(member)?.number;
    const staysText = area?.contains === "parameter" && area.pattern.length > depth && typeof inner === "string";
    walk.path.push(member);
    const isNumber = area !== undefined && number !== undefined && !staysText;
    const result = isNumber
      ? numberOf(number, inner, area.contains === "config", "value", walk)
      : rewrite(inner, below, walk);
    walk.path.pop();
    return result;
  };
  if (Array.isArray(value)) return value.map((item, index) => rewriteMember(index, item));
  const isInside = areas.some(({ pattern }) => pattern.length <= depth);
  const members = new Map<string, Plain>();
  for (const [written, inner] of Object.entries(value)) {
    const key = isInside ? keyOf(written, spellings?.get(written)?.keyNumber, walk) : written;
    if (members.has(key)) {
      const message = `the collector reads two keys of this map as ${decodeKey(key)}`;
      walk.errors.push({ code: "invalid_yaml", path: [...walk.path, written], at: "key", message });
    }
    members.set(key, rewriteMember(written, inner));
  }
  return mapOf([...members]);
}

function keyOf(written: string, number: GoNumber | undefined, walk: Walk): string {
  if (number === undefined) return written;
  walk.path.push(written);
  const key = numberOf(number, decodeKey(written), false, "key", walk);
  walk.path.pop();
  return typeof key === "number" ? encodeKey(key) : written;
}

/** `before` is the YAML 1.2 reading, which release 0.1.0 rendered. */
function numberOf(number: GoNumber, before: Plain, mayBeLarge: boolean, at: Finding["at"], walk: Walk): Plain {
  const path: Path = [...walk.path];
  const value = number === "too_large" ? undefined : typeof number === "bigint" ? integerOf(number) : number;
  if (value === undefined || (isLargeInteger(value) && !mayBeLarge)) {
    const message =
      value === undefined
        ? "the integer does not fit in 64 bits, so the collector would not read it exactly"
        : "an integer above 2^53 is supported only as a value in a blueprint's config";
    walk.errors.push({ code: "invalid_value", path, at, message, hint: "quote it if it is a string" });
    return before;
  }
  // Release 0.1.0 refused large integers, so no rendering changes.
  if (isLargeInteger(before)) return value;
  const was = typeof before === "string" ? "a string" : "a decimal number";
  const message = `this is read as a${typeof before === "string" ? "" : "n octal"} number, as in a collector's own file; release 0.1.0 read it as ${was}`;
  const hint = "write the number in plain decimal digits, or quote it if it is a string";
  walk.warnings.push({ code: "rendering_changed", path, at, message, hint });
  return value;
}

/**
 * The bare keys of a blueprint, for `config` and then for each fragment: the configuration with only the maps that lead
 * to one. JSON has one null, so the spec alone cannot keep the difference.
 */
export function bareKeysOf({ data, spellings }: SourceDocument): PlainMap[] {
  const spec = memberOf(data, "spec");
  const fragments = memberOf(spec, "fragments");
  // The first layer has no keys to remove, so a bare key and `null` mean the same there.
  const first = memberOf(spec, "extends") === null ? null : memberOf(spec, "config");
  const later = Array.isArray(fragments) ? fragments.map((fragment) => memberOf(fragment, "config")) : [];
  return [first, ...later].map((config) => bareKeysIn(config, spellings));
}

const memberOf = (map: Plain, key: string): Plain => (isPlainMap(map) ? (map[key] ?? null) : null);

function bareKeysIn(map: Plain, spellings: Spellings): PlainMap {
  if (!isPlainMap(map)) return {};
  return mapOf(
    Object.entries(map).flatMap(([written, value]): [string, Plain][] => {
      const { isBare, keyNumber } = spellings.members.get(map)?.get(written) ?? {};
      const key = keyNumber === undefined ? written : encodeKey(Number(keyNumber));
      if (isBare === true) return [[key, null]];
      const below = bareKeysIn(value, spellings);
      return Object.keys(below).length === 0 ? [] : [[key, below]];
    }),
  );
}
