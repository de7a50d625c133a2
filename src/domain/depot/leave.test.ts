import fc from "fast-check";
import { expect, test } from "vitest";
import { evaluateLeaving, type StoredArtifact } from "./leave.ts";

const stored = (it: Partial<StoredArtifact>): StoredArtifact => ({
  sha256: "a",
  elsewhere: 0,
  otherwise: 0,
  staged: 0,
  ...it,
});

test.each<[string, StoredArtifact[], number, number, object]>([
  ["it has no artifacts", [], 3, 0, { safe: true }],
  ["three other depots have its artifact", [stored({ elsewhere: 3 })], 3, 5, { safe: true }],
  ["only two of five other depots have its artifact", [stored({ elsewhere: 2 })], 3, 5, { safe: false, rare: ["a"] }],
  ["both other reachable depots have its artifact", [stored({ elsewhere: 2 })], 3, 2, { safe: true }],
  ["no other depot is reachable", [stored({})], 3, 0, { safe: false, lost: ["a"] }],
  [
    "only an unreachable depot has another copy",
    [stored({ otherwise: 1 })],
    3,
    2,
    { safe: false, rare: ["a"], lost: [] },
  ],
  ["only a staging folder has another copy", [stored({ staged: 1 })], 3, 2, { safe: false, rare: ["a"], lost: [] }],
  [
    "one of its artifacts has no other copy",
    [stored({ elsewhere: 3 }), stored({ sha256: "b" })],
    3,
    3,
    { safe: false, lost: ["b"] },
  ],
])("decides whether a depot can be removed when %s", (_, all, minCopies, others, expected) => {
  expect(evaluateLeaving(all, minCopies, others)).toMatchObject(expected);
});

test("a depot with the last known copy cannot be removed, and each unsafe artifact is named once", () => {
  const some = fc.nat(4);
  const one = fc.record({ elsewhere: some, otherwise: some, staged: some });
  fc.assert(
    fc.property(
      fc.array(one, { maxLength: 8 }),
      fc.integer({ min: 1, max: 4 }),
      fc.nat(6),
      (rows, minCopies, others) => {
        const all = rows.map((row, i) => ({ ...row, sha256: String(i) }));
        const { safe, lost, rare } = evaluateLeaving(all, minCopies, others);
        expect(safe).toBe(lost.length + rare.length === 0);
        expect(new Set([...lost, ...rare]).size).toBe(lost.length + rare.length);
        if (safe) for (const it of all) expect(it.elsewhere).toBeGreaterThanOrEqual(1);
      },
    ),
  );
});
