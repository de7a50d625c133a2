/** Decrypts and parses a stored effective configuration. */
import { parseDocument } from "yaml";
import { z } from "zod";
import { isMap, type Masks } from "../../../domain/agents/config-compare.ts";
import { EXACT_INTEGERS } from "../../../domain/agents/exact-integers.ts";
import { maskFiles, type ReportedFile } from "../../../domain/agents/mask-report.ts";
import { parseCanonical } from "../../../domain/watch/reported-config.ts";
import type { ConfigCipher } from "./encryption.ts";

const storedFiles = z.array(
  z.object({ name: z.string(), body: z.string(), maskedFor: z.array(z.string()).optional() }),
);
/**
 * `maskedFor`: the hashes of the sent configurations whose values were kept. With it, `body` is JSON, or empty if the
 * file was unreadable. Without it, the file is as it was reported, or as release 0.6.0 or earlier stored it.
 */
export type StoredFile = z.output<typeof storedFiles>[number];

export const storedFilesOf = (plain: Buffer): StoredFile[] => storedFiles.parse(JSON.parse(plain.toString("utf8")));
export const isMasked = (files: readonly StoredFile[]): boolean => files.every((it) => it.maskedFor !== undefined);

export type Effective = {
  /** The files in merge order. */
  files: ReportedFile[];
  /** All files merged into one configuration. Undefined if any file is unreadable. */
  merged: Record<string, unknown> | undefined;
  /** What its masks mean beside the sent configuration with this hash. */
  masksFor: (hash: string) => Masks;
};

/**
 * Undefined if the encryption key is no longer available. A report that an earlier release stored is masked here, for
 * the configurations in `sent`.
 */
export function readEffective(seal: ConfigCipher, sealed: Buffer, sent: readonly Buffer[] = []): Effective | undefined {
  const plain = seal.open(sealed);
  if (plain === undefined) return undefined;
  // The entry with the empty name is merged last.
  const stored = storedFilesOf(plain).toSorted((a, b) =>
    a.name === "" ? 1 : b.name === "" ? -1 : a.name < b.name ? -1 : 1,
  );
  const sorted = isMasked(stored)
    ? stored.map(({ name, body }) => ({
        name,
        data: body === "" ? undefined : (parseCanonical(body) as ReportedFile["data"]),
      }))
    : maskFiles(
        stored.map(({ name, body }) => ({ name, data: readMap(body) })),
        sent.flatMap((body) => parseSent(body.toString("utf8")) ?? []),
      );
  const readable = sorted.every(({ data }) => data !== undefined);
  const merged = readable
    ? sorted.reduce<Record<string, unknown>>((all, { data }) => mergeMaps(all, data ?? {}), {})
    : undefined;
  const masksFor = (hash: string): Masks => (stored[0]?.maskedFor?.includes(hash) === false ? "unknown" : "differ");
  return { files: sorted, merged, masksFor };
}

/** The server rendered this configuration itself, so it needs none of the limits of `readMap`. */
export function parseSent(text: string): Record<string, unknown> | undefined {
  const document = parseDocument(text, { uniqueKeys: false });
  const data: unknown = document.errors.length === 0 ? document.toJS() : undefined;
  return isMap(data) ? data : undefined;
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
