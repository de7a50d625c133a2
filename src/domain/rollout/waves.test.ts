import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { shareOf } from "../gitops/share.ts";
import {
  continueWait,
  dependsOnExpected,
  pickWave,
  previewCounts,
  previewWaves,
  type Member,
  type WaveRule,
} from "./waves.ts";

const members = (count: number, change: (i: number) => Partial<Member> = () => ({})): Member[] =>
  Array.from({ length: count }, (_, i) => ({
    host: `h${i}`,
    ord: i,
    matches: [],
    joined: false,
    state: "free" as const,
    ...change(i),
  }));
const rules = (...upTo: (string | number)[]): WaveRule[] =>
  upTo.map((value, k) => ({ k, upTo: shareOf(value), selects: false, last: k === upTo.length - 1 }));

describe("shares are cumulative and rounded up [F1]", () => {
  test.each([
    [1, [1, 0, 0]],
    [3, [1, 1, 1]],
    [7, [1, 3, 3]],
    [10, [1, 4, 5]],
  ])("waves of 10%%, 50%% and 100%% split %i hosts as expected", (count, sizes) => {
    expect(previewWaves(rules("10%", "50%", "100%"), members(count))).toEqual(sizes);
  });

  test("whatever the waves, every target is in exactly one [V5]", () => {
    const share = fc.oneof(
      fc.integer({ min: 0, max: 600 }),
      fc.integer({ min: 0, max: 100 }).map((p) => `${p}%`),
    );
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 500 }),
        fc.array(share, { minLength: 1, maxLength: 6 }),
        (count, shares) => {
          const sizes = previewWaves(rules(...shares), members(count));
          expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(count);
        },
      ),
      { numRuns: 200, seed: 7 },
    );
  });
});

describe("wave membership", () => {
  test("hosts of earlier waves count toward a wave's share, and cancelled targets do not", () => {
    const now = members(10, (i) => ({ state: i === 0 ? "taken" : i === 1 ? "out" : "free" }));
    expect(pickWave({ k: 1, upTo: shareOf("50%"), selects: false, last: false }, now)).toEqual([
      "h2",
      "h3",
      "h4",
      "h5",
    ]);
  });

  test("a wave with a selector takes its share of the matching targets only", () => {
    const now = members(10, (i) => ({ matches: i >= 6 ? [0] : [] }));
    expect(pickWave({ k: 0, upTo: shareOf("50%"), selects: true, last: false }, now)).toEqual(["h6", "h7"]);
    expect(pickWave({ k: 0, upTo: null, selects: true, last: false }, now)).toHaveLength(4);
  });

  test("joiners change no share and go to the last wave", () => {
    const now = members(10, (i) => ({ joined: i >= 8 }));
    const sizes = previewWaves(rules("50%", "100%"), now);
    expect(sizes).toEqual([4, 6]);
    expect(pickWave({ k: 0, upTo: shareOf("100%"), selects: false, last: false }, now)).not.toContain("h8");
  });

  test("hosts are picked in the plan's order, not in the order of the input", () => {
    const now = members(4, (i) => ({ ord: 3 - i }));
    expect(pickWave({ k: 0, upTo: shareOf(2), selects: false, last: false }, now)).toEqual(["h3", "h2"]);
  });
});

describe("hosts that have just gone offline", () => {
  const rule = { k: 0, upTo: shareOf("50%"), selects: false, last: false };
  const EXPECTED = { isOffline: true, isExpected: true };

  test("one of many counts for the share, and a connected host takes its place without a wait", () => {
    const now = members(21, (i) => (i === 0 ? EXPECTED : {}));
    expect(pickWave(rule, now)).toEqual(now.slice(1, 12).map(({ host }) => host));
    expect(dependsOnExpected(rule, now)).toBe(false);
  });

  test.each([
    ["the only healthy host", (i: number) => (i === 0 ? EXPECTED : { isUnhealthy: true })],
    ["the host with an unfinished change", (i: number) => (i === 0 ? { ...EXPECTED, wasChanged: true } : {})],
  ])("a canary waits for %s", (_which, change) => {
    expect(dependsOnExpected({ ...rule, upTo: shareOf(1) }, members(30, change))).toBe(true);
  });

  test("the wait ends although other hosts keep going offline, and an interrupted one starts again", () => {
    expect(continueWait({ sinceMs: 0, recountMs: 300_000 }, 300_000)).toBeNull();
    expect(continueWait({ sinceMs: 0, recountMs: 10_000 }, 300_000)).toMatchObject({ sinceMs: 300_000 });
  });
});

test("without selectors, sizes computed from counts match the actual members", () => {
  const member = fc.record({ joined: fc.boolean(), state: fc.constantFrom<Member["state"]>("free", "taken", "out") });
  const share = fc.oneof(fc.integer({ min: 0, max: 30 }), fc.constantFrom("1%", "10%", "34%", "100%"));
  fc.assert(
    fc.property(fc.array(member, { maxLength: 40 }), fc.array(share, { minLength: 1, maxLength: 5 }), (all, shares) => {
      const those = members(all.length, (i) => all[i] ?? {});
      const count = (state: Member["state"], joined: boolean): number =>
        those.filter((one) => one.state === state && one.joined === joined).length;
      const counts = { taken: count("taken", false), free: count("free", false), freeJoined: count("free", true) };
      expect(previewCounts(rules(...shares), counts)).toEqual(previewWaves(rules(...shares), those));
    }),
  );
});
