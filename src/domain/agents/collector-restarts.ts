/** The unexpected collector restarts that an updater counts and reports in its health. */
import { BRAND } from "../brand.ts";

type Health = { status: string; statusTimeUnixNano: bigint; componentHealthMap: ReadonlyMap<string, Health> };
/** `count` covers the last hour. */
export type CollectorRestarts = { count: number; lastAtMs: number | null };
/** `loop`: the latest restarts that followed each other closely, on the server's clock. */
export type TrackedRestarts = CollectorRestarts & { loop: { count: number; sinceMs: number; lastMs: number } };

const HOUR_MS = 3_600_000;

/** Null when the updater reports no count, as those of 0.1.0 do. */
export function readRestarts(health: Health, nowMs: number): CollectorRestarts | null {
  const reported = health.componentHealthMap.get(BRAND.collectorComponent)?.componentHealthMap.get(BRAND.restartsChild);
  if (reported === undefined || !/^\d{1,9}$/.test(reported.status)) return null;
  const count = Number(reported.status);
  const lastMs = Number(reported.statusTimeUnixNano / 1_000_000n);
  if (count === 0 || lastMs === 0) return { count, lastAtMs: null };
  // An offline updater cannot reset its count, so it expires here.
  return nowMs - lastMs > HOUR_MS ? { count: 0, lastAtMs: null } : { count, lastAtMs: lastMs };
}

/** A collector that has run for `stableMs` is in no crash loop. */
const LOOP = { restarts: 3, stableMs: 5 * 60_000, leastMs: 60_000 };

/** What to store after a report. Null without restarts. */
export function restartsAfter(
  before: TrackedRestarts | null | undefined,
  reported: CollectorRestarts | null,
  nowMs: number,
): TrackedRestarts | null {
  if (reported?.lastAtMs == null) return null;
  // The updater derives the time anew for each report, also when an old restart expires.
  if (before != null && reported.lastAtMs - (before.lastAtMs ?? 0) < 1_000) return { ...reported, loop: before.loop };
  if (before == null || nowMs - before.loop.lastMs > LOOP.stableMs)
    return { ...reported, loop: { count: 1, sinceMs: nowMs, lastMs: nowMs } };
  const count = before.loop.count + Math.max(1, reported.count - before.count);
  return { ...reported, loop: { ...before.loop, count, lastMs: nowMs } };
}

/** A loop has ended once the collector has run for twice as long as it did between its crashes. */
export const isCrashLoop = ({ loop: { count, sinceMs, lastMs } }: TrackedRestarts, nowMs: number): boolean =>
  count >= LOOP.restarts && nowMs - lastMs < Math.max(LOOP.leastMs, (2 * (lastMs - sinceMs)) / (count - 1));
