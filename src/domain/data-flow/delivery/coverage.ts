/** How much of a fleet its sums cover. A missing report lowers a sum just as lost data does. */
import { sumOf } from "../ledger.ts";
import type { MinuteSums } from "./minute-sums.ts";

/** A host that is offline for longer is assumed to be switched off. */
export const EXPECTED_FOR_MS = 24 * 3_600_000;

/** Reports take different times to arrive, so a few percent of a minute can be missing without a lost one. */
const TOLERATED = 0.03;

export const isIncomplete = (missing: number, of: number): boolean => missing > TOLERATED * of;

/** These hosts of a fleet may have carried data between the two times. `toMs` is null while they still may. */
export type Lifetime = { hosts: number; fromMs: number; toMs: number | null };

export function missingShare({ fromMs, toMs, hostMs = 0 }: MinuteSums, lifetimes: readonly Lifetime[]): number {
  let expectedMs = 0;
  for (const it of lifetimes)
    expectedMs += it.hosts * Math.max(0, Math.min(toMs, it.toMs ?? toMs) - Math.max(fromMs, it.fromMs));
  return hostMs >= expectedMs ? 0 : 1 - hostMs / expectedMs;
}

/** Whether the latest reports of `reporting` hosts leave out others that may have carried data since `sinceMs`. */
export function lacksHosts(reporting: number, lifetimes: readonly Lifetime[], sinceMs: number): boolean {
  const all = sumOf(lifetimes, (it) => ((it.toMs ?? Infinity) > sinceMs ? it.hosts : 0));
  return isIncomplete(all - reporting, all);
}
