/** Compares two JSON Schemas: which changes break a program that was written against the older one? */
import fc from "fast-check";
import { isDeepStrictEqual } from "node:util";

const LOWER_BOUNDS = ["minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties"] as const;
const UPPER_BOUNDS = ["maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties"] as const;

export type Schema = Partial<Record<(typeof LOWER_BOUNDS | typeof UPPER_BOUNDS)[number], number>> & {
  $ref?: string;
  type?: string | string[];
  nullable?: boolean;
  enum?: unknown[];
  const?: unknown;
  default?: unknown;
  pattern?: string;
  format?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: Schema | boolean;
  items?: Schema;
  prefixItems?: Schema[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  if?: Schema;
  then?: Schema;
  else?: Schema;
};

export type Comparison = {
  /** `input`: the program writes such values. `output`: it reads them. */
  direction: "input" | "output";
  /** The documents in which references are looked up. */
  documents: { before: object; after: object };
};
type Walk = Comparison & { ancestors: readonly Schema[] };

/** Returns one line per breaking change. New optional inputs, new outputs and new enum values are not breaking. */
export const schemaBreaks = (before: Schema, after: Schema, at: string, comparison: Comparison): string[] =>
  compare(before, after, at, { ...comparison, ancestors: [] });

function compare(before: Schema, after: Schema, at: string, walk: Walk): string[] {
  if (walk.ancestors.includes(before)) return []; // a recursive schema
  const inner = { ...walk, ancestors: [...walk.ancestors, before] };
  const [old, now] = [variantsOf(before, walk.documents.before), variantsOf(after, walk.documents.after)];
  const breaks = old.flatMap((variant) => {
    const candidates = now.filter((it) => hasType(it, variant, walk));
    const results = candidates.map((candidate) => compareVariant(variant, candidate, at, inner));
    return results.toSorted((a, b) => a.length - b.length)[0] ?? [`${at}: type ${String(variant.type)} is gone`];
  });
  if (walk.direction === "input")
    return before.default === undefined || isDeepStrictEqual(before.default, after.default)
      ? breaks
      : [...breaks, `${at}: default changed`];
  const added = now.filter((variant) => !old.some((it) => it.type === undefined || it.type === variant.type));
  return [...breaks, ...added.map(({ type }) => `${at}: may now be ${String(type ?? "anything")}`)];
}

/** The alternatives of a schema, each with at most one type. */
function variantsOf(schema: Schema, document: object): Schema[] {
  const { $ref, anyOf, oneOf, nullable, ...own } = schema;
  if (own.allOf?.some((part) => part.if === undefined)) throw new Error("allOf can only be compared for conditions");
  const parts = $ref === undefined ? (anyOf ?? oneOf) : [lookUp($ref, document)];
  const variants =
    parts?.flatMap((part) => variantsOf({ ...own, ...part }, document)) ??
    (Array.isArray(own.type) ? own.type.map((type) => ({ ...own, type })) : [own]);
  return nullable === true ? [...variants, { type: "null" }] : variants;
}

function lookUp(reference: string, document: object): Schema {
  const keys = reference.split("/").slice(1);
  const found = keys.reduce<unknown>((node, key) => (node as Record<string, unknown> | undefined)?.[key], document);
  if (typeof found !== "object" || found === null) throw new Error(`${reference} names no schema`);
  return found;
}

function hasType(now: Schema, old: Schema, { direction }: Walk): boolean {
  if (now.type === old.type) return true;
  if (direction === "output") return old.type === undefined;
  return now.type === undefined || (now.type === "number" && old.type === "integer");
}

function compareVariant(old: Schema, now: Schema, at: string, walk: Walk): string[] {
  const kept = valuesOf(now);
  const lost = (valuesOf(old) ?? []).filter((value) => kept !== undefined && !kept.includes(value));
  const breaks = lost.map((value) => `${at}: value ${JSON.stringify(value)} is gone`);
  for (const [name, schema] of Object.entries(old.properties ?? {})) {
    const next = now.properties?.[name];
    breaks.push(...(next === undefined ? [`${at}.${name}: is gone`] : compare(schema, next, `${at}.${name}`, walk)));
  }
  if (old.items !== undefined) breaks.push(...compare(old.items, now.items ?? {}, `${at}[]`, walk));
  for (const [index, item] of (old.prefixItems ?? []).entries())
    breaks.push(...compare(item, now.prefixItems?.[index] ?? {}, `${at}[${index}]`, walk));
  breaks.push(...compareConditions(old, now, at, walk));
  if (typeof old.additionalProperties === "object") {
    const next = now.additionalProperties ?? true;
    if (next === false) breaks.push(`${at}.*: is gone`);
    else breaks.push(...compare(old.additionalProperties, next === true ? {} : next, `${at}.*`, walk));
  }
  return [...breaks, ...(walk.direction === "input" ? narrowed(old, now, at) : loosened(old, now, at))];
}

/** Compares only the `if` conditions that both schemas have. A new one usually belongs to a new field or value. */
function compareConditions(old: Schema, now: Schema, at: string, walk: Walk): string[] {
  const conditionsOf = (schema: Schema): Schema[] => [schema, ...(schema.allOf ?? [])].filter((it) => it.if);
  return conditionsOf(old).flatMap((before) => {
    const after = conditionsOf(now).find((it) => isDeepStrictEqual(it.if, before.if));
    if (after === undefined) return [];
    return (["then", "else"] as const).flatMap((branch) =>
      compare(before[branch] ?? {}, after[branch] ?? {}, at, walk),
    );
  });
}

const valuesOf = (schema: Schema): unknown[] | undefined => ("const" in schema ? [schema.const] : schema.enum);
const onlyIn = (a: readonly string[] = [], b: readonly string[] = []): string[] => a.filter((it) => !b.includes(it));

/** A changed pattern is tried on strings that are generated from the old one. That is evidence, not proof. */
function acceptsAll(pattern: string, old: string | undefined): boolean {
  if (old === undefined || old === pattern) return old === pattern;
  const now = new RegExp(pattern, "u");
  return fc.sample(fc.stringMatching(new RegExp(old, "u")), { numRuns: 2_000, seed: 1 }).every((it) => now.test(it));
}

function narrowed(old: Schema, now: Schema, at: string): string[] {
  const limits = [
    ...LOWER_BOUNDS.filter((key) => (now[key] ?? -Infinity) > (old[key] ?? -Infinity)),
    ...UPPER_BOUNDS.filter((key) => (now[key] ?? Infinity) < (old[key] ?? Infinity)),
    ...(now.pattern === undefined || acceptsAll(now.pattern, old.pattern) ? [] : ["pattern"]),
    ...(now.format === undefined || now.format === old.format ? [] : ["format"]),
    ...(valuesOf(old) === undefined && valuesOf(now) !== undefined ? ["enum"] : []),
  ];
  return [
    ...onlyIn(now.required, old.required).map((name) => `${at}.${name}: is now required`),
    ...limits.map((key) => `${at}: ${key} may refuse what was accepted`),
  ];
}

const loosened = (old: Schema, now: Schema, at: string): string[] =>
  onlyIn(old.required, now.required)
    .filter((name) => now.properties?.[name] !== undefined)
    .map((name) => `${at}.${name}: may now be absent`);
