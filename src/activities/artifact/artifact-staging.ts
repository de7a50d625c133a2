/**
 * A worker host's staging directory. It contains archives that are not yet sufficiently replicated, named by digest and
 * synced to disk before their row is written. `partial/` contains resumable downloads; a process takes one over by
 * renaming its file.
 */
import { createHash, randomUUID, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { isDigest } from "../../domain/depot/config.ts";
import { failure, isFailure } from "../../domain/errors.ts";
import { transaction, type Pool } from "../../store/database.ts";
import {
  forgetStaged,
  noteStaged,
  releasable,
  releaseStaged,
  stagedAt,
  withStagingLock,
} from "../../store/artifact/staging.ts";
import type { ArtifactSource, OpenedSource } from "./artifact-source.ts";

export type Downloaded = { path: string; sha256: string; sizeBytes: number; isResumed?: boolean };
type Proof = { execution: string; generation: number; minCopies: number };
type Options = {
  folder: string;
  /** This worker host's name in database rows and task queues. */
  holder: string;
  pool: Pool;
  maxBytes: number;
};
export type Staging = {
  holder: string;
  /** Creates the folders, and removes abandoned downloads and staged files that have no database row. */
  prepare(): Promise<void>;
  /**
   * Downloads `url` into `partial/`, resuming an earlier download with the same `id`. Returns undefined if the source
   * does not have the file. A resumed download that does not match `sha256` starts over, because a power cut can
   * leave wrong bytes in a partial file.
   */
  download(
    id: string,
    url: string,
    source: Pick<ArtifactSource, "open">,
    progress: (bytes: number) => void,
    signal: AbortSignal,
    sha256?: string,
  ): Promise<Downloaded | undefined>;
  /** Stages a download: durably renames it to its digest, and records it in the database. */
  place(downloaded: Downloaded): Promise<void>;
  /** Deletes a download without staging it. */
  discard(downloaded: Downloaded): Promise<void>;
  /**
   * Streams a staged archive from `offset`. `size` is the full file size. If the file is missing, deletes its row and
   * fails with `staging_gone`.
   */
  open(sha256: string, offset?: number): Promise<{ size: number; body: Readable }>;
  /** Returns whether a staged archive matches its digest. A corrupt one is removed, so that it is fetched again. */
  check(sha256: string): Promise<boolean>;
  /** Removes the staged archives that a replication run has confirmed as replicated. Returns their count. */
  release(proof: Proof): Promise<number>;
};

export function createStaging({ folder, holder, pool, maxBytes }: Options): Staging {
  const partials = join(folder, "partial");
  const nameOf = (sha256: string): string => join(folder, sha256);
  return {
    holder,
    prepare: async () => {
      await mkdir(partials, { recursive: true, mode: 0o700 });
      await removeAbandoned(partials);
      for (const sha256 of (await readdir(folder)).filter(isDigest))
        await withStagingLock(pool, sha256, async (client) => {
          if ((await stagedAt(client, sha256, holder)) === undefined) await rm(nameOf(sha256), { force: true });
        });
    },
    download: async (id, url, source, progress, signal, sha256) => {
      const once = (): Promise<Downloaded | undefined> =>
        claimPartial(partials, id)
          .then((mine) =>
            keepingWhatHelps(mine, (path) => fetchInto(path, url, { source, progress, signal, maxBytes })),
          )
          .catch(nameDiskFault);
      const first = await once();
      if (first?.isResumed !== true || sha256 === undefined || first.sha256 === sha256) return first;
      await removePartial(first.path);
      return once();
    },
    place: ({ path, sha256 }) =>
      withStagingLock(pool, sha256, async (client) => {
        await rename(path, nameOf(sha256));
        await rm(`${path}.json`, { force: true });
        await syncFolder(folder);
        await noteStaged(client, sha256, holder, nameOf(sha256));
      }).catch(nameDiskFault),
    discard: ({ path }) => removePartial(path),
    open: async (sha256, offset = 0) => {
      try {
        const { size } = await stat(nameOf(sha256));
        return { size, body: createReadStream(nameOf(sha256), { start: offset }) };
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
        await forgetStaged(pool, sha256, holder);
        throw failure("staging_gone", { sha256 }, error);
      }
    },
    check: (sha256) =>
      withStagingLock(pool, sha256, async (client) => {
        const hash = createHash("sha256");
        for await (const piece of createReadStream(nameOf(sha256))) hash.update(piece as Buffer);
        if (hash.digest("hex") === sha256) return true;
        await forgetStaged(client, sha256, holder);
        await rm(nameOf(sha256), { force: true });
        return false;
      }),
    release: (proof) => release(pool, holder, proof, nameOf),
  };
}

async function release(pool: Pool, holder: string, proof: Proof, nameOf: (sha256: string) => string): Promise<number> {
  let released = 0;
  for (const sha256 of await releasable(pool, holder, proof))
    await withStagingLock(pool, sha256, async () => {
      // the row goes first: a crash in between leaves a file without a row, which `prepare` removes
      if (!(await transaction(pool, (tx) => releaseStaged(tx, sha256, holder, proof)))) return;
      await rm(nameOf(sha256), { force: true });
      released++;
    });
  return released;
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? "";
const isFull = (error: unknown): boolean => ["ENOSPC", "EDQUOT"].includes(codeOf(error));
const isDiskFault = (error: unknown): boolean => isFull(error) || codeOf(error) === "EROFS";

/** Converts a disk error to `staging_unwritable`, because a waiting rollout shows only errors that have a code. */
function nameDiskFault(error: unknown): never {
  throw isDiskFault(error) ? failure("staging_unwritable", { code: codeOf(error) }, error) : error;
}

/** Keeps a resumable download, unless the file does not exist, the disk is full or the error is permanent. */
async function keepingWhatHelps(
  path: string,
  fetch: (path: string) => Promise<Downloaded | undefined>,
): Promise<Downloaded | undefined> {
  try {
    const downloaded = await fetch(path);
    if (downloaded === undefined) await removePartial(path);
    return downloaded;
  } catch (error) {
    if (isFull(error) || (isFailure(error) && error.handling === "halt")) await removePartial(path);
    throw error;
  }
}

const ABANDONED_MS = 7 * 86_400_000;

/** Removes the partial files that nothing has resumed for a week. */
async function removeAbandoned(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    // Another download may rename its file meanwhile.
    const found = await stat(join(folder, name)).catch(() => undefined);
    if (found?.isFile() && Date.now() - found.mtimeMs > ABANDONED_MS) await rm(join(folder, name), { force: true });
  }
}

async function removePartial(path: string): Promise<void> {
  await rm(path, { force: true });
  await rm(`${path}.json`, { force: true });
}

/**
 * Returns a new path for this download. Takes over an earlier try's partial file, if any, by renaming it to that path.
 */
async function claimPartial(folder: string, id: string): Promise<string> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await removeAbandoned(folder);
  const mine = join(folder, `${id}.${randomUUID()}`);
  const earlier = (await readdir(folder)).filter((name) => name.startsWith(`${id}.`) && !name.endsWith(".json"));
  for (const name of earlier) {
    try {
      await rename(join(folder, `${name}.json`), `${mine}.json`);
      await rename(join(folder, name), mine);
      return mine;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      await rm(join(folder, name), { force: true }); // it cannot be resumed without its metadata
    }
  }
  return mine;
}

