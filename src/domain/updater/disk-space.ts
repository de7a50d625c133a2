/** How much room a restart needs on the disks of the supervisor and of the collector's queues. */
export type DiskSpace = { freeBytes: number; totalBytes: number; isInMemory: boolean };

const MIB = 1024 ** 2;
export const RESERVE_BYTES = { queue: 32 * MIB, supervisor: 4 * MIB } as const;
/** A small volume, such as a pod's, never has much room. Some file systems report no size, and are never full. */
const hasLessThan = (bytes: number, { freeBytes, totalBytes }: DiskSpace): boolean =>
  freeBytes < Math.min(bytes, 0.05 * totalBytes);

export const isDiskFull = (space: DiskSpace): boolean => hasLessThan(16 * MIB, space);
/** The supervisor would truncate its files, and fail to write them again. */
export const isDiskExhausted = (space: DiskSpace): boolean => hasLessThan(MIB / 4, space);

/** The reserve must not be what fills a disk, or count toward a container's memory limit. */
export const hasRoomForReserve = ({ freeBytes, isInMemory }: DiskSpace, bytes: number, isContainer: boolean): boolean =>
  freeBytes >= 4 * bytes && !(isInMemory && isContainer);
