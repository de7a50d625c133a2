/**
 * A temporary folder in memory. On a disk, each `fsync` of one test waits for the databases that the others copy.
 * Tests kill processes, not machines, so nothing depends on a real write.
 */
import { realpathSync } from "node:fs";
import { chmod, mkdtemp, readFile, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MACHINE_SIZE } from "./machine-size.ts";

const SHARED_MEMORY = "/dev/shm";
/** Containers often have only 64 MiB there. */
const NEEDED_BYTES = 6 * 2 ** 30;

/** Undefined when `TMPDIR` is set, or the machine has no suitable place. The caller removes the folder. */
export async function createMemoryFolder(): Promise<string | undefined> {
  if (process.platform !== "linux" || process.env["TMPDIR"] !== undefined || MACHINE_SIZE.isSmall) return undefined;
  if (!allowsPrograms(await readFile("/proc/mounts", "utf8"), SHARED_MEMORY)) return undefined;
  const { bavail, bsize } = await statfs(SHARED_MEMORY);
  if (bavail * bsize < NEEDED_BYTES) return undefined;
  const folder = await mkdtemp(join(SHARED_MEMORY, "myr-"));
  await chmod(folder, 0o1777); // PostgreSQL runs under another account
  return folder;
}

/** The temporary folder on disk, without symbolic links. The usual one of macOS is too long for the path of a socket. */
export const plainTmpdir = (): string => realpathSync(process.platform === "darwin" ? "/tmp" : tmpdir());

/** Whether `path` is a mount point that can be written and whose files can be run. The last mount hides earlier ones. */
export function allowsPrograms(mounts: string, path: string): boolean {
  const options = mounts
    .split("\n")
    .map((line) => line.split(" "))
    .findLast(([, at]) => at === path)?.[3]
    ?.split(",");
  return options !== undefined && options.includes("rw") && !options.includes("noexec");
}
