import { expect, it } from "vitest";
import { hasRoomForReserve, isDiskExhausted, isDiskFull, RESERVE_BYTES } from "./disk-space.ts";

const disk = (freeMib: number, totalMib: number, isInMemory = false) => ({
  freeBytes: freeMib * 1024 ** 2,
  totalBytes: totalMib * 1024 ** 2,
  isInMemory,
});

it.each([
  [16, 50_000, false, false],
  [15, 50_000, true, false],
  [0.2, 50_000, true, true],
  [10, 16, false, false],
  [0.5, 16, true, false],
  [0, 0, false, false],
])("with %d of %d MiB free, a disk is full: %s, and exhausted: %s", (free, total, ...expected) => {
  expect([isDiskFull(disk(free, total)), isDiskExhausted(disk(free, total))]).toEqual(expected);
});

it.each([
  [disk(128, 1_000), true, true],
  [disk(127, 1_000), false, false],
  [disk(500, 1_000, true), true, false],
  [disk(500, 1_000, true), false, true],
])("on %j, in a container: %s, a queue gets a reserve: %s", (space, isContainer, expected) => {
  expect(hasRoomForReserve(space, RESERVE_BYTES.queue, isContainer)).toBe(expected);
});
