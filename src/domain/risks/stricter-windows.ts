/** The maintenance windows that two policies both allow. */
import type { Window } from "../rollout/policy.ts";
import { DAYS, minuteOf } from "../rollout/window/windows.ts";
import { compareWindows } from "./time-gates.ts";

const DAY = 24 * 60;
const WEEK = 7 * DAY;

/** Returns the old windows if no common time is found, because a rollout must be able to run at some time. */
export function stricterWindows(was: readonly Window[], is: readonly Window[], nowMs: number): Window[] {
  if (compareWindows(is, was, nowMs).length === 0) return [...was];
  const common = was.flatMap((old) => is.flatMap((next) => (old.timezone === next.timezone ? overlap(old, next) : [])));
  return common.length > 0 ? common : [...was];
}

/** In minutes from Monday 00:00. */
const spansOf = ({ days, start, end }: Window): [number, number][] =>
  days.map((day) => {
    const [midnight, from, to] = [DAYS.indexOf(day) * DAY, minuteOf(start), minuteOf(end)];
    return [midnight + from, midnight + to + (to <= from ? DAY : 0)];
  });

const clockOf = (minute: number): string =>
  [Math.floor(minute / 60) % 24, minute % 60].map((part) => String(part).padStart(2, "0")).join(":");

function overlap(one: Window, other: Window): Window[] {
  // Sunday's window may reach into Monday.
  const others = spansOf(other).flatMap((span) => [-WEEK, 0, WEEK].map((by) => [span[0] + by, span[1] + by] as const));
  return spansOf(one).flatMap((own) =>
    others.flatMap((span): Window[] => {
      const [from, to] = [Math.max(own[0], span[0]), Math.min(own[1], span[1])];
      if (from >= to) return [];
      const days = [DAYS[Math.floor(from / DAY) % 7] ?? "mon"];
      return [{ days, start: clockOf(from), end: to % DAY === 0 ? "24:00" : clockOf(to), timezone: one.timezone }];
    }),
  );
}
