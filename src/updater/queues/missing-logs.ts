/** Finds out whether the lines of a log file are still under a name that its receiver reads. */
import { stat } from "node:fs/promises";
import type { FileReceiver } from "../../domain/data-flow/components.ts";
import { hasFinished, knowsFile, type Save } from "../../domain/updater/log-positions.ts";
import { findFiles, selects, type FoundFile } from "../data-flow/find-files.ts";
import { lastPathOf } from "../host/ports.ts";
import { fingerprintOf, isArchive, readHead, startsWith, type Head } from "./log-head.ts";
import { joinLogs, listLogs, type OpenLog, type OpenLogs } from "./open-logs.ts";

type Entry = [string, OpenLog];

export const GONE = "a log file with skipped lines may be gone";

/** A truncated file gets another ID, and a renamed one does not. An empty file has no lines to lose. */
function identified(path: string, found: Head, save: Save | undefined): Entry[] {
  const start = fingerprintOf(found.head);
  const log = { path, inode: found.inode, offset: found.size, start, isFinished: save && hasFinished(save, found) };
  return start.length === 0 ? [] : [[`${found.inode} ${start.sha256}`, log]];
}

/** Adds the first bytes to the receiver's files among the collector's `open` ones. `known`: those seen so far. */
export async function identify(open: OpenLogs, known: OpenLogs, files: FileReceiver, save: Save): Promise<OpenLogs> {
  const inodes = new Set([...known.values()].flatMap((it) => (it.start === undefined ? [] : it.inode)));
  const logs: Entry[] = [];
  for (const [id, log] of open) {
    const name = lastPathOf(log);
    const read = async (path = name): Promise<Head | undefined> => {
      const found = await readHead(path, name);
      return found?.inode === log.inode ? found : undefined;
    };
    // Only the descriptor leads to a deleted file.
    const found =
      selects(files, name) || inodes.has(log.inode) ? ((await read()) ?? (await read(log.link))) : undefined;
    // The first bytes of a truncated file are not those that the collector has read.
    if (found === undefined || found.size < log.offset) logs.push([id, log]);
    else logs.push(...identified(name, found, save));
  }
  return new Map(logs);
}

const placeOf = ({ inode, offset, path }: OpenLog): string => `${inode} ${offset} ${path}`;

/** Adds the first bytes to listed files. Those that are `known` with the same size are not read again. */
export async function identifyListed(
  listed: Iterable<Entry>,
  save?: Save,
  known: OpenLogs = new Map(),
): Promise<OpenLogs> {
  const unchanged = new Map([...known].map((entry) => [placeOf(entry[1]), entry]));
  const logs: Entry[] = [];
  for (const entry of listed) {
    const [path, same] = [entry[1].path, unchanged.get(placeOf(entry[1]))];
    const found = same?.[1].start === undefined ? await readHead(path) : undefined;
    logs.push(...(found === undefined ? [same ?? entry] : identified(path, found, save)));
  }
  return new Map(logs);
}

/** The files that can have lines after `save`. `earlier`: files that the receiver had, some of which may be gone. */
export async function listUnfinished(files: FileReceiver, save: Save, earlier: OpenLogs): Promise<OpenLogs> {
  const all = await listLogs(files);
  const listed = await identifyListed(all, save);
  const inodes = new Set([...all.values()].map((it) => it.inode));
  const others = [...earlier].filter(([, it]) => it.start !== undefined || (it.inode && !inodes.has(it.inode)));
  const gone = new Set(await findMissing(new Map(others), files, save));
  return joinLogs([...others.filter(([, it]) => gone.has(it)), ...[...listed].filter(([, it]) => !it.isFinished)]);
}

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

/** The files that are not whole under a name that the receiver reads. `save` tells its unidentified files from the collector's others. */
export async function findMissing(
  logs: OpenLogs,
  patterns: FileReceiver,
  save: Pick<Save, "bytes">,
): Promise<OpenLog[]> {
  let missing: OpenLog[] = [];
  for (const log of logs.values())
    if (log.isFinished) continue;
    else if (!(await isInPlace(log))) missing.unshift(log);
    else if (!selects(patterns, log.path) && (log.start !== undefined || (await isKnown(log, save)))) missing.push(log);
  if (missing.length === 0) return [];
  for await (const file of findFiles(patterns)) {
    const found = missing.some((it) => it.start !== undefined) ? await readHead(file.path) : undefined;
    missing = missing.filter((it) => !hasLinesOf(it, file, found, patterns));
    if (missing.length === 0) break;
  }
  return missing;
}

async function isKnown({ path }: OpenLog, save: Pick<Save, "bytes">): Promise<boolean> {
  const head = (await readHead(path))?.head;
  return head !== undefined && head.length > 0 && knowsFile(save, head);
}
