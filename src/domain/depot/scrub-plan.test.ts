import { expect, test } from "vitest";
import { advanced, begun, dueScrub, ended, NO_SCRUBS, type ScrubHistory } from "./scrub-plan.ts";

const DAY = 24 * 3_600_000;
const EVERY = { light: DAY, deep: 7 * DAY };
const after = (light: number | undefined, deep: number | undefined): ScrubHistory => ({
  endedAtMs: { light, deep },
  running: undefined,
});

test.each<[string, ScrubHistory, number, ReturnType<typeof dueScrub>]>([
  ["a new depot starts with a deep scrub", NO_SCRUBS, 0, "deep"],
  ["no scrub is due within a day", after(0, 0), DAY - 1, undefined],
  ["a light scrub is due after a day", after(0, 0), DAY, "light"],
  ["a deep scrub is due after a week", after(6 * DAY, 0), 7 * DAY, "deep"],
  ["a clock set back an hour changes nothing", after(2 * DAY, 2 * DAY), 2 * DAY - 3_600_000, undefined],
  ["a deep scrub is due if the clock is set back a year", after(366 * DAY, 366 * DAY), 1 * DAY, "deep"],
])("%s", (_, history, nowMs, expected) => {
  expect(dueScrub(history, nowMs, EVERY)).toBe(expected);
});

test("an interrupted scrub resumes, and a deep scrub replaces a light one", () => {
  const light = advanced(begun(after(0, 0), "light", DAY), "abc");
  expect(dueScrub(light, DAY + 1, EVERY)).toBe("light");
  expect(begun(light, "light", DAY + 1)).toEqual(light);
  expect(dueScrub(light, 7 * DAY, EVERY)).toBe("deep");
  expect(begun(light, "deep", 7 * DAY).running).toEqual({ kind: "deep", startedAtMs: 7 * DAY, after: "" });
});

test("a finished deep scrub counts as a light one, but not the reverse", () => {
  expect(ended(begun(after(1, 2), "deep", 5), 9)).toEqual(after(9, 9));
  expect(ended(begun(after(1, 2), "light", 5), 9)).toEqual(after(9, 2));
  expect(ended(after(1, 2), 9)).toEqual(after(1, 2));
});
