import { describe, expect, it } from "vitest";
import { absolute, clock, since, span, took, until, zoneName } from "./time.ts";

const NOW = Date.parse("2026-11-29T02:14:07Z");
const at = (text: string): number => Date.parse(text);

describe("time formats", () => {
  it.each([
    ["2026-11-29T02:08:01Z", "02:08 (6 min ago)"],
    ["2026-11-29T02:13:30Z", "02:13 (37 s ago)"],
    ["2026-11-26T11:02:00Z", "26 Nov 11:02 (3 d ago)"],
    ["2025-11-29T02:14:07Z", "29 Nov 2025 02:14 (365 d ago)"],
    ["2026-11-29T02:16:07Z", "02:16 (in 2 min)"],
  ])("since() formats %s as %s", (text, expected) => expect(since(at(text), NOW, "UTC")).toBe(expected));
  it.each([
    ["2026-11-29T02:40:00Z", "02:40 (in 26 min)"],
    ["2026-11-29T02:14:43Z", "02:14:43 (in 36 s)"],
    ["2026-11-29T02:14:07Z", "02:14:07 (due)"],
    ["2026-11-29T01:00:00Z", "01:00:00 (due)"],
    ["2026-11-30T22:00:00Z", "30 Nov 22:00 (in 44 h)"],
  ])("until() formats %s as %s", (text, expected) => expect(until(at(text), NOW, "UTC")).toBe(expected));
  it("shows midnight as 00:00, not 24:00", () => {
    expect(clock(at("2026-11-29T00:00:00Z"), "UTC")).toBe("00:00:00");
    expect(absolute(at("2026-11-28T23:59:59Z"), at("2026-11-29T00:00:01Z"), "UTC", true)).toBe("28 Nov 23:59:59");
  });
  it("uses the date in the chosen time zone", () => {
    const now = at("2026-12-31T23:30:00Z");
    // It is still 2026 in UTC, but already 2027 in zones east of it.
    expect(absolute(at("2025-12-31T23:30:00Z"), now, "UTC")).toBe("31 Dec 2025 23:30");
  });
  it.each([
    [0, "0 s"],
    [-5_000, "0 s"],
    [89_400, "89 s"],
    [90_000, "2 min"],
    [5_400_000, "2 h"],
    [172_800_000, "2 d"],
  ])("a span of %d ms is %s", (ms, expected) => expect(span(ms)).toBe(expected));
  it.each([
    [120, "120 ms"],
    [2_000, "2 s"],
    [70_000, "1 min 10 s"],
    [3_720_000, "1 h 2 min"],
  ])("a step duration of %d ms is shown as %s", (ms, expected) => expect(took(ms)).toBe(expected));
  it("names the zone", () => expect(zoneName(NOW, "UTC")).toBe("UTC"));
});
