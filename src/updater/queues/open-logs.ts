/** The log files that a collector has open. Only `/proc` is read synchronously, because a network file system can hang. */
import { readFileSync, readlinkSync } from "node:fs";
import { z } from "zod";
import type { FilePatterns } from "../../domain/data-flow/components.ts";
import { findFiles } from "../data-flow/find-files.ts";
import { isReadOnlyFile, visible, type Descriptor } from "../host/ports.ts";

export const StoredLog = z.object({
  path: z.string(),
  /** Unknown before Linux 5.14. */
  inode: z.string().optional(),
  /** How far the collector has read. With `start`, the file's size. */
  offset: z.number(),
  start: z.object({ length: z.number(), sha256: z.string() }).optional(),
  /** It has no line after the positions in question. */
  isFinished: z.boolean().optional(),
});
export const StoredLogs = z.array(z.tuple([z.string(), StoredLog]));
/** `link`: the collector's descriptor. */
export type OpenLog = z.infer<typeof StoredLog> & { link?: string };
/** By their IDs. */
export type OpenLogs = ReadonlyMap<string, OpenLog>;

/** A file gets another ID when it is renamed or deleted. */
const logIdOf = ({ inode, path }: Pick<OpenLog, "inode" | "path">): string => `${inode} ${path}`;

export function openLogsOf(descriptors: readonly Descriptor[]): OpenLogs {
  const logs = descriptors.filter(isReadOnlyFile).flatMap(({ link, path }): [string, OpenLog][] => {
    const info = visible(() => readFileSync(link.replace("/fd/", "/fdinfo/"), "latin1"), "");
    const field = (name: string): string | undefined => new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(info)?.[1];
    const [offset, inode] = [field("pos"), field("ino")];
    // The collector reuses its descriptors several times a second.
    if (offset === undefined || visible(() => readlinkSync(link), "") !== path) return [];
    return [[logIdOf({ inode, path }), { path, inode, offset: Number(offset), link }]];
  });
  return joinLogs(logs);
}

export const logOf = (id: string): OpenLog => {
  const at = id.indexOf(" ");
  return { inode: id.slice(0, at), path: id.slice(at + 1), offset: 0 };
};

/** The files that a receiver finds now, whether or not it has them open. */
export async function listLogs(patterns: FilePatterns): Promise<OpenLogs> {
  const logs = new Map<string, OpenLog>();
  for await (const { path, stats } of findFiles(patterns)) {
    const log = { path, inode: String(stats.ino), offset: Number(stats.size) };
    logs.set(logIdOf(log), log);
  }
  return logs;
}

/** For the updater's log. A file that is listed twice gets its later name. */
export const somePaths = (logs: readonly OpenLog[] = []): string[] =>
  [...new Map(logs.map(({ inode, path }) => [inode ?? path, path])).values()].slice(0, 10);

/** Each file keeps its largest offset, and an entry with its first bytes replaces those without. */
export function joinLogs(logs: readonly (readonly [string, OpenLog])[]): OpenLogs {
  const identified = new Set(logs.flatMap(([, it]) => (it.start === undefined ? [] : it.inode)));
  const kept = logs.filter(([, it]) => it.start !== undefined || !identified.has(it.inode));
  return new Map(kept.toSorted(([, a], [, b]) => a.offset - b.offset));
}
