/** How much room a restart needs on the disks of the supervisor and of the collector's queues. */
export type DiskSpace = { freeBytes: number; totalBytes: number };

const ROOM_BYTES = 16 * 1024 ** 2;
/** A small volume, such as a pod's, never has that much room. */
const ROOM_SHARE = 0.05;
export const RESERVE_BYTES = 2 * ROOM_BYTES;

/** Some file systems report no size, and are never full. */
export const isDiskFull = ({ freeBytes, totalBytes }: DiskSpace): boolean =>
  freeBytes < Math.min(ROOM_BYTES, ROOM_SHARE * totalBytes);

/** The reserve must not be what fills a disk. */
export const hasRoomForReserve = ({ freeBytes }: DiskSpace): boolean => freeBytes >= 4 * RESERVE_BYTES;
