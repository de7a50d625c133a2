/** Decides when a disk needs an operator. */

/** `totalBytes` is unknown for a depot's disk. */
export type DiskSpace = { path: string; freeBytes: number; totalBytes?: number };

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

export function spaceLevel({ freeBytes, totalBytes = 10 * GIB }: DiskSpace): "ok" | "low" | "full" {
  if (freeBytes < Math.min(totalBytes / 100, 16 * MIB)) return "full";
  return freeBytes < Math.min(totalBytes / 10, 5 * GIB) ? "low" : "ok";
}

export const describeSpace = ({ path, freeBytes: free }: DiskSpace): string =>
  `${path} has ${free < GIB ? `${Math.floor(free / MIB)} MiB` : `${(free / GIB).toFixed(1)} GiB`} free`;

export const FREE_SPACE = "Free some space, or enlarge the disk.";

export const RESERVE_BYTES = 64 * MIB;

/** The reserve is released while PostgreSQL can still create a WAL segment, and returns only with ample room. */
export function reserveAction(freeBytes: number, reservedBytes: number): "release" | "fill" | undefined {
  if (freeBytes < 32 * MIB) return reservedBytes > 0 ? "release" : undefined;
  return reservedBytes < RESERVE_BYTES && freeBytes > 4 * RESERVE_BYTES ? "fill" : undefined;
}
