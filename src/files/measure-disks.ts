/** Measures the free space of the disks that some paths are on, or will be created on. */
import { stat, statfs } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { DiskSpace } from "../domain/disk-space.ts";

/** One entry for each file system. */
export async function measureDisks(paths: readonly (string | undefined)[]): Promise<DiskSpace[]> {
  const disks = new Map<number, DiskSpace>();
  for (const path of paths) {
    if (path === undefined) continue;
    const existing = await nearestExisting(resolve(path));
    const [{ dev }, { bavail, bsize, blocks, files, ffree }] = await Promise.all([stat(existing), statfs(existing)]);
    const hasInodes = files === 0 || ffree > 0;
    if (!disks.has(dev))
      disks.set(dev, { path, freeBytes: hasInodes ? bavail * bsize : 0, totalBytes: blocks * bsize });
  }
  return [...disks.values()];
}

const nearestExisting = async (path: string): Promise<string> =>
  (await stat(path).catch(() => undefined)) !== undefined || dirname(path) === path
    ? path
    : nearestExisting(dirname(path));
