/** The hosts of each fleet that lack their desired state or do not deliver, counted in the database. */
import { STARTING_MS, type NewHostGap } from "../../domain/first-install/starting.ts";
import { NOT_AS_WANTED } from "../agent/agent-list.ts";
import { IS_HEALTHY_AGENT } from "../agent/is-healthy.ts";
import { REFUSAL } from "../auth/refusal.ts";
import type { Db } from "../database.ts";
import { isNotDelivering } from "../data-flow/flow-reports.ts";

export type FleetGap = NewHostGap & { fleet: string };

/**
 * Fleets with an unfinished rollout are left out: the rollout is the reason, and all their hosts would be read.
 * `is true` rules out the primary key of `attempts`, which would read the whole fleet for each host.
 */
export async function countGaps(db: Db, now: Date): Promise<FleetGap[]> {
  const { rows } = await db.query<FleetGap>(
    `with gaps as materialized (select w.fleet, a.host_name, case
           when t.phase <> 'pending' and t.finished_at is null then array['updating']
           when not a.connected then array[case when ${REFUSAL} is null then 'offline' else 'credential' end]
           when w.render_error is not null then array['render_failed', null, w.render_error]
           when t.phase = 'pending' then array['waiting', null, (select reason from rollouts r where (r.fleet, r.n) = (w.fleet, t.n))]
           when t.phase in ('failed', 'rolled_back') then array['failed', t.code, t.error]
           when w.left_code is not null then array['skipped', w.left_code, w.left_note]
           when t.phase = 'cancelled' then array['failed', t.code, t.error]
           else array['unplanned'] end as why,
           case when a.applied_config_hash is null and a.first_seen_at > $1 then ${IS_HEALTHY_AGENT} end as is_new_healthy
         from agents a join wanted w on w.host = a.uid
           left join lateral (select n, phase, code, error, finished_at from attempts where host = a.uid and (fleet = w.fleet) is true
             order by finished_at desc nulls first limit 1) t on true
        where ${NOT_AS_WANTED} and w.fleet not in (select fleet from rollouts where kind = 'change' and next_fleet_n is null and finished_at is null))
     select fleet, why[1] as cause, why[2] as code, count(*)::int as hosts, min(host_name) as example,
        coalesce((array_agg(why[3] order by host_name))[1], '') as note,
        count(is_new_healthy)::int as "newHosts", count(*) filter (where not is_new_healthy)::int as "newUnhealthy"
       from gaps group by 1, 2, 3 order by 1, 4 desc, 2, 3`,
    [new Date(now.getTime() - STARTING_MS)],
  );
  return rows;
}

/** `fleet` is null for unassigned hosts. */
export type Stalls = { fleet: string | null; hosts: number; since: Date };

export async function countStalls(db: Db): Promise<Stalls[]> {
  const { rows } = await db.query<Stalls>(
    `select w.fleet, count(*)::int as hosts, min(h.stalled_since) as since
       from flow_hosts h join agents a on a.uid = h.host left join wanted w on w.host = h.host
      where a.connected and ${isNotDelivering("h")} group by 1`,
  );
  return rows;
}

/** The reason for each paused catch-up, by fleet. */
export async function readPausedCatchUps(db: Db): Promise<Map<string, string>> {
  const { rows } = await db.query<{ fleet: string; reason: string }>(
    "select fleet, reason from rollouts where n = 0 and finished_at is null and state = 'paused'",
  );
  return new Map(rows.map(({ fleet, reason }) => [fleet, reason]));
}
