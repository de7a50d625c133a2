/** The log files that a collector has open. Only `/proc` is read synchronously, because a network file system can hang. */
import { constants, readFileSync, readlinkSync } from "node:fs";
import { open, stat } from "node:fs/promises";
import { constants as zlib, gunzipSync } from "node:zlib";
import type { FilePatterns } from "../../domain/data-flow/components.ts";
import { knowsFile, type Archive, type Save } from "../../domain/updater/log-positions.ts";
import { findFiles, selects } from "../data-flow/find-files.ts";
import { isReadOnlyFile, visible, type Descriptor } from "../host/ports.ts";

/** `inode` is unknown before Linux 5.14. `offset`: how far the collector has read. */
export type OpenLog = { path: string; inode: string | undefined; offset: number };
/** By their IDs. */
export type OpenLogs = ReadonlyMap<string, OpenLog>;

/** A file gets another ID when it is renamed or deleted. */
const logIdOf = ({ inode, path }: Pick<OpenLog, "inode" | "path">): string => `${inode} ${path}`;
export const isArchive = (path: string): boolean => path.endsWith(".gz");

export function openLogsOf(descriptors: readonly Descriptor[]): OpenLogs {
  const logs = descriptors.filter(isReadOnlyFile).flatMap(({ link, path }): [string, OpenLog][] => {
    const info = visible(() => readFileSync(link.replace("/fd/", "/fdinfo/"), "latin1"), "");
    const field = (name: string): string | undefined => new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(info)?.[1];
    const [offset, inode] = [field("pos"), field("ino")];
    // The collector reuses its descriptors several times a second.
    if (offset === undefined || visible(() => readlinkSync(link), "") !== path) return [];
    return [[logIdOf({ inode, path }), { path, inode, offset: Number(offset) }]];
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

/** Each file keeps its largest offset. */
export const joinLogs = (logs: readonly (readonly [string, OpenLog])[]): OpenLogs =>
  new Map(logs.toSorted(([, a], [, b]) => a.offset - b.offset));

async function isInPlace({ path, inode, offset }: OpenLog): Promise<boolean> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found !== undefined && (found.isDirectory() || (String(found.ino) === inode && found.size >= offset));
}

/** The files that are not whole under a name that the receiver reads. `save` tells its files from the collector's others. */
export async function findMissing(
  logs: OpenLogs,
  patterns: FilePatterns,
  save: Pick<Save, "bytes">,
): Promise<OpenLog[]> {
  let missing: OpenLog[] = [];
  for (const log of logs.values())
    if (!(await isInPlace(log))) missing.unshift(log);
    else if (!selects(patterns, log.path) && (await isKnown(log, save))) missing.push(log);
  if (missing.length === 0) return [];
  // A new file can reuse the inode of a deleted one, as a compressed copy often does.
  for await (const { path, stats } of findFiles(patterns)) {
    const isSame = (it: OpenLog): boolean =>
      it.inode === String(stats.ino) && stats.size >= it.offset && isArchive(it.path) === isArchive(path);
    missing = missing.filter((it) => !isSame(it));
  }
  return missing;
}

/** Enough for a gzip file's header, its first table and its first lines. */
const HEAD_BYTES = 2_048;

async function isKnown({ path }: OpenLog, save: Pick<Save, "bytes">): Promise<boolean> {
  const head = (await readHead(path))?.head;
  return head !== undefined && head.length > 0 && knowsFile(save, head);
}

/** Undefined if the file is gone or unreadable. */
export async function readHead(path: string): Promise<Archive | undefined> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY).catch(() => undefined);
  if (file === undefined) return undefined;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), { position: 0 });
    const bytes = buffer.subarray(0, bytesRead);
    const head = isArchive(path) ? gunzipSync(bytes, { finishFlush: zlib.Z_SYNC_FLUSH }) : bytes;
    const { birthtimeMs, ctimeMs } = await file.stat();
    return { createdMs: birthtimeMs, changedMs: ctimeMs, head };
  } catch {
    return undefined;
  } finally {
    await file.close();
  }
}
