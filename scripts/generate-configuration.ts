/** Rewrites the tables of docs/reference/configuration.md. Run `node scripts/generate-configuration.ts` after changing a key. */
import { readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";
import { z } from "zod";
import { depotSchema } from "../src/depot/config.ts";
import { serverSchema } from "../src/domain/config/server-schema.ts";

const PAGE = new URL("../docs/reference/configuration.md", import.meta.url);
const MEANINGS = new URL("docs/configuration-meanings.yaml", import.meta.url);
const SCHEMAS = { myriarchd: serverSchema, "myriarch-depot": depotSchema };
/** Keys documented as required, but optional in the schema because an environment variable can replace the file. */
const REQUIRED_BY_RULE = new Set(["depots.controlTokenFile", "depots.readTokenFile"]);
const MIB = 1024 ** 2;

/**
 * Lists each key below `path` with its default. `absent` is the Default cell derived from the enclosing zod wrappers.
 */
function keysOf(schema: z.core.$ZodType, path: string[] = [], absent = "*required*"): [string, string][] {
  if (schema instanceof z.ZodOptional) return keysOf(schema.unwrap(), path, "*none*");
  if (schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault) {
    const value = schema.def.defaultValue;
    const isMs = typeof value === "number" && z.safeParse(schema, "1s").data === 1000;
    return keysOf(schema.unwrap(), path, `\`${isMs ? `${value / 1000}s` : asWritten(value)}\``);
  }
  if (schema instanceof z.ZodObject)
    return Object.entries<z.core.$ZodType>(schema.shape).flatMap(([key, it]) => keysOf(it, [...path, key], absent));
  const key = path.join(".");
  return [[key, REQUIRED_BY_RULE.has(key) ? "*required*" : absent]];
}

function asWritten(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(asWritten).join(",")}]`;
  if (typeof value === "number" && value > 0 && value % MIB === 0) return `${value / MIB}MiB`;
  return typeof value === "string" ? value || "''" : JSON.stringify(value);
}

/** A table row for each key of `schema`. Fails for a key that has no meaning under `name`. */
export function keyRows(name: string, schema: z.core.$ZodType): string {
  const meanings = z.record(z.string(), z.record(z.string(), z.string())).parse(parse(readFileSync(MEANINGS, "utf8")));
  const rows = keysOf(schema).map(([key, absent]) => {
    const meaning = meanings[name]?.[key];
    if (meaning === undefined) throw new Error(`describe ${key} of ${name} in configuration-meanings.yaml`);
    return `| \`${key}\` | ${absent} | ${meaning} |\n`;
  });
  return rows.join("");
}

/** The page with the table below each program's heading replaced. */
export const withTables = (page: string): string =>
  Object.entries(SCHEMAS).reduce((text, [program, schema]) => {
    const table = new RegExp(`(^## ${program}\\n[^]*?^\\|---.*\\n)(?:\\|.*\\n)*`, "m");
    return text.replace(table, (_, head: string) => head + keyRows(program, schema));
  }, page);

if (import.meta.main) writeFileSync(PAGE, withTables(readFileSync(PAGE, "utf8")));
