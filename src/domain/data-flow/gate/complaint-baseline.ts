/** What a collector complained of before a change. Stored as JSON, without text. */
import { addComplaints, complaintKey, type Complaint, type Complaints } from "../complaints.ts";
import { periodsOf, sumOf } from "../ledger.ts";
import type { FlowSample } from "../summary.ts";

/** Each row's `count` is per minute. `ms`: the time that the reports cover. */
export type ComplaintBaseline = Complaints & { ms: number };

/** A complaint that has only just begun is as old as one that was there all the time. */
const LATEST_MS = 120_000;

/** A shorter time counts as `leastMs`. */
export function complaintsPerMinute(
  samples: readonly Pick<FlowSample, "windowMs" | "complaints">[],
  leastMs = 1,
): Complaint[] {
  const minutes =
    Math.max(
      leastMs,
      sumOf(samples, (it) => it.windowMs),
    ) / 60_000;
  const rows = addComplaints(samples.flatMap((it) => it.complaints?.rows ?? []));
  return rows.map((it) => ({ ...it, count: it.count / minutes }));
}

/** Undefined if the host does not count complaints. */
export function complaintBaseline(all: readonly FlowSample[]): ComplaintBaseline | undefined {
  const samples = all.filter((it) => it.complaints !== undefined);
  if (samples.length === 0) return undefined;
  const latest = complaintsPerMinute(periodsOf(samples, LATEST_MS, 1).flat());
  const rates = new Map(latest.map((it) => [complaintKey(it), it.count]));
  return {
    isFromStart: samples.at(-1)?.complaints?.isFromStart === true,
    ms: sumOf(samples, (it) => it.windowMs),
    rows: complaintsPerMinute(samples).map((it) => ({
      ...it,
      count: Math.max(it.count, rates.get(complaintKey(it)) ?? 0),
    })),
  };
}
