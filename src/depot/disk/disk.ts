/**
 * One disk of a depot: `artifacts/<sha256>`, `tmp/` (being written), `trash/` (no longer desired, in its grace
 * period) and `quarantine/` (corrupt). An I/O error other than "disk full", or a timeout, ejects the disk until the
 * reconciler has probed it again.
 */
import { join } from "node:path";
import type { DepotFile, DepotFs } from "./files.ts";
import { errorCode } from "./files.ts";

export type Disk = {
  readonly path: string;
  readonly artifacts: string;
  readonly tmp: string;
  readonly trash: string;
  readonly quarantine: string;
  /** Undefined while the disk is healthy. */
  failure(): string | undefined;
  /** Runs one operation with a timeout. Any error that is not in `HARMLESS` ejects the disk. */
  run<T>(what: string, work: (fs: DepotFs) => Promise<T>): Promise<T>;
  /** Creates and syncs the folders and writes a byte. Afterwards the disk is healthy, or the error says why not. */
  tryAgain(): Promise<void>;
  /** Marks the disk as failed for an external reason. */
  eject(reason: string): void;
};

/** Errors that say nothing about the disk's health. */
const HARMLESS = new Set(["ENOSPC", "EDQUOT", "ENOENT", "EEXIST"]);

/** The disk starts as failed. Call `tryAgain` before using it. */
export function createDisk(path: string, fs: DepotFs, timeoutMs: number, onFailure: (error: Error) => void): Disk {
  let failed: string | undefined = "not checked yet";
  let hanging = 0;
  const folders = ["artifacts", "tmp", "trash", "quarantine"].map((name) => join(path, name));
  const [artifacts = "", tmp = "", trash = "", quarantine = ""] = folders;

  const bounded = async <T>(what: string, work: (fs: DepotFs) => Promise<T>): Promise<T> => {
    let timer: NodeJS.Timeout | undefined;
    const operation = work(fs);
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        // the disk stays ejected until this operation ends
        hanging++;
        const ended = (): void => void hanging--;
        operation.then((opened) => (ended(), closeLate(opened)), ended);
        reject(new DiskError(path, what, new Error(`timed out after ${timeoutMs} ms`)));
      }, timeoutMs);
    });
    try {
      return await Promise.race([operation, late]);
    } catch (error) {
      throw error instanceof DiskError ? error : new DiskError(path, what, error);
    } finally {
      clearTimeout(timer);
    }
  };
  return {
    path,
    artifacts,
    tmp,
    trash,
    quarantine,
    failure: () => failed,
    run: async (what, work) => {
      if (failed !== undefined) throw new DiskError(path, what, new Error(failed));
      try {
        return await bounded(what, work);
      } catch (error) {
        if (error instanceof DiskError && !error.harmless && failed === undefined) {
          failed = error.message;
          onFailure(error);
        }
        throw error;
      }
    },
    tryAgain: async () => {
      if (hanging > 0) throw new DiskError(path, "probe", new Error(`operations still hanging: ${hanging}`));
      try {
        await bounded("create directories", () => probe(fs, folders, join(tmp, ".probe")));
        // A kill between rename and fsync leaves a configuration that is readable but not yet durable.
        await bounded("sync", () => fs.syncFolder(path));
      } catch (error) {
        failed = error instanceof Error ? error.message : String(error); // report the latest cause
        throw error;
      }
      failed = undefined;
    },
    eject: (reason) => {
      failed = reason;
    },
  };
}

/** Closes a file that opened after its timeout. */
async function closeLate(opened: unknown): Promise<void> {
  const isFile = typeof opened === "object" && opened !== null && "close" in opened;
  if (isFile) await (opened as DepotFile).close().catch(() => undefined); // the caller has already timed out
}

async function probe(fs: DepotFs, folders: readonly string[], path: string): Promise<void> {
  for (const folder of folders) {
    await fs.makeFolder(folder);
    await fs.syncFolder(folder);
  }
  await fs.remove(path);
  const file = await fs.create(path);
  try {
    await file.append(new Uint8Array(1));
    await file.sync();
  } finally {
    await file.close();
  }
  await fs.remove(path);
}

export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly full: boolean;
  readonly missing: boolean;
  readonly harmless: boolean;
  constructor(path: string, what: string, cause: unknown) {
    super(`${path}: ${what}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    const code = errorCode(cause) ?? "";
    this.full = code === "ENOSPC" || code === "EDQUOT";
    this.missing = code === "ENOENT";
    this.harmless = HARMLESS.has(code);
  }
}
