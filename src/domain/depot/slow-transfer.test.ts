import { expect, test } from "vitest";
import { afterChunk, EMPTY_WINDOW, type TransferWindow } from "./slow-transfer.ts";

const floor = { windowMs: 1_000, minBytes: 100 };
/** The number of chunks after which the transfer counts as too slow, or undefined if it never does. */
function piecesUntilCut(bytes: number, waitedMs: number): number | undefined {
  let at: TransferWindow | undefined = EMPTY_WINDOW;
  for (let i = 1; i <= 1_000; i++) if ((at = afterChunk(at, waitedMs, bytes, floor)) === undefined) return i;
  return undefined;
}

test.each([
  ["one byte every 11 ms is too slow, which is detected at the end of the window", 1, 11, 91],
  ["a transfer at exactly the minimum rate is not too slow", 1, 10, undefined],
  ["one byte after a long wait is too slow", 1, 5_000, 1],
  ["a large chunk after a long wait is not too slow", 100, 5_000, undefined],
  ["small chunks without any wait are not too slow", 1, 0, undefined],
])("%s", (_, bytes, waitedMs, expected) => expect(piecesUntilCut(bytes, waitedMs)).toBe(expected));
