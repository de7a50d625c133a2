/**
 * Counts the lines appended to the files that the collector reads. Linux only. A file is opened only through one of the
 * collector's own read-only descriptors, which proves that the collector may read it. No content is kept.
 */
import { constants, readdirSync, readlinkSync, statSync, type BigIntStats } from "node:fs";
import { open, stat, statfs, type FileHandle } from "node:fs/promises";
import type { FileReceiver } from "../../domain/data-flow/components.ts";
import { FileLedger, type OpenFile } from "../../domain/data-flow/file-ledger.ts";
import type { FileLines } from "../../domain/data-flow/offered.ts";
import type { Clock } from "../clock.ts";
import { descriptorsOf, isReadOnlyFile } from "../host/ports.ts";

/** `run` identifies the process, also if its pid is reused. `isBatched`: it keeps only some of its files open. */
export type Reader = { pid: number; run: string; receivers?: readonly FileReceiver[]; isBatched?: boolean };
type Budget = { bytes: number };
type Found = OpenFile & { size: number };
type Followed = { handle: FileHandle; offset: number; isLocal: boolean; isCompressed: boolean };

/** Beyond a limit, the count has a gap, and the gate compares rates instead. */
export const LINE_LIMITS = { files: 1_000, bytesPerCount: 256 * 1024 ** 2 };
const CHUNK_BYTES = 1024 ** 2;
/** A collector reads a file from its start if the file is created while it runs. */
const NEW_FOR_MS = 15_000;
/** A larger new file is probably a rotated copy, which the collector recognizes and skips. */
const MAX_NEW_BYTES = 64 * 1024 ** 2;
const FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
/** The types of ext4, XFS, Btrfs and tmpfs. They answer a `stat` of an open file from memory, so it cannot hang. */
const LOCAL_TYPES = new Set([0xef53, 0x5846_5342, 0x9123_683e, 0x0102_1994]);

export const idOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

export class LineCounter {
  private readonly clock: Pick<Clock, "monotonicMs" | "nowNanos">;
  private readonly limits: typeof LINE_LIMITS;
  private readonly ledger = new FileLedger();
  private readonly followed = new Map<string, Followed>();
  /** The previous count, if it found no new line, and only local files that the collector has open. */
  private quiet: { reader: Reader; files: readonly Found[]; byPath: ReadonlyMap<string, Found> } | undefined;
  private skipped = skippedBy([]);
  private chunk: Buffer | undefined;
  /** How much of `chunk` has content to erase. */
  private usedBytes = 0;

  constructor(clock: Pick<Clock, "monotonicMs" | "nowNanos">, limits = LINE_LIMITS) {
    this.clock = clock;
    this.limits = limits;
  }

  /** Call every few seconds, also while no collector runs: a deleted file keeps its disk space until it is closed here. */
  async count(reader: Reader | undefined): Promise<FileLines> {
    this.quiet = undefined;
    const files: Found[] = [];
    for (const { link, path } of reader === undefined ? [] : descriptorsOf(reader.pid).filter(isReadOnlyFile)) {
      // The collector may close the descriptor at any moment.
      const file = await this.follow(link, path).catch(() => undefined);
      if (file !== undefined) files.push(file);
    }
    this.ledger.noteOpen(reader?.run, files, this.clock.monotonicMs());
    if (reader?.isBatched === true) this.ledger.noteGap();
    if (reader?.receivers !== undefined) this.skipped = skippedBy(reader.receivers);
    const [budget, sizes] = [{ bytes: this.limits.bytesPerCount }, new Map(files.map(({ id, size }) => [id, size]))];
    for (const [id, file] of this.followed) {
      if (this.ledger.has(id) && (await this.keepsReading(id, file, budget, sizes.get(id)))) continue;
      this.followed.delete(id);
      await file.handle.close();
    }
    const isQuiet = [...this.followed].every(([id, it]) => it.isLocal && it.offset === sizes.get(id));
    if (reader !== undefined && isQuiet && this.usedBytes === 0 && this.followed.size === sizes.size)
      this.quiet = { reader, files, byPath: new Map(files.map((it) => [it.path, it])) };
    this.chunk?.fill(0, 0, this.usedBytes);
    this.usedBytes = 0;
    return this.ledger.read(this.clock.monotonicMs());
  }

  /** True if the collector has the same files open, at the same sizes. It then replaces a count, which costs more. */
  confirmQuiet(): boolean {
    if (this.quiet === undefined) return false;
    const { reader, files, byPath } = this.quiet;
    const seen = new Set<Found>();
    try {
      for (const name of readdirSync(`/proc/${reader.pid}/fd`)) {
        const link = `/proc/${reader.pid}/fd/${name}`;
        const path = readlinkSync(link);
        if (!isReadOnlyFile({ link, path })) continue;
        const file = byPath.get(path);
        if (file === undefined) return false;
        const found = statSync(link, { bigint: true });
        if (idOf(found) !== file.id || Number(found.size) !== file.size) return false;
        seen.add(file);
      }
    } catch {
      return false; // the collector has closed a descriptor, or has ended
    }
    if (seen.size < this.followed.size) return false;
    this.ledger.noteOpen(reader.run, files, this.clock.monotonicMs());
    return true;
  }

