/** Reads the counts that triggers keep (migration 0069). Their cost does not grow with the number of hosts. */
import { isInFlight, PHASES, type Direction, type Phase } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";

/** SQL: attempt `a` failed, was cancelled, regressed, or was a rollback. The condition matches a partial index. */
export const NOTABLE_ATTEMPT = `(a.phase in ('failed', 'rolled_back', 'cancelled') or a.regressed_at is not null
  or a.phase = 'succeeded' and (a.direction = 'back' or a.failure_class is not null))`;

/** The in-flight phases as an SQL list, which lets the index of open attempts skip the pending ones. */
export const IN_FLIGHT_PHASES = `(${PHASES.filter(isInFlight)
  .map((phase) => `'${phase}'`)
  .join(", ")})`;

/** SQL: an attempt of any rollout is in flight on the host with this UID. */
export const hasAttemptInFlight = (host: string): string =>
  `((select bool_or(o.finished_at is null and o.phase <> 'pending') from attempts o where o.host = ${host}) is true)`;

/** Joins the current attempt `a` to each target `t`, and the reverse. A plain join can be quadratic: see store/statistics. */
export const ITS_ATTEMPT = `cross join lateral (select * from attempts
  where fleet = t.fleet and n = t.n and host = t.host and attempt = t.attempt offset 0) a`;
export const ITS_TARGET = `cross join lateral (select * from targets
  where fleet = a.fleet and n = a.n and host = a.host and attempt = a.attempt offset 0) t`;

/** If `k` is null, the scope is the entire rollout. */
export type WaveScope = { fleet: string; n: number; k: number | null; direction: Direction };

/** Counts the current attempts by phase. Empty phases are omitted. */
export async function countByPhase(db: Db, at: WaveScope): Promise<Partial<Record<Phase, number>>> {
  const { rows } = await db.query<{ phase: Phase; count: number }>(
    `select phase, sum(count)::int as count from attempt_counts
      where fleet = $1 and n = $2 and direction = $3 and coalesce(wave = $4, $4::int is null) group by 1 having sum(count) > 0`,
    [at.fleet, at.n, at.direction, at.k],
  );
  return Object.fromEntries(rows.map((row) => [row.phase, row.count]));
}

/** Targets whose rollback succeeded, and those whose rollback ended otherwise. */
export type RollbackCounts = { back: number; notRolledBack: number };
const UNSUCCESSFUL = "phase in ('failed', 'rolled_back', 'cancelled')";
/**
 * SQL: the host of attempt `l` no longer has the change, although the attempt did not succeed. It has left or was deleted,
 * it runs the earlier state and is as unhealthy as before, or the rollback of an earlier rollout has returned it.
 */
const NEEDS_NO_RETURN = `(l.code = 'left' or (select l.failure_class = 'already_unhealthy' and g.version = coalesce(t.from_version, g.version)
      and (t.to_config_hash is null or g.remote_config_hash = t.from_config_hash)
    from agents g, targets t where g.uid = l.host and (t.fleet, t.n, t.host) = (l.fleet, l.n, l.host))
  or not exists (select from agents where uid = l.host)
  or (select bool_or(b.direction = 'back' and b.phase = 'succeeded' and b.since > l.since
      and b.fleet || '/' || b.n = (select undone_by from rollouts where (fleet, n) = (l.fleet, l.n)))
    from attempts b where b.host = l.host))`;
/** SQL: the attempts of this row of `attempts` or `attempt_counts` were to return their hosts, and did not. */
const missedReturn = (of: string): string => `(${of}.${UNSUCCESSFUL} and (${of}.direction = 'back'
  or ${of}.phase <> 'cancelled' and (select is_revert from rollouts v where (v.fleet, v.n) = (${of}.fleet, ${of}.n))))`;
/** Selects `RollbackCounts` from rows `c` of `attempt_counts`. A revert counts like a rollback. */
export const ROLLBACK_COUNTS = `coalesce(sum(count) filter (where direction = 'back' and phase = 'succeeded'), 0)::int as back,
  coalesce(sum(count) filter (where ${missedReturn("c")}), 0)::int
    - case when bool_or(${missedReturn("c")}) then (select count(*)::int from attempts l
        where (l.fleet, l.n) = (min(c.fleet), min(c.n)) and coalesce(l.wave, -1) = any(array_agg(coalesce(c.wave, -1)))
          and l.phase = any(array_agg(c.phase)) and ${missedReturn("l")} and not l.is_replaced and ${NEEDS_NO_RETURN}) else 0 end as "notRolledBack"`;

/**
 * Pending attempts of rollout `$1`/`$2` whose host is not connected, by wave and direction. It starts from the offline
 * collectors of all fleets or from the pending attempts, whichever are fewer.
 */
export const OFFLINE_BY_WAVE = `
  with pending as (select coalesce(sum(count), 0) as count from attempt_counts where fleet = $1 and n = $2 and phase = 'pending'),
    offline as materialized (select uid from agents where not connected and kind <> 'updater' limit (select count from pending)),
    fewer as (select (select count(*) from offline) < (select count from pending) as is_offline)
  select wave, direction, sum(count) as count from (
      select a.* from offline c cross join lateral (select wave, direction, count(*) from attempts
          where (fleet, n, host) = ($1, $2, c.uid) and not is_replaced and phase = 'pending' group by 1, 2) a
        where (select is_offline from fewer)
      union all
      select a.wave, a.direction, 1 from attempts a
        where not (select is_offline from fewer) and a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending'
          and (select not connected from agents where uid = a.host)) x
    group by 1, 2`;

/**
 * SQL: the number of targets of rollout `$1`/`$2` whose wave and direction meet `condition`, without those that are
 * cancelled or wait offline. These cannot fail, so they must not raise the number of failures that a percentage allows.
 */
export const reachableTargets = (condition: string): string =>
  `((select coalesce(sum(count), 0) from attempt_counts where fleet = $1 and n = $2 and phase <> 'cancelled' and ${condition})
    - (select coalesce(sum(count), 0) from (${OFFLINE_BY_WAVE}) offline where ${condition}))::int`;

/**
 * SQL: the number of hosts in wave `v` of rollout `$1`/`$2`. The `size` column is not enough, because after a retry it
 * counts only the retried hosts.
 */
export const WAVE_SIZE = `greatest(least(v.size, ${reachableTargets("wave = v.k")}), (select sum(count) from attempt_counts
  where (fleet, n, wave) = (v.fleet, v.n, v.k) and direction = 'forward' and phase = 'succeeded'), 1)::int`;

/** SQL: the targets of rollout `of` that became unhealthy after their update and still count as failures. */
export const regressedTargets = (of: string, condition = "true"): string =>
  `(select count(*)::int from attempts g where (g.fleet, g.n) = (${of}.fleet, ${of}.n) and g.regressed_at is not null
    and not g.is_replaced and g.phase = 'succeeded' and ${condition})`;

/** SQL: the updated targets in the wave of row `of` whose data flow is in doubt. */
export const unconfirmedTargets = (of: string): string =>
  `(select count(*)::int from flow_checks f join attempts g using (fleet, n, host)
     where (f.fleet, f.n, f.wave) = (${of}.fleet, ${of}.n, ${of}.wave) and f.state in ('backend', 'unconfirmed')
       and g.direction = 'forward' and g.phase = 'succeeded' and not g.is_replaced and g.regressed_at is null)`;
