/** The unexpected collector restarts that an updater counts and reports in its health. */
import { BRAND } from "../brand.ts";

type Health = { status: string; statusTimeUnixNano: bigint; componentHealthMap: ReadonlyMap<string, Health> };
/** `count` covers the last hour. */
export type CollectorRestarts = { count: number; lastAtMs: number | null };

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
