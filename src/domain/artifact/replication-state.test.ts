import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  REPLICATION_STATES,
  replicationHealthOf,
  whatHappened,
  type CopyCounts,
  type ReplicationHealth,
} from "./replication-state.ts";

const counts = (it: Partial<CopyCounts>): CopyCounts => ({
  have: 0,
  lacking: 0,
  silent: 0,
  staged: 0,
  pending: 0,
  ...it,
});

describe("an artifact's replication status", () => {
  test.each<[string, Partial<CopyCounts>, ReplicationHealth]>([
    ["no depot has it", { lacking: 3 }, "lost"],
    ["only unreachable depots have it", { lacking: 1, silent: 2 }, "unreachable"],
    ["it is only staged", { lacking: 3, staged: 1 }, "none"],
    ["two of three depots have it", { have: 2, lacking: 1 }, "degraded"],
    ["two depots have it and the third is unreachable", { have: 2, silent: 1 }, "degraded"],
    ["two depots have it and a transfer is running", { have: 2, lacking: 1, pending: 1 }, "degraded"],
    ["three depots have it and a fourth lacks it", { have: 3, lacking: 1 }, "partial"],
    ["three depots have it and a fourth is receiving it", { have: 3, lacking: 1, pending: 1 }, "healing"],
    ["every depot has it", { have: 3 }, "replicated"],
  ])("is derived when %s", (_, it, word) => {
    expect(replicationHealthOf(true, counts(it), 3)).toBe(word);
  });
  test("is absent for an unneeded artifact", () =>
    expect(replicationHealthOf(false, counts({ have: 3 }), 3)).toBe("none"));

  test("is never replicated while a reachable node lacks it, or too few have it [D31]", () => {
    const some = fc.nat(6);
    const any = fc.record({ have: some, lacking: some, silent: some, staged: some, pending: some });
    fc.assert(
      fc.property(any, fc.integer({ min: 1, max: 5 }), (it, minCopies) => {
        if (replicationHealthOf(true, it, minCopies) !== "replicated") return;
        expect(it.lacking).toBe(0);
        expect(it.have).toBeGreaterThanOrEqual(minCopies);
      }),
    );
  });
});

describe("a change of replication status", () => {
  test.each<[ReplicationHealth | undefined, ReplicationHealth, string | undefined, boolean]>([
    [undefined, "none", undefined, false],
    ["none", "replicated", "replicated", false],
    ["replicated", "degraded", "degraded", true],
    ["degraded", "degraded", undefined, false],
    ["degraded", "lost", "lost", true],
    ["lost", "degraded", "degraded", false],
    ["degraded", "partial", "partial", false],
    ["replicated", "partial", "partial", false],
    ["partial", "replicated", "healed", false],
    ["lost", "replicated", "healed", false],
    ["replicated", "unreachable", "unreachable", true],
    [undefined, "degraded", "degraded", true],
  ])("from %s to %s gets the right history entry and notification", (before, after, kind, tell) => {
    expect(whatHappened(before, after)).toEqual(kind === undefined ? undefined : { kind, tell });
  });
  test("always notifies if it worsens to an unhealthy status", () => {
    for (const before of REPLICATION_STATES)
      if (before !== "lost") expect(whatHappened(before, "lost")).toEqual({ kind: "lost", tell: true });
  });
});
