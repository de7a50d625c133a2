/** The OpenAPI document and the JSON Schemas of this checkout, without descriptions, summaries and titles. */
import { z } from "zod";
import { describeApi } from "../../../scripts/describe-api.ts";
import { schemaFiles } from "../../../src/cli/repo/schema.ts";
import { depotSchema } from "../../../src/depot/config.ts";
import { serverSchema } from "../../../src/domain/config/server-schema.ts";
import { updaterSchema } from "../../../src/updater/config.ts";
import type { OpenApi } from "./openapi-breaks.ts";
import type { Schema } from "./schema-breaks.ts";

export type Schemas = {
  openapi: OpenApi;
  /** The schemas of the files that users write: configuration files by program, and GitOps objects by kind. */
  files: Record<string, Schema>;
};

const PROSE = new Set(["description", "markdownDescription", "summary", "title"]);

export async function readSchemas(): Promise<Schemas> {
  const configurations = { myriarchd: serverSchema, "myriarch-depot": depotSchema, "myriarch-updater": updaterSchema };
  const files: [string, Schema][] = [
    ...Object.entries(configurations).map(([program, schema]): [string, Schema] => [
      program,
      parse(JSON.stringify(z.toJSONSchema(schema, { io: "input", unrepresentable: "any" }))) as Schema,
    ]),
    ...Array.from(schemaFiles(), ([name, text]): [string, Schema] => [name, parse(text) as Schema]),
  ];
  return { openapi: parse(await describeApi()) as OpenApi, files: Object.fromEntries(files) };
}

/** Parses JSON and drops the `PROSE` strings. A property named `description` is kept, because its value is a schema. */
const parse = (json: string): unknown =>
  JSON.parse(json, (key, value: unknown) => (PROSE.has(key) && typeof value === "string" ? undefined : value));
