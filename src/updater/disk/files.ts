/**
 * The updater's file operations. A "durable" operation survives a power failure once it has returned, and until then
 * leaves either the old or the new state (write, fsync, rename, fsync of the folder).
 */
import { createHash, randomBytes } from "node:crypto";
import { constants, createReadStream } from "node:fs";
import { lstat, open, readdir, readFile, readlink, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isNoSpace } from "../../domain/updater/step-error.ts";
import { mountPointOf } from "./find-filesystem.ts";
import type { Perform } from "./effect.ts";
import { performed, systemCalls, type FileCalls } from "./file-calls.ts";

export type OutputFile = {
  write: (chunk: Uint8Array) => Promise<void>;
  /** Empties the file and starts over. */
  restart: () => Promise<void>;
  sync: () => Promise<void>;
  close: () => Promise<void>;
};

export type Owner = { uid: number; gid: number };

export type Files = {
  /** Text of a file; undefined when it does not exist. */
  read: (path: string) => Promise<string | undefined>;
  writeDurably: (path: string, data: string | Uint8Array, mode?: number, owner?: Owner) => Promise<void>;
  /** Renames and makes it durable in both folders. Replaces a file or symlink at `to`. */
  rename: (from: string, to: string) => Promise<void>;
  /** Makes `path` a symlink to `target` by renaming a new one over it: readers see the old or the new one. */
  replaceSymlink: (target: string, path: string) => Promise<void>;
  /** Copies to a temporary file next to `to`, then renames it to `to`. */
  copyDurably: (from: string, to: string, mode: number) => Promise<void>;
  /** Removes a file or folder. A missing path is not an error. */
  remove: (path: string) => Promise<void>;
  makeFolder: (path: string, mode?: number) => Promise<void>;
  /** The names in a folder. Empty if the folder does not exist. */
  list: (path: string) => Promise<string[]>;
  readLink: (path: string) => Promise<string | undefined>;
  /** Whether it is a regular file. A link is not followed. */
  isFile: (path: string) => Promise<boolean>;
  /** SHA-256 in hex; undefined when there is no regular file. */
  hash: (path: string) => Promise<string | undefined>;
  /** Opens a new file; fails if the path exists. */
  create: (path: string, mode: number) => Promise<OutputFile>;
  freeBytes: (path: string) => Promise<number>;
};

/** Suffix of files that are being written. At startup, any such file is a leftover of a killed process. */
export const TEMPORARY = ".tmp-";
const temporary = (path: string): string => `${path}${TEMPORARY}${randomBytes(6).toString("hex")}`;

const codeOf = (error: unknown): unknown => (error as { code?: unknown } | null)?.code;
async function absentAs<T>(work: Promise<T>, otherwise: T, codes: readonly string[] = ["ENOENT"]): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (codes.includes(String(codeOf(error)))) return otherwise;
    throw error;
  }
}

const isFile = async (path: string): Promise<boolean> =>
  (await absentAs(lstat(path), undefined, ["ENOENT", "ENOTDIR"]))?.isFile() === true;

async function hash(path: string): Promise<string | undefined> {
  if (!(await isFile(path))) return undefined;
  const sum = createHash("sha256");
  // A stream would allocate a buffer for each read, which costs more than hashing it.
  const buffer = Buffer.allocUnsafe(1 << 20);
  const file = await open(path, "r");
  try {
    for (;;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length);
      if (bytesRead === 0) return sum.digest("hex");
      sum.update(buffer.subarray(0, bytesRead));
    }
  } finally {
    await file.close();
  }
}

/** Adds the file and its disk to an out-of-space error: the error of a write to an open file names neither. */
const namingFullDisk: Perform = async (_kind, target, work) => {
  try {
    return await work();
  } catch (error) {
    if (!isNoSpace(error)) throw error;
    const disk = await mountPointOf(dirname(target)).catch(() => undefined);
    throw Object.assign(error, { path: target, disk });
  }
};

