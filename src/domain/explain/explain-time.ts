/** Times and durations for sentences. Always UTC, never a locale. */
import { DateTime } from "luxon";

/** For example `2026-11-29 02:14:07 UTC`. */
export const instantText = (ms: number): string =>
  DateTime.fromMillis(ms, { zone: "utc", locale: "en-US" }).toFormat("yyyy-MM-dd HH:mm:ss 'UTC'");

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** The two largest units: `1 h 30 min`, `45 s`; `0 s` when nothing is left. */
export function lengthText(ms: number): string {
  let rest = Math.max(0, Math.round(ms / 1_000)) * 1_000;
  const parts = UNITS.map(([name, unit]): [string, number] => {
    const count = Math.floor(rest / unit);
    rest -= count * unit;
    return [name, count];
  });
  const first = parts.findIndex(([, count]) => count > 0);
  if (first === -1) return "0 s";
  const shown = parts.slice(first, first + 2).filter(([, count]) => count > 0);
  return shown.map(([name, count]) => `${count} ${name}`).join(" ");
}

/** For example "40 s ago", or the time itself without `nowMs`. */
export function ageText(at: string, nowMs?: number): string {
  const atMs = DateTime.fromISO(at).toMillis();
  return nowMs === undefined ? `at ${instantText(atMs)}` : `${lengthText(nowMs - atMs)} ago`;
}
