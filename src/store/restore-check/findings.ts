/** Reads which hosts report a newer state than the database has, and how many hosts were checked. */
import type { Findings } from "../../domain/restore/signs.ts";
import { credentialFleets } from "../auth/fleet-limit.ts";
import type { Db } from "../database.ts";

/**
 * SQL: whether the host's token is limited to some fleets. A deleted host counts as limited, or a team could make its
 * evidence affect other fleets by deleting hosts.
 */
const IS_LIMITED = `(a.uid is null or ${credentialFleets("a.credential")} is not null) as "isLimited"`;
const WITH_AGENT = "left join agents a on a.uid = x.host";
/** The fleets of sign `x`. A commit that the database had lost can move the host to another fleet again. */
export const SIGN_FLEETS = "array_remove(array[x.fleet, (select w.fleet from wanted w where w.host = x.host)], null)";

/** SQL: one sign for each fleet that has any. */
export const SUSPECT_FLEETS = `select f.name as fleet, min(x.detail) as detail
  from restore_signs x, unnest(${SIGN_FLEETS}) as f(name) group by 1 order by 1`;

export async function readFindings(db: Db): Promise<Findings> {
  const { rows: signs } = await db.query<Findings["signs"][number]>(
    `select ${SIGN_FLEETS} as fleets, x.kind, x.detail, ${IS_LIMITED} from restore_signs x ${WITH_AGENT} order by x.at, x.detail`,
  );
  const { rows: groups } = await db.query<Findings["groups"][number]>(
    `select x.fleet, ${IS_LIMITED}, count(distinct x.host)::int as hosts,
        count(distinct x.host) filter (where not x.is_continuous)::int as skipped from restore_baselines x ${WITH_AGENT}
      group by 1, 2 order by 1`,
  );
  return { signs, groups };
}

/** The fleets that have a host, connected or not. */
export async function readFleetsWithHosts(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ fleet: string }>("select distinct fleet from wanted where fleet is not null");
  return rows.map(({ fleet }) => fleet);
}
