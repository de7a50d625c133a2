/** How much of a fleet its sums cover. A missing report lowers a sum just as lost data does. */
import { ratio, sumOf } from "../ledger.ts";
import type { MinuteSums } from "./minute-sums.ts";

/** A host that is offline for longer is assumed to be switched off. */
export const EXPECTED_FOR_MS = 24 * 3_600_000;

/** Reports take different times to arrive, so a few percent of a minute can be missing without a lost one. */
const TOLERATED = 0.03;

export const isIncomplete = (missing: number, of: number): boolean => missing > TOLERATED * of;

/**
 * These hosts of a fleet may have carried data between the two times. `toMs` is null while they still may. `rate` is
 * their usual traffic, and `silentFromMs` the time of their last report, if that is overdue.
 */
export type Lifetime = {
  hosts: number;
  fromMs: number;
  toMs: number | null;
  rate?: number;
  silentFromMs?: number | null;
};

/** The share of the hosts' time without a report. One busy host counts by its traffic instead. */
export function missingShare({ fromMs, toMs, hostMs = 0 }: MinuteSums, lifetimes: readonly Lifetime[]): number {
  const msOf = (it: Lifetime, sinceMs = it.fromMs): number =>
    Math.max(0, Math.min(toMs, it.toMs ?? toMs) - Math.max(fromMs, sinceMs));
  const expectedMs = sumOf(lifetimes, (it) => it.hosts * msOf(it));
  const unreported = sumOf(lifetimes, (it) => (it.rate ?? 0) * msOf(it, it.silentFromMs ?? Infinity));
  return Math.max(
    ratio(expectedMs - hostMs, expectedMs),
    ratio(
      unreported,
      sumOf(lifetimes, (it) => (it.rate ?? 0) * msOf(it)),
    ),
  );
}

/** Whether the latest reports of `reporting` hosts leave out others that may have carried data since `sinceMs`. */
export function lacksHosts(reporting: number, lifetimes: readonly Lifetime[], sinceMs: number): boolean {
  const all = sumOf(lifetimes, (it) => ((it.toMs ?? Infinity) > sinceMs ? it.hosts : 0));
  return isIncomplete(all - reporting, all);
}
