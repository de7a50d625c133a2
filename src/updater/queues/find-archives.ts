/** Finds the gzip files that a restart may have interrupted. */
import { mayBeInterrupted, type FileReader, type Interruption } from "../../domain/updater/log-positions.ts";
import { isArchive, readHead } from "./log-head.ts";
import { listLogs, type OpenLog, type OpenLogs } from "./open-logs.ts";

/** The gzip files of receivers that read in batches, and so keep only some files open. */
export async function listBatchedArchives(readers: readonly FileReader[]): Promise<OpenLogs> {
  const archives = new Map<string, OpenLog>();
  for (const { files } of readers) {
    const logs = await listLogs(files);
    if (logs.size <= files.batchFiles) continue;
    for (const [id, log] of logs) if (isArchive(log.path)) archives.set(id, log);
  }
  return archives;
}

export async function findInterrupted(logs: OpenLogs, stop: Interruption, isOpen: boolean): Promise<OpenLogs> {
  const found = new Map<string, OpenLog>();
  for (const [id, log] of logs) {
    if (stop.positions.some((it) => it.archives.has(id))) continue;
    const archive = await readHead(log.path);
    if (archive !== undefined && mayBeInterrupted({ ...archive, isOpen }, stop)) found.set(id, log);
  }
  return found;
}
