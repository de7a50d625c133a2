import { expect, test } from "vitest";
import { missingShare } from "./coverage.ts";

test.each([
  [0, 0.01],
  [99, 0.5],
])("if one of 100 hosts does not report, and had %i items a second, a share of %f is missing", (rate, share) => {
  const minute = { fleet: "a", minuteMs: 0, fromMs: 0, toMs: 60_000, hostMs: 99 * 60_000, streams: [] };
  const always = { fromMs: 0, toMs: null };
  expect(
    missingShare(minute, [
      { ...always, hosts: 99, rate: 99 },
      { ...always, hosts: 1, rate, silentFromMs: 0 },
    ]),
  ).toBe(share);
});
