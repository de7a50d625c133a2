import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { groupFailures, groupKey, MAX_GROUPS, normalizeMessage, type FailureCount } from "./group-failures.ts";

const failed = (error: string, change: Partial<FailureCount> = {}): FailureCount => ({
  failureClass: "preflight",
  code: null,
  error,
  step: "verifying",
  wave: 1,
  count: 1,
  rolledBack: 0,
  regressed: 0,
  first: new Date(1_000),
  last: new Date(1_000),
  sample: [{ id: "a", host: "us-web-017" }],
  ...change,
});

describe("messages", () => {
  it.each([
    ["validate ended with 1", "validate ended with 2"],
    ["dial tcp 10.0.0.7:4317: refused", "dial tcp 10.99.1.2:4318: refused"],
    ["dial [fe80::1:2:3]: refused", "dial [2001:db8:0:0::1]: refused"],
    ["no answer within 1m30.5s", "no answer within 1m2.25s"],
    ["0190a000-0000-7000-8000-000000000001 is gone", "0190A000-0000-7000-8000-00000000000f is gone"],
    ["digest sha256:0123456789abcdef0123 differs", "digest 99999999aaaaaaaabbbb differs"],
    ["at 2026-11-29T02:14:07.123Z", "at 2025-01-01 00:00:00"],
    ["runs 0.161.0", "runs v0.162.0-rc.1"],
    ["two\n lines", "two lines"],
  ])("%s and %s share a group", (a, b) => {
    expect(normalizeMessage(a)).toBe(normalizeMessage(b));
  });
  it.each([
    ["otlp/backend is unhealthy", "otlp/spare is unhealthy"],
    ["validate ended", "start ended"],
  ])("%s and %s are in different groups", (a, b) => {
    expect(normalizeMessage(a)).not.toBe(normalizeMessage(b));
  });
});

describe("groups", () => {
  it("merge the waves, counts, samples and times of one cause, and are sorted by size", () => {
    const { groups, rest } = groupFailures([
      failed("validate ended with 1", { count: 2, wave: 1, last: new Date(9_000) }),
      failed("silent", { failureClass: "no_data", step: null, count: 5, wave: null }),
      failed("validate ended with 7", { count: 4, wave: 0, rolledBack: 1, first: new Date(500) }),
    ]);
    expect(rest).toBeNull();
    expect(groups).toMatchObject([
      {
        failureClass: "preflight",
        message: "validate ended with <n>",
        count: 6,
        rolledBack: 1,
        waves: [0, 1],
        first: new Date(500),
        last: new Date(9_000),
      },
      { failureClass: "no_data", count: 5, waves: [], steps: [] },
    ]);
    expect(groups[0]?.sample).toHaveLength(2);
  });
  it("are limited to fifty, and count every failure together with the remainder", () => {
    const word = fc.string({ minLength: 1, maxLength: 3 });
    fc.assert(
      fc.property(fc.array(fc.tuple(word, fc.integer({ min: 1, max: 9 })), { maxLength: 300 }), (all) => {
        const rows = all.map(([text, count]) => failed(text, { count }));
        const { groups, rest } = groupFailures(rows);
        const shown = groups.reduce((sum, group) => sum + group.count, 0) + (rest?.count ?? 0);
        expect(shown).toBe(rows.reduce((sum, row) => sum + row.count, 0));
        expect(groups.length).toBeLessThanOrEqual(MAX_GROUPS);
        expect(groups.length + (rest?.groups ?? 0)).toBe(new Set(rows.map(groupKey)).size);
      }),
    );
  });
});
