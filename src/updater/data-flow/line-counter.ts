/**
 * Counts the lines appended to the files that the collector reads. Linux only. A file is opened only through one of the
 * collector's own read-only descriptors, which proves that the collector may read it. No content is kept.
 */
import { constants, lstatSync, readlinkSync, type BigIntStats } from "node:fs";
import { open, stat, type FileHandle } from "node:fs/promises";
import type { FileReceiver } from "../../domain/data-flow/components.ts";
import { FileLedger, type OpenFile } from "../../domain/data-flow/file-ledger.ts";
import type { FileLines } from "../../domain/data-flow/offered.ts";
import type { Clock } from "../clock.ts";
import { visible, descriptorsOf } from "../host/ports.ts";

/** `run` identifies the process, also if its pid is reused. `isBatched`: it keeps only some of its files open. */
export type Reader = { pid: number; run: string; receivers?: readonly FileReceiver[]; isBatched?: boolean };
type Budget = { bytes: number };
type Found = OpenFile & { size: number };
type Followed = { handle: FileHandle; offset: number };

/** Beyond a limit, the count has a gap, and the gate compares rates instead. */
export const LINE_LIMITS = { files: 1_000, bytesPerCount: 256 * 1024 ** 2 };
const CHUNK_BYTES = 256 * 1024;
/** A collector reads a file from its start if the file is created while it runs. */
const NEW_FOR_MS = 15_000;
/** A larger new file is probably a rotated copy, which the collector recognizes and skips. */
const MAX_NEW_BYTES = 64 * 1024 ** 2;
const FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY;

export const idOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

export class LineCounter {
  private readonly clock: Pick<Clock, "monotonicMs" | "nowNanos">;
  private readonly limits: typeof LINE_LIMITS;
  private readonly ledger = new FileLedger();
  private readonly followed = new Map<string, Followed>();
  private skipped = skippedBy([]);
  private chunk: Buffer | undefined;

  constructor(clock: Pick<Clock, "monotonicMs" | "nowNanos">, limits = LINE_LIMITS) {
    this.clock = clock;
    this.limits = limits;
  }

  /** Call every few seconds, also while no collector runs: a deleted file keeps its disk space until it is closed here. */
  async count(reader: Reader | undefined): Promise<FileLines> {
    const files: Found[] = [];
    for (const { link, path } of reader === undefined ? [] : readOnlyDescriptors(reader.pid)) {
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
    this.chunk?.fill(0);
    return this.ledger.read(this.clock.monotonicMs());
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
      (it) => idOf(it) === id && isReadOnly(link),
      () => false,
    );
    if (!isSame) return handle.close().then(() => undefined);
    this.followed.set(id, { handle, offset: isNew && size < MAX_NEW_BYTES ? 0 : size });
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
    if (size - file.offset > budget.bytes) {
      this.ledger.noteGap();
      file.offset = size;
    }
    let lines = 0;
    while (file.offset < size) {
      const chunk = (this.chunk ??= Buffer.allocUnsafeSlow(CHUNK_BYTES));
      const { bytesRead } = await file.handle.read(chunk, 0, Math.min(CHUNK_BYTES, size - file.offset), file.offset);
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
/** Signs of the lines that `skippedBy` finds. Searching for these costs a quarter as much as its expression. */
const HINTS = ["\n ", "\n\t", "\n\r", "P "];

/** The executable runs without an optimizing compiler, so a loop over bytes or lines would cost several times as much. */
function countLines(lines: Buffer, skipped: RegExp): number {
  let count = 0;
  for (let at = 0; at < lines.length;) {
    const text = lines.toString("latin1", at, lines.indexOf("\n", at + SLICE_BYTES) + 1 || lines.length);
    const parts = text.split("\n");
    const maySkip = parts.indexOf("") < parts.length - 1 || /^\s/.test(text) || HINTS.some((it) => text.includes(it));
    count += parts.length - 1 - (maySkip ? (`\n${text}`.match(skipped)?.length ?? 0) : 0);
    at += text.length;
  }
  return count;
}

/** Finds the lines that make no record of their own. Where receivers differ, a line that any of them skips is left out. */
function skippedBy(receivers: readonly FileReceiver[]): RegExp {
  const blank = receivers.length > 0 && receivers.every((it) => it.keepsSpaces) ? "\r?" : "[ \t\r]*";
  const part = receivers.some((it) => it.joinsParts) ? "|[^ \n]{20,35} std(?:out|err) P " : "";
  return new RegExp(`\n(?=${blank}\n${part})`, "g");
}

/** The mode of a link in `/proc/PID/fd` shows how the descriptor was opened. */
const isReadOnly = (link: string): boolean =>
  ((lstatSync(link, { throwIfNoEntry: false })?.mode ?? 0) & 0o600) === 0o400;

const readOnlyDescriptors = (pid: number): { link: string; path: string }[] =>
  descriptorsOf(pid).filter(
    ({ link, path }) => /^\/(?!proc\/|sys\/|dev\/(?!shm\/))/.test(path) && visible(() => isReadOnly(link), false),
  );
