/** The full disks that connected updaters have last reported. */
import type { FullDisk } from "../../domain/diagnostics/wire.ts";
import type { Db } from "../database.ts";

const REPORTS = `reference_reports r join agents u on u.uid = r.updater
  where r.report ? 'fullDisk' and u.link = 'linked' and u.connected`;

/** SQL for the `FullDisk` of this collector, or null. The list is read once for all collectors. */
export const fullDiskOf = (collector: string): string =>
  `((select jsonb_object_agg(u.collector_uid, r.report->'fullDisk') from ${REPORTS} and u.collector_uid is not null) -> ${collector}::text)`;

export async function findFullDisks(db: Db, collectors: readonly string[]): Promise<Map<string, FullDisk>> {
  if (collectors.length === 0) return new Map();
  const { rows } = await db.query<{ host: string; disk: FullDisk }>(
    `select u.collector_uid as host, r.report->'fullDisk' as disk from ${REPORTS} and u.collector_uid = any($1::uuid[])`,
    [collectors],
  );
  return new Map(rows.map(({ host, disk }) => [host, disk]));
}
