/** The comparisons detect each kind of breaking change, and allow additions. */
import { describe, expect, test } from "vitest";
import { openApiBreaks, type OpenApi } from "./openapi-breaks.ts";
import { schemaBreaks, type Schema } from "./schema-breaks.ts";
import { shapeBreaks, shapeOf } from "./shape.ts";

const text: Schema = { type: "string" };
const object = (properties: Record<string, Schema>, ...required: string[]): Schema => ({
  type: "object",
  properties,
  required,
});
const tree = (name: string): Schema & { $defs: object } => ({
  $ref: "#/$defs/node",
  $defs: { node: object({ [name]: text, children: { type: "array", items: { $ref: "#/$defs/node" } } }) },
});

describe("schemas", () => {
  test.each<[string, Schema, Schema, breaksInput: boolean, breaksOutput: boolean]>([
    ["a new optional field", object({ a: text }), object({ a: text, b: text }), false, false],
    ["a new required field", object({ a: text }), object({ a: text, b: text }, "b"), true, false],
    ["a renamed field", object({ a: text }), object({ b: text }), true, true],
    ["a field that becomes optional", object({ a: text }, "a"), object({ a: text }), false, true],
    ["another type", text, { type: "number" }, true, true],
    ["integer to number", { type: "integer" }, { type: "number" }, false, true],
    ["newly nullable", text, { ...text, nullable: true }, false, true],
    ["a new alternative", text, { anyOf: [text, { type: "null" }] }, false, true],
    ["a new enum value", { ...text, enum: ["a"] }, { ...text, enum: ["a", "b"] }, false, false],
    ["a renamed enum value", { ...text, enum: ["a"] }, { ...text, const: "b" }, true, true],
    ["a new enum", text, { ...text, enum: ["a"] }, true, false],
    ["a lower maximum", { type: "number", maximum: 9 }, { type: "number", maximum: 8 }, true, false],
    ["a new minimum length", text, { ...text, minLength: 1 }, true, false],
    ["a new pattern", text, { ...text, pattern: "^a" }, true, false],
    ["a wider pattern", { ...text, pattern: "^\\d+[hm]$" }, { ...text, pattern: "^\\d+[dhm]$" }, false, false],
    ["a narrower pattern", { ...text, pattern: "^\\d+[dhm]$" }, { ...text, pattern: "^\\d+[hm]$" }, true, false],
    ["another default", { ...text, default: "a" }, { ...text, default: "b" }, true, false],
    ["other items", { type: "array", items: text }, { type: "array", items: object({}) }, true, true],
    ["other values of a map", { additionalProperties: text }, { additionalProperties: object({}) }, true, true],
    ["a lost case of a union", { oneOf: [object({ a: text }), object({ b: text })] }, object({ a: text }), true, true],
    ["a reordered tuple", { prefixItems: [text, object({})] }, { prefixItems: [object({}), text] }, true, true],
    [
      "a stricter condition",
      { allOf: [{ if: text, else: {} }] },
      { allOf: [{ if: text, else: { required: ["a"] } }] },
      true,
      false,
    ],
    ["the same recursive schema", tree("a"), tree("a"), false, false],
    ["a renamed field behind a reference", tree("a"), tree("b"), true, true],
  ])("classifies %s for inputs and outputs", (_name, before, after, input, output) => {
    const breaks = (direction: "input" | "output"): boolean =>
      schemaBreaks(before, after, "", { direction, documents: { before, after } }).length > 0;
    expect({ input: breaks("input"), output: breaks("output") }).toEqual({ input, output });
  });
});

describe("OpenAPI documents", () => {
  const limit = { in: "query", name: "limit", schema: text };
  const content = { "application/json": { schema: text } };
  const api = (change: Partial<OpenApi["paths"][string][string]>, path = "/a"): OpenApi => ({
    paths: {
      [path]: { post: { parameters: [limit], requestBody: { content }, responses: { 200: { content } }, ...change } },
    },
  });

  test.each<[string, OpenApi, number]>([
    ["a new optional parameter", api({ parameters: [limit, { ...limit, name: "sort" }] }), 0],
    ["a new status", api({ responses: { 200: { content }, 409: {} } }), 0],
    ["a renamed route", api({}, "/b"), 1],
    ["a lost parameter", api({ parameters: [] }), 1],
    ["a parameter that becomes required", api({ parameters: [{ ...limit, required: true }] }), 1],
    ["a body that becomes required", api({ requestBody: { content, required: true } }), 1],
    ["another status", api({ responses: { 201: { content } } }), 1],
    ["another media type", api({ responses: { 200: { content: { "text/plain": {} } } } }), 1],
  ])("counts the breaking changes for %s", (_name, after, count) => {
    expect(openApiBreaks(api({}), after)).toHaveLength(count);
  });
});

describe("shapes", () => {
  test.each<[string, unknown, unknown, number]>([
    ["a new field", { a: 1 }, { a: 2, b: 1 }, 0],
    ["null for an object", { a: { b: 1 } }, { a: null }, 0],
    ["an empty list", [{ a: 1 }], [], 0],
    ["a renamed field", [{ a: null }], [{ b: null }], 1],
    ["a lost key with dots", { a: { "b.c": 1 } }, { a: {} }, 1],
    ["another type", { a: 1 }, { a: "1" }, 1],
    ["a list that is wrapped", [1], { items: [1] }, 1],
  ])("counts the breaking changes for %s", (_name, before, after, count) => {
    expect(shapeBreaks(shapeOf(before), shapeOf(after))).toHaveLength(count);
  });
});