  /** Whether the collector has had this file open lately. */
  knows(id: string): boolean {
    return this.ledger.has(id);
  }

  async close(): Promise<void> {
    const files = [...this.followed.values()];
    this.followed.clear();
    await Promise.all(files.map(({ handle }) => handle.close()));
  }

  private async follow(link: string, path: string): Promise<Found | undefined> {
    const found = await stat(link, { bigint: true });
    // The collector reuses its descriptors several times a second.
    if (!found.isFile() || readlinkSync(link) !== path) return undefined;
    const [id, size] = [idOf(found), Number(found.size)];
    const isNew = Number(this.clock.nowNanos() - found.birthtimeNs) / 1e6 < NEW_FOR_MS;
    if (this.followed.has(id)) return { id, path, isNew, size };
    if (this.followed.size >= this.limits.files) {
      this.ledger.noteGap();
      return undefined;
    }
    const handle = await open(link, FLAGS);
    const isSame = await handle.stat({ bigint: true }).then(
      (it) => idOf(it) === id && isReadOnlyFile({ link, path }),
      () => false,
    );
    if (!isSame) return handle.close().then(() => undefined);
    const isLocal = await statfs(`/proc/self/fd/${handle.fd}`).then(
      ({ type }) => LOCAL_TYPES.has(type),
      () => false,
    );
    const offset = isNew && size < MAX_NEW_BYTES ? 0 : size;
    this.followed.set(id, { handle, isLocal, isCompressed: path.endsWith(".gz"), offset });
    return { id, path, isNew, size };
  }

  /** `size` is known if the collector has the file open. */
  private async keepsReading(id: string, file: Followed, budget: Budget, size: number | undefined): Promise<boolean> {
    if (size === file.offset) {
      this.ledger.noteLines(id, 0);
      return true;
    }
    try {
      return (await this.read(id, file, budget)) || size !== undefined;
    } catch {
      this.ledger.noteGap();
      return false;
    }
  }

  /** Returns false if the file has been deleted. */
  private async read(id: string, file: Followed, budget: Budget): Promise<boolean> {
    const { size, nlink } = await file.handle.stat();
    if (size < file.offset) file.offset = 0;
    // The bytes of a compressed file say nothing about its lines.
    if (size - file.offset > (file.isCompressed ? 0 : budget.bytes)) {
      this.ledger.noteGap();
      file.offset = size;
    }
    let lines = 0;
    while (file.offset < size) {
      const chunk = (this.chunk ??= Buffer.allocUnsafeSlow(CHUNK_BYTES));
      const { bytesRead } = await file.handle.read(chunk, 0, Math.min(CHUNK_BYTES, size - file.offset), file.offset);
      this.usedBytes = Math.max(this.usedBytes, bytesRead);
      const end = chunk.subarray(0, bytesRead).lastIndexOf("\n") + 1;
      lines += countLines(chunk.subarray(0, end), this.skipped);
      // An unfinished line is read again. Of one that fills a chunk, the end is enough.
      const length = end === 0 && bytesRead === CHUNK_BYTES ? CHUNK_BYTES - SLICE_BYTES : end;
      file.offset += length;
      budget.bytes -= length;
      if (bytesRead < CHUNK_BYTES) break;
    }
    this.ledger.noteLines(id, lines);
    return nlink > 0;
  }
}

/** Larger strings would stay in the heap for longer. */
const SLICE_BYTES = 32 * 1024;
const NEWLINE = 0x0a;

/**
 * Looks for signs of the lines that `skippedBy` finds, which costs far less than its expression. A search stops at each
 * occurrence of its first character, so it is cheaper to rule out a rare character first.
 */
const hasHint = (text: string): boolean =>
  text.charAt(0) <= " " ||
  text.includes("\n ") ||
  (text.includes("\t") && text.includes("\n\t")) ||
  (text.includes("\r") && text.includes("\n\r")) ||
  text.includes("P ");

/** The executable runs without an optimizing compiler, so a loop over bytes or lines would cost several times as much. */
function countLines(lines: Buffer, skipped: RegExp): number {
  let count = 0;
  for (let at = 0; at < lines.length;) {
    const end = lines.indexOf(NEWLINE, at + SLICE_BYTES) + 1 || lines.length;
    count += countSlice(lines, at, end, skipped);
    at = end;
  }
  return count;
}

/** A function of its own, so that its strings are garbage before the next slice can trigger a collection. */
function countSlice(lines: Buffer, start: number, end: number, skipped: RegExp): number {
  const text = lines.toString("latin1", start, end);
  const parts = text.split("\n");
  const maySkip = parts.indexOf("") < parts.length - 1 || hasHint(text);
  return parts.length - 1 - (maySkip ? (`\n${text}`.match(skipped)?.length ?? 0) : 0);
}

/** Finds the lines that make no record of their own. Where receivers differ, a line that any of them skips is left out. */
function skippedBy(receivers: readonly FileReceiver[]): RegExp {
  const blank = receivers.length > 0 && receivers.every((it) => it.keepsSpaces) ? "\r?" : "[ \t\r]*";
  const part = receivers.some((it) => it.joinsParts) ? "|[^ \n]{20,35} std(?:out|err) P " : "";
  return new RegExp(`\n(?=${blank}\n${part})`, "g");
}
