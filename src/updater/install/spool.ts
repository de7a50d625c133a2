/**
 * Writes and hashes a download in large blocks, because network chunks are small and each write crosses threads. A
 * block is hashed while it is being written.
 */
import { createHash, type Hash } from "node:crypto";
import type { OutputFile } from "../disk/files.ts";

const BLOCK_BYTES = 4 * 1024 ** 2;

export class Spool {
  private readonly file: OutputFile;
  private hash: Hash = createHash("sha256");
  /** Double buffering: one block fills while the other is written. */
  private filling = Buffer.allocUnsafe(BLOCK_BYTES);
  private spare = Buffer.allocUnsafe(BLOCK_BYTES);
  private filled = 0;
  private writing: Promise<void> = Promise.resolve();
  private taking: Promise<void> = Promise.resolve();
  /** The number of bytes appended so far. After `flush`, all of them are in the file. */
  bytes = 0;

  constructor(file: OutputFile) {
    this.file = file;
  }

  /** Appends a chunk. Calls must not overlap. An earlier write error is thrown here or by `flush`. */
  async take(piece: Uint8Array): Promise<void> {
    this.taking = this.gather(piece);
    await this.taking;
  }

  private async gather(piece: Uint8Array): Promise<void> {
    for (let from = 0; from < piece.byteLength;) {
      const part = piece.subarray(from, from + BLOCK_BYTES - this.filled);
      this.filling.set(part, this.filled);
      this.filled += part.byteLength;
      from += part.byteLength;
      if (this.filled === BLOCK_BYTES) await this.pass();
    }
    this.bytes += piece.byteLength;
  }

  /** Writes all buffered data, including that of a running `take`. */
  async flush(): Promise<void> {
    await this.taking.catch(() => undefined); // a failed write is thrown again below
    if (this.filled > 0) await this.pass();
    await this.writing;
  }

  async startOver(): Promise<void> {
    await this.flush();
    if (this.bytes > 0) await this.file.restart();
    this.bytes = 0;
    this.hash = createHash("sha256");
  }

  digest(): string {
    return this.hash.digest("hex");
  }

  /** Waits for the previous write, then starts writing the current block. */
  private async pass(): Promise<void> {
    await this.writing;
    const block = this.filling.subarray(0, this.filled);
    [this.filling, this.spare] = [this.spare, this.filling];
    this.filled = 0;
    this.writing = this.file.write(block);
    this.writing.catch(() => undefined); // thrown by the next await of `writing`
    this.hash.update(block);
  }
}
