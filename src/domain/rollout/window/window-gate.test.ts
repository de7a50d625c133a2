/** Tests when a host may start, and when the waves of a plan start, with and without `finishInWindow`. */
import { describe, expect, test } from "vitest";
import { estimateWaves } from "../plan/estimate.ts";
import { NOTHING_MEASURED } from "../plan/estimate-host.ts";
import { evaluateWindow, type WindowRules } from "./window-gate.ts";
import { DAYS } from "./windows.ts";

const MIN = 60_000;
const at = (clock: string): number => Date.parse(`2026-12-07T${clock}Z`);
const rules = (start: string, end: string, finishInWindow = true): WindowRules => ({
  windows: [{ days: [...DAYS], start, end, timezone: "UTC" }],
  healthWaitMs: 2 * MIN,
  finishInWindow,
});
const tomorrow = (clock: string): number => at(clock) + 24 * 60 * MIN;

describe("the maintenance window gate", () => {
  test("is always open without windows, however long a host takes", () =>
    expect(evaluateWindow({ ...rules("00:00", "01:00"), windows: [] }, { hosts: 1, p90Ms: 9e9 }, 0)).toEqual({
      open: true,
      untilMs: null,
    }));

  // Without measurements, a host takes seven minutes: its health wait plus five.
  test.each<[string, boolean, string, object]>([
    ["is open while a host can finish in the window", true, "22:52:59", { open: true, untilMs: at("22:53:00") }],
    [
      "is closed once a host would not finish in the window",
      true,
      "22:53:00",
      { open: false, why: "too_late", closesMs: at("23:00:00") },
    ],
    [
      "opens again with the next window in which a host can finish",
      true,
      "22:53:00",
      { opensMs: tomorrow("22:00:00") },
    ],
    ["is open until the window ends without finishInWindow", false, "22:59:59", { untilMs: at("23:00:00") }],
    ["is closed outside all windows", true, "23:00:00", { open: false, why: "closed", opensMs: tomorrow("22:00:00") }],
  ])("%s", (_what, finish, clock, gate) =>
    expect(evaluateWindow(rules("22:00", "23:00", finish), NOTHING_MEASURED, at(clock))).toMatchObject(gate),
  );

  test("measured durations raise or lower the estimate once one host has finished", () => {
    const gate = (p90Ms: number) => evaluateWindow(rules("22:00", "23:00"), { hosts: 12, p90Ms }, at("22:30:00"));
    expect(gate(31 * MIN)).toMatchObject({ why: "too_late", need: { ms: 31 * MIN, hosts: 12 } });
    expect(gate(MIN)).toEqual({ open: true, untilMs: at("22:59:00") });
  });

  test("a host that takes just as long as the window begins when it opens; one that takes longer never does [V45]", () => {
    const gate = (p90Ms: number, clock: string) =>
      evaluateWindow(rules("22:00", "23:00"), { hosts: 3, p90Ms }, at(clock));
    expect(gate(60 * MIN, "22:00:30")).toEqual({ open: true, untilMs: at("22:01:00") });
    expect(gate(60 * MIN, "22:01:00")).toMatchObject({ why: "too_late", opensMs: tomorrow("22:00:00") });
    expect(gate(61 * MIN, "12:00:00")).toEqual({
      open: false,
      why: "never_fits",
      opensMs: null,
      longestMs: 60 * MIN,
      need: { ms: 61 * MIN, hosts: 3 },
    });
  });

  test("a window that a clock change makes too short is skipped for that week only", () => {
    const windows = [{ days: ["sun" as const], start: "01:30", end: "03:30", timezone: "Europe/Berlin" }];
    const gate = evaluateWindow(
      { windows, healthWaitMs: 85 * MIN, finishInWindow: true },
      NOTHING_MEASURED,
      Date.parse("2027-03-27T12:00:00Z"),
    );
    expect(gate).toEqual({ open: false, why: "closed", opensMs: Date.parse("2027-04-03T23:30:00Z") });
  });
});

describe("a plan", () => {
  const waves = [
    { size: 1, bakeMs: 0 },
    { size: 16, bakeMs: 0 },
  ];
  const times = (finish: boolean) =>
    estimateWaves({ ...rules("22:00", "22:20", finish), spacingMs: 0 }, waves, 8, at("12:00:00")).map(
      ({ startsMs, endsMs }) => [startsMs, endsMs].map((ms) => new Date(ms ?? 0).toISOString().slice(8, 16)),
    );

  test("starts batches as long as a window is open", () =>
    expect(times(false)).toEqual([
      ["07T22:00", "07T22:07"],
      ["07T22:07", "07T22:21"],
    ]));

  test("with finishInWindow, moves a batch that would overrun the window to the next one", () =>
    expect(times(true)).toEqual([
      ["07T22:00", "07T22:07"],
      ["07T22:07", "08T22:07"],
    ]));

  test("never starts if no window is long enough", () =>
    expect(estimateWaves({ ...rules("22:00", "22:05"), spacingMs: 0 }, waves, 8, at("12:00:00"))).toEqual([
      { startsMs: null, endsMs: null },
      { startsMs: null, endsMs: null },
    ]));
});
