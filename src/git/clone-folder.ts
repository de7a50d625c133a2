/**
 * Each worker process has its own clone directory under `gitops.cloneDir`, so workers that share a host or volume
 * never collide. The name identifies the owner. Directories of dead processes are removed at the next clone.
 */
import { createHash, randomBytes } from "node:crypto";
import { readdir, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";

/** Distinguishes this process from an earlier one with the same PID. */
const INSTANCE = randomBytes(4).toString("hex");
const HOST = hostname().replaceAll(/[^\w.-]/g, "_");
/** For folders whose owner cannot be checked. Every fetch touches its folder, so one this old is abandoned. */
const ABANDONED_MS = 7 * 86_400_000;
const OWNED = /^[0-9a-f]{16}-(?<host>[\w.-]+)-(?<pid>\d+)-(?<instance>[0-9a-f]{8})\.(?:git|part)$/;
/** Folder names from releases before 0.2, which do not identify an owner. */
const UNOWNED = /^[0-9a-f]{16}\.git$|^clone-[0-9a-f-]+$/;

export type CloneFolder = {
  /** The finished clone. */
  folder: string;
  /** The temporary folder in which the clone is created, before it is renamed to `folder`. */
  part: string;
};

export function cloneFolderOf(cloneDir: string, url: string): CloneFolder {
  const name = createHash("sha256").update(url).digest("hex").slice(0, 16);
  const own = join(cloneDir, `${name}-${HOST}-${process.pid}-${INSTANCE}`);
  return { folder: `${own}.git`, part: `${own}.part` };
}

/**
 * Removes the folders of dead processes. One that is being removed or written concurrently is left for the next clone.
 */
export async function removeAbandoned(cloneDir: string, nowMs: number): Promise<void> {
  for (const name of await readdir(cloneDir)) {
    const path = join(cloneDir, name);
    try {
      if (await isAbandoned(name, path, nowMs)) await rm(path, { recursive: true, force: true });
    } catch (error) {
      if (!CONTENDED.has((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  }
}
const CONTENDED = new Set(["ENOENT", "ENOTEMPTY", "EBUSY", "EPERM", "EACCES"]);

async function isAbandoned(name: string, path: string, nowMs: number): Promise<boolean> {
  const owner = OWNED.exec(name)?.groups;
  if (owner === undefined && !UNOWNED.test(name)) return false;
  if (owner?.["host"] === HOST) {
    if (owner["instance"] === INSTANCE) return false;
    if (!isRunning(Number(owner["pid"]))) return true;
  }
  const { mtimeMs } = await stat(path);
  return nowMs - mtimeMs > ABANDONED_MS;
}

/** A folder with our own PID belongs to an earlier process. */
function isRunning(pid: number): boolean {
  if (pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}
