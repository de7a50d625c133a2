/** Records and reads how many collectors of each fleet report each version. */
import { VERSION_HISTORY, type VersionSample } from "../../domain/fleet-view/version-history.ts";
import type { Db } from "../database.ts";

const countsWhere = (condition: string): string =>
  `select fleet, jsonb_object_agg(version, hosts) as hosts
     from (select w.fleet, a.version, count(*) as hosts from wanted w join agents a on a.uid = w.host
       where a.kind = 'collector' and ${condition} group by 1, 2) x group by fleet`;

/** Adds a row for each fleet whose counts changed. Several processes may run it at once. */
export async function recordVersions(db: Db, now: Date): Promise<void> {
  await db.query(
    `insert into version_history (fleet, at, hosts)
     select fleet, $1::timestamptz, coalesce(c.hosts, '{}')
       from (${countsWhere("w.fleet is not null")}) c full join (select name as fleet from fleets) f using (fleet)
      where coalesce(c.hosts, '{}') <> coalesce((select h.hosts from version_history h
        where h.fleet = coalesce(c.fleet, f.fleet) order by h.at desc limit 1), '{}')
     on conflict do nothing`,
    [now],
  );
  // The newest of the expired rows stays, because it gives the counts at the start of the range.
  await db.query(
    `delete from version_history h using (select name, (select max(at) from version_history
         where fleet = name and at < $1::timestamptz - make_interval(days => $2)) as at from fleets) f
      where h.fleet = f.name and h.at < f.at`,
    [now, VERSION_HISTORY.keepDays],
  );
}

/** SQL: divides the covered time into `$4` equal slices, and returns the index of the slice that contains `at`. */
const sliceOf = (at: string): string =>
  `floor($4 * extract(epoch from ${at} - greatest(first, $2)) / extract(epoch from $3 - greatest(first, $2)))`;

/**
 * Oldest first: the last sample before `from`, the last one of each time slice, and the counts of `now`. Slices keep
 * the result small, and only drop samples that were replaced within their slice.
 */
export async function readVersionSamples(db: Db, fleet: string, from: Date, now: Date): Promise<VersionSample[]> {
  const { rows } = await db.query<{ at: Date; hosts: Record<string, number> }>(
    `select at, hosts from (select at, hosts, lead(at) over (order by at) as next, min(at) over () as first
         from version_history where fleet = $1 and at < $3::timestamptz
          and at >= coalesce((select max(at) from version_history where fleet = $1 and at <= $2::timestamptz), $2)) x
      where at = first or next is null or ${sliceOf("at")} <> ${sliceOf("next")}
     union all select $3::timestamptz, coalesce((select hosts from (${countsWhere("w.fleet = $1")}) c), '{}')
     order by at`,
    [fleet, from, now, VERSION_HISTORY.maxPoints],
  );
  return rows.map(({ at, hosts }) => ({ atMs: at.getTime(), hosts: new Map(Object.entries(hosts)) }));
}
