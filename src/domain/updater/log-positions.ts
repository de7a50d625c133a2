/**
 * A file receiver that stops saves its positions after lines that a full queue has refused, and at the end of a gzip
 * file that it has only begun. While that can happen, the updater pins earlier positions for the next collector, which
 * then repeats lines instead of skipping them.
 */
import { durationAt, settingAt } from "../collector/config.ts";
import { parseId, rowOf, typeOf } from "../collector/id.ts";
import { fileReceiverOf, fileSelectionOf, type FileReceiver } from "../data-flow/components.ts";
import type { ReaderProgress } from "../data-flow/line-queues.ts";
import { queueSettingsOf } from "../data-flow/queue-settings.ts";
import { valueAt } from "../value-at.ts";
import { DEFAULT_POLL_MS } from "./hung-stop.ts";
import { storageFileName } from "./sender-config.ts";

export type FileReader = {
  id: string;
  /** The name of its positions in the storage. */
  file: string;
  /** An older save shows that a poll takes long. */
  stallMs: number;
  /** Its longest pause before a retry. */
  retryMs: number;
  /** Changes if it may find other files. */
  selection: string;
  files: FileReceiver;
};

/** By then, the lines before a saved position have been offered to the queue. */
const SETTLE_MS = 1_000;
/** While a queue takes a receiver's lines for this long, and for this many retries, its earlier lines get in too. */
const OVERTAKEN = { ms: 900_000, retries: 20 } as const;
/** A longer pause does not count as time in which a queue takes lines. */
const PAUSE_MS = 30_000;
/** A file's time may come from another machine's clock, and its last line is read late if it has no line break. */
const FILE_TIME_SLACK_MS = 60_000;
/** A receiver with many files has only some of them open, and a new collector has none at first. */
const REMEMBER_ARCHIVE_MS = 60_000;
const RENEW_PIN_MS = 30_000;

/** The receivers that can safely start from earlier positions, and whose waiting lines the metrics show. */
export function rewindableReaders(config: unknown): FileReader[] {
  const { lineFeeds } = queueSettingsOf(config);
  return [...new Set(lineFeeds.flatMap((it) => it.readers))].flatMap((id) => {
    const settings = valueAt(config, ["receivers", id]);
    const storage = settingAt(settings, "storage");
    const isRewindable =
      rowOf("receivers", id).readsLines === true &&
      lineFeeds.every((it) => !it.readers.includes(id) || (it.isPushedBack && !it.blocks)) &&
      // Otherwise, positions from before the first poll would skip the existing files.
      settingAt(settings, "start_at") === "beginning" &&
      settingAt(settings, "delete_after_read") !== true &&
      typeof storage === "string" &&
      rowOf("extensions", storage) === rowOf("extensions", "file_storage") &&
      // That compaction replaces the file while the collector runs.
      settingAt(valueAt(config, ["extensions", storage]), "compaction.on_rebound") !== true;
    const file = storageFileName("receiver", typeOf(id), parseId(id).name ?? "");
    const stallMs = Math.max(SETTLE_MS, 2 * (durationAt(settings, "poll_interval") ?? DEFAULT_POLL_MS));
    const retryMs = Math.max(...lineFeeds.map((it) => (it.readers.includes(id) ? it.retryMs : 0)));
    return isRewindable
      ? { id, file, stallMs, retryMs, selection: fileSelectionOf(settings), files: fileReceiverOf(settings) }
      : [];
  });
}

export type Save = {
  bytes: Uint8Array;
  savedMs: number;
  /** The receiver's count when this save was first seen. */
  taken: number;
  /** The time of an earlier save. The poll that has made this one began later. */
  previousMs?: number | undefined;
  /** The queues have taken all lines before it. */
  isSafe?: true;
};

export type Positions = {
  latest: Save;
  /** The save that a pin uses. */
  kept: Save;
  taken: number;
  /** The gzip files that were open lately. `sinceMs`: the time of the last save before one was first seen. */
  archives: ReadonlyMap<string, { sinceMs: number; seenMs: number }>;
  needsPin: boolean;
  /** While refusals last, the next save to keep. `movedMs`: how long lines have been taken since, last at `atMs`. */
  next?: { save: Save; movedMs: number; atMs: number } | undefined;
};

/** The archives are read first, then the save at `atMs`, and then the metrics. */
export type PositionReading = Save &
  ReaderProgress & {
    atMs: number;
    archives: readonly string[];
    isNewRun: boolean;
    isStalled: boolean;
    retryMs: number;
  };

export function followPositions(before: Positions | undefined, now: PositionReading): Positions {
  const { bytes, savedMs, taken, queue } = now;
  const run = now.isNewRun ? undefined : before;
  const latest =
    run?.latest.savedMs === savedMs ? run.latest : { bytes, savedMs, taken, previousMs: run?.latest.savedMs };
  const settled = [latest, run?.latest].find((it) => it !== undefined && now.atMs - it.savedMs >= SETTLE_MS);
  const next = queue === "refusing" ? followNext(run, latest, now) : undefined;
  const isOvertaken = next !== undefined && next.movedMs >= Math.max(OVERTAKEN.ms, OVERTAKEN.retries * now.retryMs);
  const safe = next === undefined ? settled : isOvertaken ? next.save : undefined;
  const kept: Save = safe === undefined ? (run?.kept ?? inherited(before) ?? latest) : { ...safe, isSafe: true };
  const archives = followArchives(before, now);
  const readsArchive = (now.isStalled || before?.needsPin === true) && hasUnfinishedArchive({ archives, kept });
  const needsPin = readsArchive || queue !== "open";
  return { latest, kept, taken, archives, needsPin, next: isOvertaken ? undefined : next };
}

