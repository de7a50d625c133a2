/** The instants of a policy's freeze period, which Git gives as dates or local times in a time zone. */
import { DateTime } from "luxon";

export type FreezePeriod = { start: string; end: string; timezone: string };

/** An `end` without a time includes that whole day. A time that DST makes ambiguous resolves to the longer period. */
export function periodInstants({ start, end, timezone }: FreezePeriod): { startsMs: number; endsMs: number } {
  const last = DateTime.fromISO(end, { zone: timezone });
  const after = end.includes("T") ? last : last.plus({ days: 1 }).startOf("day");
  return {
    startsMs: Math.min(...instantsOf(DateTime.fromISO(start, { zone: timezone }))),
    endsMs: Math.max(...instantsOf(after)),
  };
}

const instantsOf = (time: DateTime): number[] => time.getPossibleOffsets().map((one) => one.toMillis());
