/** A receiver recognizes a log file by its first bytes, and so also recognizes a copy. */
import { hash } from "node:crypto";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { constants as zlib, gunzipSync } from "node:zlib";
import { FINGERPRINT_BYTES, type Archive } from "../../domain/updater/log-positions.ts";

type Fingerprint = { length: number; sha256: string };
/** `contentBytes`: its size after decompression. */
export type Head = Archive & { inode: string; modifiedMs: number; size: number; contentBytes: number };

/** Enough for a gzip file's header, its first table and its first lines. */
const HEAD_BYTES = 2_048;

export const isArchive = (path: string): boolean => path.endsWith(".gz");

export const fingerprintOf = (
  head: Uint8Array,
  length: number = Math.min(head.length, FINGERPRINT_BYTES),
): Fingerprint => ({
  length,
  sha256: hash("sha256", head.subarray(0, length)),
});
export const startsWith = (found: Head | undefined, start: Fingerprint): found is Head =>
  found !== undefined && fingerprintOf(found.head, start.length).sha256 === start.sha256;

/** Undefined if the file is gone or unreadable. `name`: its name, if `path` is a descriptor. */
export async function readHead(path: string, name: string = path): Promise<Head | undefined> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY).catch(() => undefined);
  if (file === undefined) return undefined;
  try {
    const stats = await file.stat({ bigint: true });
    if (!stats.isFile()) return undefined;
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), { position: 0 });
    const [bytes, size] = [buffer.subarray(0, bytesRead), Number(stats.size)];
    const head = isArchive(name) ? gunzipSync(bytes, { finishFlush: zlib.Z_SYNC_FLUSH }) : bytes;
    // A gzip file ends with the size of its content, modulo 4 GiB.
    const end = isArchive(name) ? await file.read(Buffer.alloc(4), { position: Math.max(0, size - 4) }) : undefined;
    return {
      inode: String(stats.ino),
      createdMs: Number(stats.birthtimeNs) / 1e6,
      changedMs: Number(stats.ctimeNs) / 1e6,
      modifiedMs: Number(stats.mtimeMs),
      head,
      size,
      contentBytes: end?.buffer.readUInt32LE() ?? size,
    };
  } catch {
    return undefined;
  } finally {
    await file.close();
  }
}
