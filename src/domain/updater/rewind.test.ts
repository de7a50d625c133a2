import { expect, test } from "vitest";
import { decideRewind, MAX_REPEATED, type RewindFacts } from "./rewind.ts";

const save = { bytes: new Uint8Array(), savedMs: 0, taken: -100, isSafe: true } as const;
const LATE = { nowMs: MAX_REPEATED.afterMs, isReported: true };

test.each<[string, Partial<RewindFacts> & { tries?: number; isReported?: boolean }, string]>([
  ["while a new configuration may be reverted", { nowMs: 29_000 }, "wait"],
  ["after that", {}, "restart"],
  ["just after a refusal", { tries: 1, nowMs: 32_000 }, "wait"],
  ["ten seconds after a refusal", { tries: 1, nowMs: 40_000 }, "restart"],
  ["ten seconds after the second refusal", { tries: 2, nowMs: 50_000 }, "wait"],
  ["after five minutes", { tries: 3, nowMs: 300_000 }, "report"],
  ["after its report", { tries: 3, nowMs: 390_000, isReported: true }, "restart"],
  ["after a day", { tries: 50, nowMs: 86_400_000, isReported: true }, "abandon"],
  ["without a pin", { isPinned: false }, "abandon"],
  ["on a full disk", { hasRoom: false }, "abandon"],
  ["with data in memory", { mayRestart: false, nowMs: 0 }, "abandon"],
  ["on a busy host", { taken: 10 * MAX_REPEATED.lines }, "restart"],
  ["after an hour on a quiet host", { ...LATE, taken: MAX_REPEATED.lines - 100 }, "restart"],
  [
    "after an hour of too many lines, with the previous collector's",
    { ...LATE, taken: MAX_REPEATED.lines - 99 },
    "abandon",
  ],
])("a rewind %s", (_, { tries = 0, isReported, ...facts }, expected) => {
  const usual = { nowMs: 30_000, taken: 0, isPinned: true, hasRoom: true, mayRestart: true };
  expect(decideRewind({ save, sinceMs: 0, tries, isReported }, { ...usual, ...facts }).is).toBe(expected);
});
