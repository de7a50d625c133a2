/**
 * Receives uploaded archives in chunks. Each is written to `partial/upload-<digest>` until its digest matches, then
 * staged like a fetched one. Several API processes can share the directory, so an advisory lock allows one writer per
 * file.
 */
import { randomUUID } from "node:crypto";
import { mkdir, open, readdir, readFile, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { failure } from "../../domain/errors.ts";
import type { Pool } from "../../store/database.ts";
import { stagedAt, withUploadLock } from "../../store/artifact/staging.ts";
import { hashFile } from "../../verify/hash-file.ts";
import type { Staging } from "./artifact-staging.ts";

export type UploadPiece = {
  fileName: string;
  sha256: string;
  sizeBytes: number;
  /** Must equal the number of bytes received so far. */
  offset: number;
  body: AsyncIterable<Uint8Array>;
};
export type UploadStore = {
  /** How many bytes of this archive have been received, and whether it is complete and staged. */
  received(sha256: string, holder: string): Promise<{ bytes: number; staged: boolean }>;
  /** Removes the files of uploads that have been inactive since the given time. */
  sweep(before: Date): Promise<void>;
  freeBytes(): Promise<number>;
  /** Identifies the staging folder: processes that read the same ID share it. Undefined until a worker prepares it. */
  stagingId(): Promise<string | undefined>;
  /**
   * Durably appends a chunk, and returns the bytes received so far. The last chunk stages the archive for `holder`, or
   * discards it with `digest_mismatch`. The bytes of an interrupted chunk are kept.
   */
  append(piece: UploadPiece, holder: string): Promise<number>;
};

type Options = { folder: string; pool: Pool; stagingFor: (holder: string) => Pick<Staging, "place"> };

const ID_FILE = "staging-id";

/** Returns the staging folder's ID, and creates it if needed. All processes that share the folder get the same ID. */
export async function claimStagingId(folder: string): Promise<string> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeFile(join(folder, ID_FILE), randomUUID(), { flag: "wx", mode: 0o600 }).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    },
  );
  const id = await readStagingId(folder);
  if (id !== undefined) return id;
  // The file is invalid, for example empty after a power loss, so create it again.
  await rm(join(folder, ID_FILE));
  return claimStagingId(folder);
}

async function readStagingId(folder: string): Promise<string | undefined> {
  const text = await readFile(join(folder, ID_FILE), "utf8").catch(ifAbsent);
  return text !== undefined && UUID.test(text) ? text : undefined;
}
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export function createUploadStore({ folder, pool, stagingFor }: Options): UploadStore {
  const partialOf = (sha256: string): string => join(folder, "partial", `upload-${sha256}`);
  const received: UploadStore["received"] = async (sha256, holder) => {
    const path = await stagedAt(pool, sha256, holder);
    const staged = path === undefined ? undefined : await sizeOf(join(folder, sha256));
    return { bytes: staged ?? (await sizeOf(partialOf(sha256))) ?? 0, staged: staged !== undefined };
  };
  return {
    received,
    freeBytes: async () => {
      const { bavail, bsize } = await statfs(folder);
      return bavail * bsize;
    },
    sweep: (before) => sweep(join(folder, "partial"), before),
    stagingId: () => readStagingId(folder),
    append: (piece, holder) =>
      withUploadLock(pool, piece, async () => {
        const { sha256, sizeBytes, fileName } = piece;
        const { bytes, staged } = await received(sha256, holder);
        if (bytes !== piece.offset) throw failure("upload_offset", { asset: fileName, received: bytes });
        if (staged) return bytes;
        await mkdir(join(folder, "partial"), { recursive: true, mode: 0o700 });
        const path = partialOf(sha256);
        const size = await appendTo(path, piece);
        if (size < sizeBytes) return size;
        const got = await hashFile(path);
        if (got !== sha256) {
          await rm(path, { force: true });
          throw failure("digest_mismatch", { want: sha256, got });
        }
        await stagingFor(holder).place({ path, sha256, sizeBytes });
        return size;
      }),
  };
}

/** Writes every received byte to disk, even if the request is interrupted. */
async function appendTo(path: string, { fileName, sizeBytes, offset, body }: UploadPiece): Promise<number> {
  const file = await open(path, "a", 0o600);
  let position = offset;
  try {
    for await (const part of body) {
      if (position + part.length > sizeBytes)
        throw failure("invalid_request", {
          message: `received more than the declared ${sizeBytes} bytes of ${fileName}`,
        });
      await file.appendFile(part);
      position += part.length;
    }
    return position;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    throw failure("upload_no_room", { because: "the staging directory on this host is full" }, error);
  } finally {
    await file.sync();
    await file.close();
  }
}

async function sweep(folder: string, before: Date): Promise<void> {
  for (const name of (await readdir(folder).catch(ifAbsent)) ?? []) {
    if (!name.startsWith("upload-")) continue;
    const mtime = (await stat(join(folder, name)).catch(ifAbsent))?.mtime;
    if (mtime !== undefined && mtime < before) await rm(join(folder, name), { force: true });
  }
}

const sizeOf = async (path: string): Promise<number | undefined> => (await stat(path).catch(ifAbsent))?.size;

const ifAbsent = (error: NodeJS.ErrnoException): undefined => {
  if (error.code !== "ENOENT") throw error;
};
