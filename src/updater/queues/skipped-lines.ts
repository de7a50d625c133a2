/** Notices afterwards that a restart came before the pin that it needed. Linux only. */
import type { ReaderProgress } from "../../domain/data-flow/line-queues.ts";
import {
  finishedMsOf,
  inherited,
  mayHaveSkipped,
  unfinishedArchives,
  type FileReader,
  type Interruption,
  type Positions,
  type Save,
} from "../../domain/updater/log-positions.ts";
import { isSearchOverdue } from "../../domain/updater/rewind.ts";
import type { Search } from "./briefly.ts";
import { findInterrupted, listBatchedArchives } from "./find-archives.ts";
import { logOf, type OpenLogs } from "./open-logs.ts";
import { pinStateOf, releasedMsOf, reservedBytes, type OpenFile } from "./position-file.ts";

export type Receiver = {
  reader: Pick<FileReader, "id" | "selection">;
  file: OpenFile;
  positions: Positions;
  isStalled?: boolean;
  /** The times of its last saves. */
  savesMs?: readonly number[];
  /** Its collector has saved nothing later. */
  closedMs?: number | undefined;
  /** From then on, collectors may have come and gone while no updater ran. */
  unwatchedMs?: number;
  /** Its files, as last listed. */
  logs?: OpenLogs | undefined;
};
export type Skip = {
  id: string;
  /** Safe positions from before the restart. */
  save: Save | undefined;
  /** The only files with skipped lines, if that is known. */
  archives?: OpenLogs | undefined;
  /** The files from before the restart. */
  earlier?: OpenLogs | undefined;
};
type Suspect = Pick<Skip, "id" | "earlier"> & { before: Positions | undefined; hasDrained: boolean };
type Start = {
  /** A wall-clock time after the uptime was read. */
  nowMs: number;
  uptimeMs: number;
  /** The receivers whose queue may have been full at this start, or with `earlier` at any other. */
  drained?: (earlier: boolean) => readonly string[];
};

/** After a reboot, the updater starts about when the collector does. */
export const JUST_STARTED_MS = 60_000;
/** By then, a new collector has met what interrupted the one before it. */
const EVIDENCE_MS = 5_000;

/** A restart is faster. In a longer gap, another collector may have used up the pin. */
export const GAP_MS = 5_000;

/** Whether other collectors may have run between `before` and this one. */
const hasGap = (file: OpenFile, { unwatchedMs = Infinity }: Receiver, { nowMs, uptimeMs }: Start): boolean =>
  nowMs - uptimeMs - Math.max(unwatchedMs, releasedMsOf(file)) > GAP_MS;

/** After a start from pinned positions, the second name is left over. Reserved room shows an earlier collector. */
function isUnpinnedRestart(file: OpenFile, before: Receiver | undefined, start: Start): boolean {
  if (before === undefined)
    return start.uptimeMs < JUST_STARTED_MS && reservedBytes(file) > 0 && pinStateOf(file) === "plain";
  return before.file.inode === file.inode || pinStateOf(file) === "plain" || hasGap(file, before, start);
}

const selectionOf = (all: readonly Receiver[]): string => all.map(({ reader }) => reader.selection).join();

export class SkippedLines {
  private readonly search: Search;
  private suspects: Suspect[] = [];
  private stop: Interruption | undefined;
  /** The search of the receivers' folders, which can outlast several checks. `sinceMs` is an uptime. */
  private folders: { readers: FileReader[]; sinceMs: number; found?: Promise<OpenLogs> } = { readers: [], sinceMs: 0 };

  constructor(search: Search) {
    this.search = search;
  }

  /** Call before the new collector's positions are pinned. */
  noteStart(now: readonly (Receiver & { reader: FileReader })[], earlier: readonly Receiver[], start: Start): void {
    const { nowMs, uptimeMs, drained = () => [] } = start;
    // A collector that ran too briefly to clear a restart has already saved what that skipped.
    const undecided = this.suspects;
    this.suspects = now.flatMap(({ reader: { id }, file }) => {
      const before = earlier.find((it) => it.file.path === file.path);
      const older = before && undecided.find((it) => it.id === id);
      // An updater that was running has seen the queue itself.
      const hasDrained = before?.unwatchedMs !== undefined && drained(hasGap(file, before, start)).includes(id);
      const suspect = { id, before: before?.positions, hasDrained, earlier: before?.logs };
      return older ?? (isUnpinnedRestart(file, before, start) ? suspect : []);
    });
    this.folders = { readers: now.map((it) => it.reader), sinceMs: uptimeMs };
    const stop = this.stop ?? {
      positions: earlier.map((it) => it.positions),
      finishedMs: Math.min(...earlier.map((it) => finishedMsOf(it.savesMs))),
      wasStalled: earlier.some((it) => it.isStalled),
      readsSameFiles: true,
    };
    this.stop = {
      ...stop,
      closedMs: Math.min(nowMs - uptimeMs, Math.max(...earlier.map((it) => it.closedMs ?? Infinity))),
      readsSameFiles: stop.readsSameFiles && selectionOf(now) === selectionOf(earlier),
    };
  }

  async find(progressOf: (id: string) => ReaderProgress, open: OpenLogs, uptimeMs: number): Promise<Skip[]> {
    const search = (): Promise<OpenLogs | undefined> => this.findArchives(open).catch(() => undefined);
    const archives = this.isUndecided() ? await this.search(search) : undefined;
    const isOverdue = archives === undefined && isSearchOverdue(this.folders.sinceMs, uptimeMs);
    const skips = this.suspects.flatMap(({ id, before, hasDrained, earlier }): Skip | [] => {
      const skip = { id, save: inherited(before), earlier };
      const seen = (before === undefined ? [] : unfinishedArchives(before)).map((it) => [it, logOf(it)] as const);
      if (isOverdue || hasDrained || mayHaveSkipped(before, progressOf(id))) return skip;
      if (archives === undefined) return seen.length > 0 ? skip : [];
      return archives.size + seen.length > 0 ? { ...skip, archives: new Map([...archives, ...seen]) } : [];
    });
    const isCleared = archives !== undefined && uptimeMs >= EVIDENCE_MS;
    this.suspects = this.suspects.filter(({ id }) => !isCleared && !skips.some((it) => it.id === id));
    if (!this.isUndecided()) this.stop = undefined;
    return skips;
  }

  isUndecided(): boolean {
    return this.suspects.length > 0;
  }

  private async findArchives(open: OpenLogs): Promise<OpenLogs> {
    const { stop, folders } = this;
    if (!stop?.positions.length) return new Map();
    folders.found ??= listBatchedArchives(folders.readers).then((logs) => findInterrupted(logs, stop, false));
    return new Map([...(await folders.found), ...(await findInterrupted(open, stop, true))]);
  }
}
