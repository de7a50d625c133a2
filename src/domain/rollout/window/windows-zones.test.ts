/**
 * Compares windows with an independent calculation from `zdump`, for every fifth minute of two years in ten zones.
 * Without zdump, recorded transitions are used.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { Window } from "../policy.ts";
import { spansFrom, windowsAt, DAY_MS, DAYS, type Span } from "./windows.ts";

const FROM = Date.parse("2027-01-01T00:00:00Z");
const TO = Date.parse("2029-01-01T00:00:00Z");
const STEP = 5 * 60_000;
const WEEK = 7 * 1_440;

const ZONES = [
  "Europe/Berlin",
  "America/New_York",
  // Shifts by only half an hour.
  "Australia/Lord_Howe",
  // Has a 45-minute offset, and changes at 02:45.
  "Pacific/Chatham",
  "Pacific/Auckland",
  "Australia/Sydney",
  // These change at midnight, so an hour next to midnight is skipped or repeated.
  "America/Havana",
  "America/Santiago",
  // These have no clock changes.
  "Asia/Kolkata",
  "UTC",
] as const;
type Zone = (typeof ZONES)[number];

/** From `atMs` on, local time is `offsetMs` ahead of UTC. */
type Change = { atMs: number; offsetMs: number };
const committed = new URL("./golden/zone-changes.json", import.meta.url);

/**
 * Parses lines like `Europe/Berlin  Sun Mar 28 01:00:00 2027 UT = Sun Mar 28 03:00:00 2027 CEST isdst=1 gmtoff=7200`
 */
function fromZdump(zone: Zone): Change[] {
  const text = execFileSync("zdump", ["-v", "-c", "1940,2030", zone], { encoding: "utf8" });
  return Array.from(text.matchAll(/ {2}\w{3} (\w{3} .+?) UT = .* gmtoff=(-?\d+)$/gm), ([, at = "", gmtoff]) => ({
    atMs: Date.parse(`${at} UTC`),
    offsetMs: Number(gmtoff) * 1_000,
  })).filter(({ atMs }) => !Number.isNaN(atMs));
}

function readChanges(): { source: string; of: (zone: Zone) => readonly Change[] } {
  try {
    const all = new Map(ZONES.map((zone) => [zone, fromZdump(zone)]));
    if (all.get("Europe/Berlin")?.length === 0) throw new Error("zdump has no zone data, or prints another format");
    return { source: "zdump of this system", of: (zone) => all.get(zone) ?? [] };
  } catch {
    const all = JSON.parse(readFileSync(committed, "utf8")) as Record<Zone, Change[]>;
    return { source: "recorded zdump output", of: (zone) => all[zone] };
  }
}
const { source, of } = readChanges();

/** The local time at every five-minute step, as a minute of the week. */
function readClocks(changes: readonly Change[]): Int16Array {
  const clocks = new Int16Array((TO - FROM) / STEP);
  for (let i = 0, next = 0; i < clocks.length; i += 1) {
    const ms = FROM + i * STEP;
    while (next < changes.length && (changes[next]?.atMs ?? 0) <= ms) next += 1;
    const shownMs = ms + (changes[next - 1]?.offsetMs ?? 0);
    // 1970-01-01 was a Thursday
    clocks[i] = Math.floor(shownMs / 60_000 + 3 * 1_440) % WEEK;
  }
  return clocks;
}

/** Which minutes of the week the windows cover, ignoring time zones. */
function readWeek(windows: readonly Pick<Window, "days" | "start" | "end">[]): boolean[] {
  const week = Array.from({ length: WEEK }, () => false);
  const minutes = (text: string): number => Number(text.slice(0, 2)) * 60 + Number(text.slice(3));
  for (const { days, start, end } of windows)
    for (const day of days) {
      const from = DAYS.indexOf(day) * 1_440 + minutes(start);
      const length = (minutes(end) - minutes(start) + 1_440) % 1_440 || 1_440;
      for (let minute = from; minute < from + length; minute += 1) week[minute % WEEK] = true;
    }
  return week;
}

function expectedSpans(week: readonly boolean[], clocks: Int16Array): Span[] {
  const spans: Span[] = [];
  clocks.forEach((clock, i) => {
    if (week[clock] !== true) return;
    const ms = FROM + i * STEP;
    const last = spans.at(-1);
    if (last?.toMs === ms) last.toMs += STEP;
    else spans.push({ fromMs: ms, toMs: ms + STEP });
  });
  return spans;
}

/** The spans that `spansFrom` returns. It looks two weeks ahead, so it is called for every two weeks. */
function saidSpans(windows: readonly Window[]): Span[] {
  const spans: Span[] = [];
  for (let ms = FROM; ms < TO; ms += 14 * DAY_MS) {
    for (const { fromMs, toMs } of spansFrom(windows, ms)) {
      const span = { fromMs: Math.max(fromMs, ms), toMs: Math.min(toMs, ms + 14 * DAY_MS, TO) };
      const last = spans.at(-1);
      if (span.toMs <= span.fromMs) continue;
      if (last?.toMs === span.fromMs) last.toMs = span.toMs;
      else spans.push(span);
    }
  }
  return spans;
}

type Days = Window["days"];
const window = (days: Days, start: string, end: string) => ({ days, start, end });
const SHAPES: [string, Omit<Window, "timezone">[]][] = [
  ["a nightly window around the clock change", [window([...DAYS], "01:30", "03:30")]],
  ["a window whose start may be skipped", [window(["sun"], "02:15", "05:00")]],
  ["a window whose end may be skipped", [window(["sun"], "00:30", "02:30")]],
  ["a window of exactly the skipped or repeated hour", [window(["sun", "mon"], "02:00", "03:00")]],
  ["a window that ends at midnight", [window([...DAYS], "20:00", "24:00")]],
  ["a window that starts at midnight", [window([...DAYS], "00:00", "00:30")]],
  ["a window across midnight", [window(["sat", "wed"], "23:30", "00:30")]],
  ["a window across the end of the week", [window(["sun"], "22:00", "04:00")]],
  [
    "several windows that overlap and touch",
    [window(["sat"], "00:00", "24:00"), window(["sun"], "00:00", "02:00"), window(["sun"], "01:00", "06:00")],
  ],
];

describe.each(ZONES)(`windows in %s, compared with ${source} [V28]`, (timezone) => {
  const clocks = readClocks(of(timezone));

  test("the zone changes its clock as often as it is known to", () => {
    const changes = new Set(
      of(timezone)
        .filter(({ atMs }) => FROM <= atMs && atMs < TO)
        .map(({ offsetMs }) => offsetMs),
    );
    expect(changes.size).toBe(timezone === "UTC" || timezone === "Asia/Kolkata" ? 0 : 2);
  });

  test.each(SHAPES)("the open times match for %s", (_name, shapes) => {
    const windows = shapes.map((shape) => ({ ...shape, timezone }));
    const expected = expectedSpans(readWeek(windows), clocks);
    expect(expected.length).toBeGreaterThan(100);
    expect(saidSpans(windows)).toEqual(expected);
    for (const { fromMs, toMs } of expected.slice(1, -1)) {
      if (fromMs % 11 !== 0) continue;
      expect(windowsAt(windows, fromMs)).toEqual({ open: true, closesMs: toMs });
      expect(windowsAt(windows, toMs)).toMatchObject({ open: false });
      expect(windowsAt(windows, fromMs - 1)).toEqual({ open: false, opensMs: fromMs });
    }
  });
});
