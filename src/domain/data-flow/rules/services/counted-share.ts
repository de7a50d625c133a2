/** Counts are lost while the updater is down or slow, and arrive later than the collector's own counters. */
import { exportedBy, sumOf, type Totals } from "../../ledger.ts";
import type { Signal } from "../../summary.ts";
import { itemsIn, type ServiceGroup } from "../../services/counts.ts";

/**
 * The share of an exporter's items that its counts cover, so that missing counts do not read as a lower rate. A backlog
 * that it sends was counted earlier, so no more is due than has passed the processors.
 */
export function countedShare(
  totals: Totals,
  groups: readonly ServiceGroup[],
  signal: Signal,
  ids: readonly string[],
): number {
  const own = totals.signals[signal];
  const due = Math.min(exportedBy(own, ids).sent, own.accepted - own.filtered);
  const counted = sumOf(groups, (it) =>
    it.signal === signal && it.exporters.some((id) => ids.includes(id)) ? itemsIn(it) : 0,
  );
  return counted > 0 && counted < due ? counted / due : 1;
}
