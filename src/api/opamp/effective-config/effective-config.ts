/**
 * Decrypts and parses an effective configuration. The result contains host secrets and must not be logged or stored.
 */
import { parseDocument } from "yaml";
import { z } from "zod";
import { isMap } from "../../../domain/agents/config-compare.ts";
import { EXACT_INTEGERS } from "../../../domain/agents/exact-integers.ts";
import type { ConfigCipher } from "./encryption.ts";
import type { ReadMap } from "./section-reader.ts";

const files = z.array(z.object({ name: z.string(), body: z.string() }));

export type Effective = {
  /** The files in merge order. `data` is undefined if a file is not a readable YAML map. */
  files: { name: string; data: Record<string, unknown> | undefined }[];
  /** All files merged into one configuration. Undefined if any file is unreadable. */
  merged: Record<string, unknown> | undefined;
};

/** Undefined if the encryption key is no longer available. */
export function readEffective(seal: ConfigCipher, sealed: Buffer, read: ReadMap = readMap): Effective | undefined {
  const plain = seal.open(sealed);
  if (plain === undefined) return undefined;
  // The entry with the empty name is merged last.
  const sorted = files
    .parse(JSON.parse(plain.toString("utf8")))
    .toSorted((a, b) => (a.name === "" ? 1 : b.name === "" ? -1 : a.name < b.name ? -1 : 1))
    .map(({ name, body }) => ({ name, data: read(body) }));
  const readable = sorted.every(({ data }) => data !== undefined);
  const merged = readable
    ? sorted.reduce<Record<string, unknown>>((all, { data }) => mergeMaps(all, data ?? {}), {})
    : undefined;
  return { files: sorted, merged };
}

/** Larger files are not parsed, because parsing YAML blocks the event loop. A small pipeline takes about 4 KiB. */
const MAX_READ_CHARS = 256 * 1024;
const MAX_DEPTH = 200;
/** Limits a line's leading spaces, dashes and question marks, and with them the nesting depth. */
const MAX_LINE_HEAD = 1_000;

/** Undefined if the text is not a map, is invalid, or would be too expensive to parse. */
export function readMap(text: string): Record<string, unknown> | undefined {
  if (text.length > MAX_READ_CHARS || looksDeep(text)) return undefined;
  try {
    const document = parseDocument(text, { ...EXACT_INTEGERS, logLevel: "silent", uniqueKeys: false });
    if (document.errors.length > 0) return undefined;
    const data: unknown = document.toJS({ ...EXACT_INTEGERS, maxAliasCount: 100 });
    return isMap(data) && !isTooDeep(data) ? data : undefined;
  } catch {
    // The parser throws on too many aliases or too deep nesting. Treat such a report as unreadable.
    return undefined;
  }
}

/** Deep nesting can overflow the parser's stack, and takes quadratic time. */
function looksDeep(text: string): boolean {
  let depth = 0;
  for (const char of text) {
    if (char === "[" || char === "{") depth++;
    else if ((char === "]" || char === "}") && depth > 0) depth--;
    if (depth > MAX_DEPTH) return true;
  }
  return text.split("\n").some((line) => (/^[\s?:-]*/.exec(line)?.[0].length ?? 0) > MAX_LINE_HEAD);
}

function isTooDeep(data: unknown): boolean {
  let level: unknown[] = [data];
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > MAX_DEPTH) return true;
    level = level.flatMap((value) =>
      Array.isArray(value) ? (value as unknown[]) : isMap(value) ? Object.values(value) : [],
    );
  }
  return false;
}

function mergeMaps(under: Record<string, unknown>, over: Record<string, unknown>): Record<string, unknown> {
  const merged = Object.entries(over).map(([key, value]): [string, unknown] => {
    const below = Object.hasOwn(under, key) ? under[key] : undefined;
    return [key, isMap(below) && isMap(value) ? mergeMaps(below, value) : value];
  });
  return { ...under, ...Object.fromEntries(merged) };
}
