/** Finds the file system that contains a path. The path need not exist: its nearest existing parent counts. */
import { readFile, realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { noexecMountIn } from "../../domain/updater/noexec.ts";

async function nearestExisting(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT" || dirname(path) === path) throw error;
    return await nearestExisting(dirname(path));
  }
}

export const deviceOf = async (path: string): Promise<number> => (await stat(await nearestExisting(path))).dev;

/** The mount point, as `df` shows it. */
export async function mountPointOf(path: string): Promise<string> {
  let top = await nearestExisting(path);
  const device = await deviceOf(top);
  while (dirname(top) !== top && (await deviceOf(dirname(top))) === device) top = dirname(top);
  return top;
}

/**
 * The path's mount point if it is mounted `noexec`. Undefined otherwise, and where the mounts cannot be read, as on
 * Windows.
 */
export async function noexecMountOf(path: string): Promise<string | undefined> {
  try {
    return noexecMountIn(await readFile("/proc/self/mountinfo", "utf8"), await nearestExisting(path));
  } catch {
    return undefined;
  }
}
