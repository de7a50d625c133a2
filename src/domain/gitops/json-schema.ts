/**
 * The JSON Schema of the repository's objects, for editors, generated from the definitions that validate. It uses
 * draft-07, which the YAML language server supports. Rules that a schema cannot express (references, overlong
 * durations, unknown time zones) are left to validation; a schema never rejects what validation accepts.
 */
import { z } from "zod";
import { BRAND } from "../brand.ts";
import { testFileSchema } from "../pipeline-test/test-schema.ts";
import { ifThen } from "./kinds/fields.ts";
import { KINDS, metadata, SPECS, type Kind } from "./kinds.ts";
import { sampleAgent } from "./kinds/sample-agent.ts";

type JsonSchema = Record<string, unknown>;

export const COMBINED_SCHEMA = "myriarch.schema.json";
export const SAMPLE_SCHEMA = "sample-agent.schema.json";
export const TEST_SCHEMA = "pipeline-test.schema.json";

/** The name of a kind's schema file: `rollout-policy.schema.json`. */
export const schemaFileOf = (kind: string): string =>
  `${kind.replaceAll(/(?<=[a-z])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()}.schema.json`;

/** File name → schema: one per kind, one for samples, one for tests, one that takes any object. */
export function jsonSchemas(): Record<string, object> {
  const kinds = KINDS.map((kind): [string, JsonSchema] => [schemaFileOf(kind), { ...HEAD, ...kindSchema(kind) }]);
  const sample = { ...HEAD, title: "Sample agent", ...plainSchema(sampleAgent) };
  const tests = { ...HEAD, title: "Pipeline tests", ...plainSchema(testFileSchema()) };
  return Object.fromEntries([...kinds, [SAMPLE_SCHEMA, sample], [TEST_SCHEMA, tests], [COMBINED_SCHEMA, combined()]]);
}

const HEAD = { $schema: "http://json-schema.org/draft-07/schema#" };

function plainSchema(schema: z.ZodType): JsonSchema {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    target: "draft-07",
    io: "input",
    unrepresentable: "any",
  });
  return forReaders(rest) as JsonSchema;
}

/** Editors show `description` as plain text, and render Markdown only from `markdownDescription`. */
function forReaders(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(forReaders);
  if (typeof schema !== "object" || schema === null) return schema;
  return Object.fromEntries(Object.entries(schema).flatMap(([keyword, value]) => keywordForReaders(keyword, value)));
}

function keywordForReaders(keyword: string, value: unknown): [string, unknown][] {
  if (DATA.has(keyword)) return [[keyword, value]];
  // The keys of `properties` are field names, even if they look like keywords.
  if (keyword === "properties") {
    return [[keyword, Object.fromEntries(Object.entries(value as object).map(([name, it]) => [name, forReaders(it)]))]];
  }
  if (keyword !== "description" || typeof value !== "string") return [[keyword, forReaders(value)]];
  const plain = value.replaceAll(/[`*]/g, "");
  const marked: [string, unknown][] = plain === value ? [] : [["markdownDescription", value]];
  return [[keyword, plain], ...marked];
}

const DATA = new Set(["default", "examples", "const", "enum", "required"]);

const API_VERSION = { const: BRAND.apiVersion, description: `Must be ${BRAND.apiVersion}.` };

function kindSchema(kind: Kind): JsonSchema {
  const spec = plainSchema(SPECS[kind]);
  return {
    title: kind,
    ...(typeof spec["description"] === "string" ? { description: spec["description"] } : {}),
    type: "object",
    properties: {
      apiVersion: API_VERSION,
      kind: { const: kind, description: "The kind of the object." },
      metadata: plainSchema(metadata),
      spec,
    },
    required: ["apiVersion", "kind", "metadata", "spec"],
    additionalProperties: false,
  };
}

/** Uses `if` and `then`, so that an editor reports only the errors for the object's own kind. */
function combined(): JsonSchema {
  return {
    ...HEAD,
    title: `${BRAND.apiVersion} object`,
    type: "object",
    properties: { apiVersion: API_VERSION, kind: { enum: [...KINDS], description: "The kind of the object." } },
    required: ["apiVersion", "kind", "metadata", "spec"],
    allOf: KINDS.map((kind) =>
      ifThen({ properties: { kind: { const: kind } }, required: ["kind"] }, { $ref: `#/definitions/${kind}` }),
    ),
    definitions: Object.fromEntries(KINDS.map((kind) => [kind, kindSchema(kind)])),
  };
}