export function createFiles(plainCalls: FileCalls): Files {
  const calls = performed(plainCalls, namingFullDisk);
  const { replace, ...durable } = durableWrites(calls);
  return {
    read: (path) => absentAs<string | undefined>(readFile(path, "utf8"), undefined),
    ...durable,
    writeDurably: (path, data, mode = 0o600, owner) =>
      replace(path, mode, async (file) => await file.write(Buffer.from(data)), owner),
    copyDurably: (from, to, mode) =>
      replace(to, mode, async (file) => {
        for await (const chunk of createReadStream(from, { highWaterMark: 1 << 20 })) await file.write(chunk as Buffer);
      }),
    remove: (path) => remove(calls, path),
    makeFolder: (path, mode = 0o755) => makeFolder(calls, path, mode),
    list: (path) => absentAs<string[]>(readdir(path), []),
    readLink: (path) => absentAs<string | undefined>(readlink(path), undefined, ["ENOENT", "EINVAL", "UNKNOWN"]),
    isFile,
    hash,
    freeBytes: async (path) => {
      const { bavail, bsize } = await statfs(path);
      return bavail * bsize;
    },
  };
}

function durableWrites(calls: FileCalls) {
  const create = (path: string, mode: number) => createFile(calls, path, mode);
  const removeFile = (path: string) => absentAs(calls.unlink(path), undefined);

  async function rename(from: string, to: string): Promise<void> {
    await calls.rename(from, to);
    await calls.syncFolder(dirname(to));
    if (dirname(from) !== dirname(to)) await absentAs(calls.syncFolder(dirname(from)), undefined);
  }
  /** `make` creates a temporary entry, which is then renamed to `path`. It is removed on failure. */
  async function takePlace(path: string, make: (beside: string) => Promise<void>): Promise<void> {
    const beside = temporary(path);
    try {
      await make(beside);
      await rename(beside, path);
    } catch (error) {
      await removeFile(beside).catch(() => undefined); // keep the first error; the next start cleans up
      throw error;
    }
  }
  const replace = async (path: string, mode: number, fill: (file: OutputFile) => Promise<void>, owner?: Owner) =>
    await takePlace(path, async (beside) => {
      const file = await createFile(calls, beside, mode, owner);
      try {
        await fill(file);
        await file.sync();
      } finally {
        await file.close();
      }
    });
  const replaceSymlink = async (target: string, path: string) =>
    await takePlace(path, async (beside) => await calls.symlink(target, beside));
  return { create, rename, replace, replaceSymlink };
}

async function createFile(calls: FileCalls, path: string, mode: number, owner?: Owner): Promise<OutputFile> {
  const file = await calls.create(path, mode);
  try {
    await file.chmod(mode); // the umask must not decide who may run a collector
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  } catch (error) {
    await file.close();
    throw error;
  }
  let position = 0;
  return {
    write: async (chunk) => {
      await file.write(chunk, position);
      position += chunk.byteLength;
    },
    restart: async () => {
      await file.truncate();
      position = 0;
    },
    sync: async () => await file.sync(),
    close: async () => await file.close(),
  };
}

/** Removes recursively, with one call per entry. */
async function remove(calls: FileCalls, path: string): Promise<void> {
  const found = await absentAs(lstat(path), undefined, ["ENOENT", "ENOTDIR"]);
  if (found === undefined) return;
  if (!found.isDirectory()) return await absentAs(calls.unlink(path), undefined);
  for (const name of await readdir(path)) await remove(calls, join(path, name));
  await absentAs(calls.rmdir(path), undefined);
}

async function makeFolder(calls: FileCalls, path: string, mode: number): Promise<void> {
  const found = await absentAs(stat(path), undefined);
  if (found?.isDirectory() === true) return;
  if (found === undefined && dirname(path) !== path) await makeFolder(calls, dirname(path), mode);
  await calls.mkdir(path, mode);
}

export const systemFiles: Files = createFiles(systemCalls);

/** The size limit for reading a file of the less trusted supervisor account. */
export const MAX_FOREIGN_BYTES = 16 * 1024 ** 2;

/**
 * Reads a file that another account may have placed: links are not followed, only regular files of at most 16 MiB are
 * read (a link to `/etc/shadow` or a pipe that never ends must do no harm). Returns undefined if there is no such file.
 */
export async function readForeignFile(path: string): Promise<Buffer | undefined> {
  const flags = constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0);
  const handle = await absentAs(open(path, flags), undefined, ["ENOENT", "ENOTDIR", "ELOOP", "EMLINK", "EACCES"]);
  if (handle === undefined) return undefined;
  try {
    const found = await handle.stat();
    if (!found.isFile() || found.size > MAX_FOREIGN_BYTES) return undefined;
    return await handle.readFile();
  } finally {
    await handle.close();
  }
}
