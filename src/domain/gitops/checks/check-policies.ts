/** Finds policies that could never start a target: `finishInWindow` with windows that are too short. */
import { durationMs } from "../duration.ts";
import type { Issue } from "../issue-codes.ts";
import type { RolloutPolicy } from "../kinds.ts";
import { locatedOf, report, type Revision } from "../revision.ts";

const DAY = 24 * 60;
const WEEK = 7 * DAY;
const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
/** Until a rollout has measured its own attempts, an attempt is estimated to take the health wait plus this time. */
const FIRST_ESTIMATE_MS = 5 * 60_000;

export function checkPolicies(revision: Revision): Issue[] {
  return locatedOf(revision, "RolloutPolicy").flatMap((located) => {
    const { finishInWindow, maintenanceWindows, healthWait } = located.object.spec;
    if (!finishInWindow || maintenanceWindows.length === 0) return [];
    const needMinutes = Math.ceil((durationMs(healthWait) + FIRST_ESTIMATE_MS) / 60_000);
    const haveMinutes = longestMinutes(maintenanceWindows);
    if (haveMinutes >= needMinutes) return [];
    const message = `no target would ever start: one takes about ${needMinutes} minutes, but the longest window is ${haveMinutes} minutes`;
    return [report(located, { code: "invalid_value", path: ["spec", "finishInWindow"], at: "value", message })];
  });
}

type Windows = RolloutPolicy["spec"]["maintenanceWindows"];

/** The longest continuous open period. Windows in the same time zone are merged. */
function longestMinutes(windows: Windows): number {
  const zones = [...new Set(windows.map(({ timezone }) => timezone))];
  return Math.max(...zones.map((zone) => longestRun(windows.filter(({ timezone }) => timezone === zone))));
}

function longestRun(windows: Windows): number {
  const open = Array.from({ length: WEEK }, () => false);
  for (const { days, start, end } of windows) {
    const from = minuteOf(start);
    const length = (minuteOf(end) - from + DAY) % DAY || DAY;
    for (const day of days) {
      for (let minute = 0; minute < length; minute++) open[(DAYS.indexOf(day) * DAY + from + minute) % WEEK] = true;
    }
  }
  if (open.every(Boolean)) return WEEK;
  let longest = 0;
  let run = 0;
  for (const isOpen of [...open, ...open]) {
    run = isOpen ? run + 1 : 0;
    longest = Math.max(longest, run);
  }
  return longest;
}

const minuteOf = (clock: string): number => {
  const [hours = "0", minutes = "0"] = clock.split(":");
  return Number(hours) * 60 + Number(minutes);
};