type Fetching = {
  source: Pick<ArtifactSource, "open">;
  progress: (bytes: number) => void;
  signal: AbortSignal;
  maxBytes: number;
};
type Note = { url: string; validator: string };

/** Downloads `url` to `path`, resuming a partial file if the source is unchanged. */
async function fetchInto(path: string, url: string, fetching: Fetching): Promise<Downloaded | undefined> {
  const note = await readNote(path, url);
  const before = note === undefined ? undefined : { offset: (await stat(path)).size, validator: note.validator };
  const opened = await fetching.source.open(url, before, fetching.signal);
  if (opened === undefined) return undefined;
  if (opened.size !== undefined && opened.size > fetching.maxBytes) {
    opened.body.destroy();
    throw failure("artifact_too_large", { maxBytes: fetching.maxBytes });
  }
  const hash = createHash("sha256");
  if (opened.offset > 0) await hashFile(path, hash, opened.offset);
  const file = await open(path, opened.offset > 0 ? "r+" : "w", 0o600);
  try {
    if (opened.validator === undefined) await rm(`${path}.json`, { force: true });
    else await writeFile(`${path}.json`, JSON.stringify({ url, validator: opened.validator } satisfies Note));
    const sizeBytes = await writeBody(file, opened, hash, url, fetching);
    await file.truncate(sizeBytes);
    await file.sync();
    return { path, sha256: hash.digest("hex"), sizeBytes, isResumed: opened.offset > 0 };
  } finally {
    await file.close();
    opened.body.destroy();
  }
}

async function writeBody(
  file: FileHandle,
  opened: OpenedSource,
  hash: Hash,
  url: string,
  { progress, maxBytes, signal }: Fetching,
): Promise<number> {
  let position = opened.offset;
  try {
    for await (const piece of opened.body as AsyncIterable<Buffer>) {
      if (position + piece.length > maxBytes) throw failure("artifact_too_large", { maxBytes });
      hash.update(piece);
      // Loop on short writes: a nearly full disk accepts part of a chunk, and only the next write fails.
      for (let done = 0; done < piece.length;)
        done += (await file.write(piece, done, piece.length - done, position + done)).bytesWritten;
      position += piece.length;
      progress(position);
    }
  } catch (error) {
    signal.throwIfAborted();
    if (isFailure(error) || isDiskFault(error)) throw error;
    throw failure("artifact_unreachable", { url, message: `interrupted after ${position} bytes` }, error);
  }
  if (opened.size !== undefined && position < opened.size)
    throw failure("artifact_unreachable", { url, message: `ended after ${position} of ${opened.size} bytes` });
  return position;
}

async function readNote(path: string, url: string): Promise<Note | undefined> {
  try {
    const note = JSON.parse(await readFile(`${path}.json`, "utf8")) as Partial<Note>;
    await stat(path);
    return note.url === url && typeof note.validator === "string" ? { url, validator: note.validator } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

async function hashFile(path: string, hash: Hash, bytes: number): Promise<void> {
  for await (const piece of createReadStream(path, { end: bytes - 1 })) hash.update(piece as Buffer);
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
