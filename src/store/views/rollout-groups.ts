/** Counts a rollout's finished targets by cause, and those that cannot be rolled back. */
import type { EndCount } from "../../domain/explain/explain-groups.ts";
import type { Db } from "../database.ts";
import { ITS_TARGET, NOTABLE_ATTEMPT } from "../rollout/counts.ts";

/** How many host names are listed per group. */
export const NAMED_HOSTS = 20;

/** The outcomes of current attempts that did not succeed, or whose host became unhealthy afterward. */
export async function readEnds(db: Db, fleet: string, n: number): Promise<EndCount[]> {
  const { rows } = await db.query<EndCount>(
    `select a.phase, a.direction, a.failure_class as "failureClass", a.code, count(*)::int as count,
        coalesce(min(nullif(a.error, '')), '') as example, (array_agg(t.host_name order by t.ord))[1:${NAMED_HOSTS}] as hosts
       from attempts a ${ITS_TARGET}
      where a.fleet = $1 and a.n = $2 and ${NOTABLE_ATTEMPT} and a.finished_at is not null
        and (a.phase <> 'succeeded' or a.failure_class is not null)
      group by a.phase, a.direction, a.failure_class, a.code`,
    [fleet, n],
  );
  return rows;
}

export type NoRollbackTarget = { code: string; count: number; hosts: string[] };

/** Targets that the server could not roll back, with the reason code. Shown before a rollback is requested. */
export async function readWithoutRollbackTarget(db: Db, fleet: string, n: number): Promise<NoRollbackTarget[]> {
  const { rows } = await db.query<NoRollbackTarget>(
    `select c.way_back as code, sum(c.count)::int as count, array(select host_name from targets t
          where t.fleet = $1 and t.n = $2 and t.way_back = c.way_back and t.way_back <> 'yes' order by t.ord limit ${NAMED_HOSTS}) as hosts
       from target_counts c where c.fleet = $1 and c.n = $2 and c.way_back <> 'yes'
      group by c.way_back having sum(c.count) > 0 order by c.way_back`,
    [fleet, n],
  );
  return rows;
}
