/** Counts hosts whose attempt failed before it changed them. A rollback still covers them, but they do not have the change. */
import type { Db } from "../database.ts";
import { ITS_TARGET, NOTABLE_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

export type Untouched = { count: number; noWayBack: number };

/** After a timeout or a failed rollback, the host's last report proves nothing, unless no offer left the server. */
export async function countUntouched(db: Db, { fleet, n }: RolloutName): Promise<Untouched> {
  const { rows } = await db.query<Untouched>(
    `select count(*)::int as count, count(*) filter (where a.lacks_way_back)::int as "noWayBack"
       from attempts a ${ITS_TARGET}
      where a.fleet = $1 and a.n = $2 and ${NOTABLE_ATTEMPT} and a.phase = 'failed' and a.direction = 'forward'
        and a.offered_at is not null and not t.was_changed
        and (select version = t.to_version or remote_config_hash = t.to_config_hash from agents where uid = a.host) is not true
        and (a.failure_class not in ('timeout', 'no_data', 'rollback_failed') or (select bool_and(sent_at is null and job is null)
          from offers o where (o.fleet, o.n, o.host, o.attempt) = (a.fleet, a.n, a.host, a.attempt)))`,
    [fleet, n],
  );
  return rows[0] ?? { count: 0, noWayBack: 0 };
}
