/**
 * Detects a peer so slow that it only occupies a slot. Complete silence is covered by the idle timeout. Only time
 * spent waiting for the peer counts, not our own disks or limits.
 */
export type Floor = { windowMs: number; minBytes: number };
/** About 2 KiB per second: a link that is slower than this moves no artifact within a day. */
export const FLOOR: Floor = { windowMs: 30_000, minBytes: 65_536 };

export type TransferWindow = { waitedMs: number; bytes: number };
export const EMPTY_WINDOW: TransferWindow = { waitedMs: 0, bytes: 0 };

/** The state after waiting `waitedMs` for `bytes`; undefined when the peer is too slow. */
export function afterChunk(
  before: TransferWindow,
  waitedMs: number,
  bytes: number,
  floor: Floor,
): TransferWindow | undefined {
  const now = { waitedMs: before.waitedMs + waitedMs, bytes: before.bytes + bytes };
  if (now.waitedMs < floor.windowMs) return now;
  return now.bytes < floor.minBytes ? undefined : EMPTY_WINDOW;
}
