/**
 * The free-form data (collector configuration, parameters) as plain JSON, so that it can be stored and compared. JSON
 * has only string keys, but YAML also has `22:` and `true:`, whose type must be kept. A non-string key is stored as
 * `=` followed by its JSON, and a string key that starts with `=` gets a second one.
 */
export type Plain = null | boolean | number | string | Plain[] | PlainMap;
export type PlainMap = { [key: string]: Plain };
export type PlainKey = string | number | boolean | null;

export const isPlainMap = (value: unknown): value is PlainMap =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** An integer beyond 2^53, which a JSON number would round, is a map with this key. `encodeKey` never returns it. */
const LARGE_INTEGER = '="integer"';
export type LargeInteger = { [LARGE_INTEGER]: string };
export const isLargeInteger = (value: unknown): value is LargeInteger =>
  isPlainMap(value) && Object.hasOwn(value, LARGE_INTEGER);
export const digitsOf = (value: LargeInteger): string => value[LARGE_INTEGER];
export const integerOf = (value: bigint): number | LargeInteger =>
  Number.isSafeInteger(Number(value)) ? Number(value) : { [LARGE_INTEGER]: String(value) };

/** Encodes a YAML key of any scalar type as a `PlainMap` key. */
export const encodeKey = (key: PlainKey): string => {
  if (typeof key !== "string") return `=${JSON.stringify(key)}`;
  return key.startsWith("=") ? `=${key}` : key;
};

/** The inverse of `encodeKey`. */
export const decodeKey = (key: string): PlainKey => {
  if (!key.startsWith("=")) return key;
  if (key.startsWith("==")) return key.slice(1);
  return JSON.parse(key.slice(1)) as PlainKey;
};

/** Deep equality that ignores the order of keys. */
export const samePlain = (a: unknown, b: unknown): boolean => canonicalJson(a) === canonicalJson(b);

/** JSON with sorted keys, so equal values give equal text. `undefined` members are omitted. */
export const canonicalJson = (value: unknown): string => {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (value === null || typeof value !== "object") return JSON.stringify(value) ?? "null";
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([key, member]) => `${JSON.stringify(key)}:${canonicalJson(member)}`);
  return `{${members.join(",")}}`;
};

/** Compares by code unit, so that every replica sorts the same way regardless of its locale. */
export const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
