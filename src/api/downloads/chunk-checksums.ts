/**
 * Detects corrupt data before a host receives it. An artifact is read once in full. If its SHA-256 is correct, the
 * CRC-32 of each chunk is kept, and later streams and ranges are checked chunk by chunk. This cheaply catches
 * corruption and mix-ups, not forgery: the host verifies the digest and signature itself.
 */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import type { Archive, WriteAt } from "./archive-cache.ts";

/** Each stream buffers one chunk until its checksum is verified. */
export const CHUNK_BYTES = 256 * 1024;

/** One checksum per chunk. The last chunk may be shorter. */
export type ChunkChecksums = { sizeBytes: number; sums: Uint32Array };

/** Returns the checksums if `body` matches the artifact, or else the mismatch. */
export async function checksumChunks(
  body: AsyncIterable<Uint8Array>,
  { sha256, sizeBytes }: Archive,
  write?: WriteAt,
): Promise<ChunkChecksums | { wrong: string }> {
  const hash = createHash("sha256");
  const sums = new Uint32Array(Math.ceil(sizeBytes / CHUNK_BYTES));
  let offset = 0;
  for await (const chunk of body) {
    if (offset + chunk.length > sizeBytes) return { wrong: `the copy is larger than the expected ${sizeBytes} bytes` };
    hash.update(chunk);
    write?.(chunk, offset);
    for (const { piece, part } of cut(chunk, offset)) sums[piece] = crc32(part, sums[piece]);
    offset += chunk.length;
  }
  if (offset < sizeBytes) throw new Error("the transfer ended early");
  const got = hash.digest("hex");
  return got === sha256 ? { sizeBytes, sums } : { wrong: `the copy has SHA-256 ${got}` };
}

/** A source returned bytes that do not match the artifact. */
export class ChecksumMismatch extends Error {
  override readonly name = "ChecksumMismatch";
}

/**
 * Yields verified chunks of `body`. `start` must be a chunk boundary. Throws `ChecksumMismatch` before yielding any
 * byte of a corrupt chunk.
 */
export async function* verifiedChunks(
  body: AsyncIterable<Uint8Array>,
  start: number,
  { sizeBytes, sums }: ChunkChecksums,
): AsyncGenerator<{ offset: number; bytes: Uint8Array }> {
  let held: Uint8Array[] = [];
  let [offset, sent, sum] = [start, start, 0];
  for await (const chunk of body) {
    if (offset + chunk.length > sizeBytes)
      throw new ChecksumMismatch(`received more than the expected ${sizeBytes} bytes`);
    for (const { piece, part } of cut(chunk, offset)) {
      held.push(part);
      sum = crc32(part, sum);
      offset += part.length;
      if (offset < Math.min(sizeBytes, (piece + 1) * CHUNK_BYTES)) continue;
      if (sum !== sums[piece]) throw new ChecksumMismatch(`checksum mismatch in bytes ${sent} to ${offset - 1}`);
      for (const bytes of held) {
        yield { offset: sent, bytes };
        sent += bytes.length;
      }
      [held, sum] = [[], 0];
    }
  }
}

/** Splits a buffer at chunk boundaries. */
function* cut(chunk: Uint8Array, offset: number): Generator<{ piece: number; part: Uint8Array }> {
  for (let from = 0; from < chunk.length;) {
    const piece = Math.floor((offset + from) / CHUNK_BYTES);
    const to = Math.min(chunk.length, (piece + 1) * CHUNK_BYTES - offset);
    yield { piece, part: chunk.subarray(from, to) };
    from = to;
  }
}

/** An LRU cache of checksums by digest. Concurrent requests share one computation. */
export function createChunkChecksums(
  most: number,
  prove: (sha256: string, sizeBytes: number) => Promise<ChunkChecksums>,
) {
  const known = new Map<string, Promise<ChunkChecksums>>();
  return (sha256: string, sizeBytes: number): Promise<ChunkChecksums> => {
    const found = known.get(sha256) ?? prove(sha256, sizeBytes);
    known.delete(sha256);
    known.set(sha256, found);
    found.catch(() => {
      if (known.get(sha256) === found) known.delete(sha256);
    });
    const [oldest] = known.keys();
    if (known.size > most && oldest !== undefined) known.delete(oldest);
    return found;
  };
}
