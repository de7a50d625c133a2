/** Parsed data loses the difference between `1` and `1.0`, but a collector treats integers and doubles differently. */
import { parseAllDocuments } from "yaml";
import { decodeKey, isPlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import type { TestSpec } from "./test-schema.ts";

/** The key that marks a whole number that is written as a decimal. No YAML key is encoded like this. */
const DOUBLE = '="double"';
/** Input fields that accept both integers and doubles. */
const TYPED = new Set(["attributes", "body", "resource", "value"]);

/** The number, if it is to be sent as a double. */
export function doubleOf(value: unknown): number | undefined {
  if (typeof value === "number") return Number.isSafeInteger(value) ? undefined : value;
  return valueAt(value, [DOUBLE]) as number | undefined;
}

/** Parses the non-empty documents of an already validated file, with each integer as a bigint. */
export const typedDocuments = (text: string): unknown[] =>
  parseAllDocuments(text, { intAsBigInt: true, merge: true, uniqueKeys: false, logLevel: "silent" })
    // `readYaml` has already enforced the limit on aliases.
    .map((document): unknown => document.toJS({ maxAliasCount: -1 }))
    .filter((it) => it !== null);

/** Marks whole numbers that were written as decimals. `typed` is the same input as parsed by `typedDocuments`. */
export const withDoubles = (input: TestSpec["input"], typed: unknown): TestSpec["input"] =>
  Object.fromEntries(
    Object.entries(input).map(([id, it]) => [id, marked(it, valueAt(typed, [id]), false) as typeof it]),
  );

function marked(value: unknown, typed: unknown, isTyped: boolean): unknown {
  if (Array.isArray(value)) return value.map((it, index) => marked(it, valueAt(typed, [index]), isTyped));
  if (!isPlainMap(value))
    return isTyped && Number.isSafeInteger(value) && typeof typed === "number" ? { [DOUBLE]: value } : value;
  return Object.fromEntries(
    Object.entries(value).map(([key, it]) => [
      key,
      marked(it, valueAt(typed, [String(decodeKey(key))]), isTyped || TYPED.has(key)),
    ]),
  );
}
