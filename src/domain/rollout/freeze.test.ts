import { expect, test } from "vitest";
import { periodInstants } from "../gitops/freeze-period.ts";
import { rolloutPolicySpec } from "../gitops/kinds/rollout-policy.ts";
import { frozenAt, type Freeze } from "./freeze.ts";

const manual = (fleet: string | null, endsMs: number | null = null): Freeze => ({
  id: "",
  fleet,
  reason: "",
  by: "ada",
  policy: null,
  startsMs: 100,
  endsMs,
});
const period = (startsMs: number, endsMs: number): Freeze => ({
  ...manual("edge", endsMs),
  by: null,
  policy: "holidays",
  startsMs,
});

test.each<[string, Freeze[], number, number | null | undefined]>([
  ["no freeze", [], 100, undefined],
  ["a freeze of another fleet", [manual("core")], 100, undefined],
  ["a freeze of all fleets", [manual(null)], 100, null],
  ["a freeze set by a clock that is ahead", [manual("edge")], 99, null],
  ["a freeze at its end", [manual("edge", 200)], 200, undefined],
  ["a shorter freeze beside an open one", [manual("edge", 200), manual(null)], 100, null],
  ["a period before its start", [period(100, 200)], 99, undefined],
  ["a period at its start", [period(100, 200)], 100, 200],
  ["periods without a gap", [period(200, 300), period(100, 200), period(301, 400)], 150, 300],
])("finds whether and until when a fleet is frozen, given %s", (_name, freezes, nowMs, endsMs) => {
  expect(frozenAt(freezes, "edge", nowMs)?.endsMs).toBe(endsMs);
});

test.each([
  ["2026-12-24", "2026-12-24", "UTC", "2026-12-24T00:00Z", "2026-12-25T00:00Z"],
  ["2026-12-23T18:00", "2027-01-04T08:00", "Europe/Berlin", "2026-12-23T17:00Z", "2027-01-04T07:00Z"],
  // A day of 23 hours, and an hour that exists twice.
  ["2027-03-28", "2027-03-28", "Europe/Berlin", "2027-03-27T23:00Z", "2027-03-28T22:00Z"],
  ["2027-10-31T02:15", "2027-10-31T02:45", "Europe/Berlin", "2027-10-31T00:15Z", "2027-10-31T01:45Z"],
])("converts the period from %s to %s in %s to instants", (start, end, timezone, from, to) => {
  expect(periodInstants({ start, end, timezone })).toEqual({ startsMs: Date.parse(from), endsMs: Date.parse(to) });
});

test.each([
  [{ start: "2027-02-30" }, "start"],
  [{ start: "24.12.2026" }, "start"],
  [{ end: "2027-01-01T00:00:00Z" }, "end"],
  [{ end: "2026-12-23" }, "end"],
  [{ end: "2026-12-24T00:00" }, "end"],
  [{ timezone: "Europe/Nowhere" }, "timezone"],
  [{ timezone: undefined }, "timezone"],
  [{ reason: "" }, "reason"],
])("a period with %j has one issue, at %s", (change, field) => {
  const freezes = [{ start: "2026-12-24", end: "2027-01-01", timezone: "UTC", reason: "holidays", ...change }];
  expect(rolloutPolicySpec.safeParse({ freezes }).error?.issues).toMatchObject([{ path: ["freezes", 0, field] }]);
});