/** A backend that is always too slow would otherwise make a restart repeat ever more lines. */
function followNext(run: Positions | undefined, latest: Save, { atMs, taken }: PositionReading): Positions["next"] {
  if (run?.next === undefined) return { save: latest, movedMs: 0, atMs };
  if (taken <= run.taken) return run.next;
  return { ...run.next, movedMs: run.next.movedMs + Math.min(atMs - run.next.atMs, PAUSE_MS), atMs };
}

function followArchives(before: Positions | undefined, now: PositionReading): Positions["archives"] {
  const isFinished = (sinceMs: number): boolean => before?.kept.isSafe === true && sinceMs < before.kept.savedMs;
  const earlier = [...(before?.archives ?? [])].filter(([, it]) => !now.isNewRun || isFinished(it.sinceMs));
  const archives = new Map(earlier);
  for (const id of now.archives)
    archives.set(id, { sinceMs: archives.get(id)?.sinceMs ?? now.savedMs, seenMs: now.atMs });
  return new Map([...archives].filter(([, it]) => now.atMs - it.seenMs <= REMEMBER_ARCHIVE_MS));
}

/** A receiver saves after each poll, also without a new line, and each pin rewrites the whole file. */
export const isAsGood = (pinned: Save, kept: Save): boolean =>
  pinned.savedMs === kept.savedMs ||
  (pinned.isSafe === true &&
    kept.isSafe === true &&
    pinned.savedMs < kept.savedMs &&
    (pinned.taken === kept.taken || kept.savedMs - pinned.savedMs < RENEW_PIN_MS));

/** A stopping receiver saves too, so only a save that has been kept shows that an archive was read to its end. */
export const unfinishedArchives = ({ archives, kept }: Pick<Positions, "archives" | "kept">): string[] =>
  [...archives].flatMap(([id, { sinceMs }]) => (sinceMs >= kept.savedMs ? id : []));
export const hasUnfinishedArchive = (it: Pick<Positions, "archives" | "kept">): boolean =>
  unfinishedArchives(it).length > 0;

/**
 * Whether the previous collector may have stopped in the middle of any file. A queue on disk is still full after a
 * restart, so that shows even if it filled after the last reading.
 */
export const mayHaveSkipped = (before: Positions | undefined, { queue }: ReaderProgress): boolean =>
  queue !== "open" || before?.needsPin === true;

/** What is known about the receivers of a collector that was stopped without a pin. */
export type Interruption = {
  positions: readonly Positions[];
  /** They have read to its end every file that existed by then. */
  finishedMs: number;
  /** They have opened no file since. */
  closedMs: number;
  wasStalled: boolean;
  /** The next collector looks for the same files. */
  readsSameFiles: boolean;
};

/** `changedMs`: when it was last written or renamed. `head`: the beginning of its content. */
export type Archive = { createdMs: number; changedMs: number; head: Uint8Array };

/** For a gzip file that the updater has not seen open before the stop. `isOpen`: in the next collector. */
export function mayBeInterrupted(archive: Archive & { isOpen: boolean }, stop: Interruption): boolean {
  const { createdMs, changedMs, head, isOpen } = archive;
  if (createdMs > stop.closedMs) return false;
  // A rotated copy counts too, because it can end with lines that the receiver had not read yet.
  if (stop.positions.some(({ kept }) => changedMs >= kept.savedMs - SETTLE_MS)) return changedMs >= stop.finishedMs;
  // An older file may have come with its folder, or waited for a later batch of a long poll.
  const isRead = isOpen || stop.wasStalled;
  return isRead && stop.readsSameFiles && !stop.positions.some(({ latest }) => knowsFile(latest, head));
}

/**
 * Keeps the times of the last three saves, of a check each second. The second one ends a whole poll that began after the
 * first, and the third shows that no stop has cut that poll short.
 */
export const noteSave = (savesMs: readonly number[], savedMs: number): readonly number[] =>
  savesMs.at(-1) === savedMs ? savesMs : [...savesMs.slice(-2), savedMs];
export const finishedMsOf = (savesMs: readonly number[] = []): number => savesMs.at(-3) ?? 0;

/** A multiple of three, so that it is also a prefix in Base64. */
const COMPARED_BYTES = 96;
/** The receiver's default, rounded down likewise. */
export const FINGERPRINT_BYTES = 999;

/** A receiver identifies a file by its first bytes, and saves them as they are, or in Base64. */
export function knowsFile({ bytes }: Pick<Save, "bytes">, head: Uint8Array, length: number = COMPARED_BYTES): boolean {
  const start = Buffer.from(head.subarray(0, length));
  const saved = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return saved.includes(start) || saved.includes(start.toString("base64"));
}

/** Whether the receiver had read a file to its end by `save`. `modifiedMs`: when the file was last written. */
export const hasFinished = (save: Save, { modifiedMs, head }: { modifiedMs: number; head: Uint8Array }): boolean =>
  modifiedMs < (save.previousMs ?? 0) - FILE_TIME_SLACK_MS && knowsFile(save, head, FINGERPRINT_BYTES);

/** A new collector counts from zero. An unsafe save may be ahead of the positions that it has started from. */
export const inherited = (before: Positions | undefined): Save | undefined =>
  before?.kept.isSafe ? { ...before.kept, taken: before.kept.taken - before.taken } : undefined;
