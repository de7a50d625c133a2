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

export const REFILL_BYTES = 4 * RESERVE_BYTES;

/** A disk counts as full while PostgreSQL can still create a WAL segment. */
const isRunningOut = (freeBytes: number): boolean => freeBytes < 32 * MIB;

/** The reserve returns only with ample room. `missing`: there is none, and no room for one. */
export function reserveAction(freeBytes: number, reservedBytes: number): "release" | "fill" | "missing" | undefined {
  if (freeBytes > REFILL_BYTES) return reservedBytes < RESERVE_BYTES ? "fill" : undefined;
  if (reservedBytes === 0) return "missing";
  return isRunningOut(freeBytes) ? "release" : undefined;
}
