/** The log files that a collector has open. Only `/proc` is read synchronously, because a network file system can hang. */
import { hash } from "node:crypto";
import { constants, readFileSync, readlinkSync } from "node:fs";
import { open, stat } from "node:fs/promises";
import { constants as zlib, gunzipSync } from "node:zlib";
import type { FilePatterns, FileReceiver } from "../../domain/data-flow/components.ts";
import {
  FINGERPRINT_BYTES,
  hasFinished,
  knowsFile,
  type Archive,
  type Save,
} from "../../domain/updater/log-positions.ts";
import { findFiles, selects, type FoundFile } from "../data-flow/find-files.ts";
import { isReadOnlyFile, visible, type Descriptor } from "../host/ports.ts";

/** `inode` is unknown before Linux 5.14. `offset`: how far the collector has read. */
export type OpenLog = { path: string; inode?: string | undefined; offset: number; start?: Fingerprint | undefined };
/** A receiver recognizes a file by its first bytes, and so also recognizes a copy. */
type Fingerprint = { length: number; sha256: string };
type Head = Archive & { modifiedMs: number; contentBytes: number };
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

const fingerprintOf = (head: Uint8Array, length = Math.min(head.length, FINGERPRINT_BYTES)): Fingerprint => ({
  length,
  sha256: hash("sha256", head.subarray(0, length)),
});
const startsWith = (found: Head | undefined, start: Fingerprint): found is Head =>
  found !== undefined && fingerprintOf(found.head, start.length).sha256 === start.sha256;

/** The files that can have lines after `save`. `opened`: the collector's files, some of which may be gone by now. */
export async function listUnfinished(patterns: FilePatterns, save: Save, opened: OpenLogs): Promise<OpenLogs> {
  const listed = await listLogs(patterns);
  const inodes = new Set([...listed.values()].map((it) => it.inode));
  const logs = new Map([...opened].filter(([, it]) => it.inode !== undefined && !inodes.has(it.inode)));
  for (const [id, log] of listed) {
    const found = await readHead(log.path);
    if (found === undefined) logs.set(id, log);
    else if (found.head.length > 0 && !hasFinished(save, found))
      logs.set(id, { ...log, start: fingerprintOf(found.head) });
  }
  return logs;
}

/** For the updater's log. A file that is listed twice gets its later name. */
export const somePaths = (logs: readonly OpenLog[] = []): string[] =>
  [...new Map(logs.map(({ inode, path }) => [inode ?? path, path])).values()].slice(0, 10);

/** Each file keeps its largest offset. */
export const joinLogs = (logs: readonly (readonly [string, OpenLog])[]): OpenLogs =>
  new Map(logs.toSorted(([, a], [, b]) => a.offset - b.offset));

async function isInPlace({ path, inode, offset, start }: OpenLog): Promise<boolean> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  if (found === undefined || found.isDirectory()) return found !== undefined;
  if (String(found.ino) !== inode || found.size < offset) return false;
  // A truncated file can have grown again.
  return start === undefined || found.size === BigInt(offset) || startsWith(await readHead(path), start);
}

/** Whether a file has the lines of `log`. A new file can reuse the inode of a deleted one, as a compressed copy often does. */
function hasLinesOf(
  log: OpenLog,
  { path, stats }: FoundFile,
  found: Head | undefined,
  { readsGzip }: FileReceiver,
): boolean {
  const isLongEnough = isArchive(log.path) === isArchive(path) && stats.size >= log.offset;
  if (log.start === undefined) return isLongEnough && log.inode === String(stats.ino);
  return (
    startsWith(found, log.start) &&
    (isLongEnough || (readsGzip && !isArchive(log.path) && found.contentBytes >= log.offset))
  );
}

/** The files that are not whole under a name that the receiver reads. `save` tells its files from the collector's others. */
export async function findMissing(
  logs: OpenLogs,
  patterns: FileReceiver,
  save: Pick<Save, "bytes">,
): Promise<OpenLog[]> {
  let missing: OpenLog[] = [];
  for (const log of logs.values())
    if (!(await isInPlace(log))) missing.unshift(log);
    else if (!selects(patterns, log.path) && (await isKnown(log, save))) missing.push(log);
  if (missing.length === 0) return [];
  for await (const file of findFiles(patterns)) {
    const found = missing.some((it) => it.start !== undefined) ? await readHead(file.path) : undefined;
    missing = missing.filter((it) => !hasLinesOf(it, file, found, patterns));
    if (missing.length === 0) break;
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
export async function readHead(path: string): Promise<Head | undefined> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY).catch(() => undefined);
  if (file === undefined) return undefined;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), { position: 0 });
    const bytes = buffer.subarray(0, bytesRead);
    const head = isArchive(path) ? gunzipSync(bytes, { finishFlush: zlib.Z_SYNC_FLUSH }) : bytes;
    const { birthtimeMs, ctimeMs, mtimeMs, size } = await file.stat();
    // A gzip file ends with the size of its content, modulo 4 GiB.
    const end = isArchive(path) ? await file.read(Buffer.alloc(4), { position: Math.max(0, size - 4) }) : undefined;
    const contentBytes = end?.buffer.readUInt32LE() ?? size;
    return { createdMs: birthtimeMs, changedMs: ctimeMs, modifiedMs: mtimeMs, head, contentBytes };
  } catch {
    return undefined;
  } finally {
    await file.close();
  }
}
