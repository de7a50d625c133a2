/** Counts per wave for the rollout page, beyond the phase counts, in one statement. */
import { indexTransaction, type Pool } from "../database.ts";
import { IN_FLIGHT_PHASES, ITS_TARGET, NOTABLE_ATTEMPT, OFFLINE_BY_WAVE } from "../rollout/counts.ts";
import { COUNTS_AGAINST_CHANGE } from "../rollout/rollout-state.ts";
import { MAY_RETRY } from "../rollout/rollouts.ts";

/**
 * Whether the threshold counts attempt `a`: failed, rolled back by the host, or unhealthy during its wave's bake time.
 * Withdrawn and moved hosts are not failures.
 */
export const IS_FAILURE = `(a.phase in ('failed', 'rolled_back') or a.regressed_at is not null)
  and coalesce(a.failure_class, '') <> 'withdrawn' and a.code is distinct from 'moved'`;

export type WaveFacts = {
  wave: number | null;
  /** Pending targets whose host is not connected. */
  offline: number;
  /** Targets that currently count as failed. */
  failures: number;
  /** The failures since the last resume, which count toward the threshold. */
  counted: number;
  /**
   * Targets that are not cancelled. `taken`: planned and in a wave. `free`: planned and in no wave yet. `freeJoined`:
   * joined after planning and in no wave yet.
   */
  taken: number;
  free: number;
  freeJoined: number;
  /** Updated targets that the server cannot roll back. */
  noWayBack: number;
  /** The latest deadline among the attempts in flight. Null if there are none, or none has a deadline. */
  inFlightUntil: Date | null;
  /** When the last backoff ends among the targets that `retry` would try again. Null if none is backing off. */
  retryFrom: Date | null;
};

type Of = { fleet: string; n: number; failuresFrom: Date | null; ending: string | null };

/** `$1` fleet, `$2` n, `$3` where the threshold's count begins, `$4` its direction, `$5` now. Waves are joined as `k`. */
const WAVE_FACTS = `
  with counted as (
      select wave, coalesce(wave, -1) as k,
          coalesce(sum(count) filter (where phase <> 'cancelled' and not target_joined), 0) as planned,
          coalesce(sum(count) filter (where phase <> 'cancelled' and target_joined), 0) as joined,
          coalesce(sum(count) filter (where lacks_way_back and was_offered and phase not in ('rolled_back', 'cancelled')
            and not (direction = 'back' and phase = 'succeeded')), 0) as no_way_back
        from attempt_counts where fleet = $1 and n = $2 group by wave having sum(count) > 0),
    ended as (
      select coalesce(a.wave, -1) as k, count(*) filter (where ${IS_FAILURE}) as failures,
          count(*) filter (where ${IS_FAILURE} and ${COUNTS_AGAINST_CHANGE} and a.direction = $4 and coalesce(a.regressed_at, a.finished_at) > $3) as counted,
          max(a.not_before) filter (where a.not_before > $5 and a.finished_at is not null
            and not (a.direction = 'forward' and a.phase = 'succeeded') and ${MAY_RETRY}) as retry_from
        from attempts a ${ITS_TARGET} where a.fleet = $1 and a.n = $2 and ${NOTABLE_ATTEMPT} group by 1),
    in_flight as (
      select coalesce(wave, -1) as k, max(deadline_at) as until from attempts
       where fleet = $1 and n = $2 and finished_at is null and phase in ${IN_FLIGHT_PHASES} group by 1),
    offline as (select coalesce(wave, -1) as k, sum(count) as count from (${OFFLINE_BY_WAVE}) x group by 1)
  select c.wave, coalesce(o.count, 0)::int as offline, coalesce(e.failures, 0)::int as failures,
      coalesce(e.counted, 0)::int as counted,
      case when c.wave is null then 0 else c.planned end::int as taken,
      case when c.wave is null then c.planned else 0 end::int as free,
      case when c.wave is null then c.joined else 0 end::int as "freeJoined",
      c.no_way_back::int as "noWayBack", f.until as "inFlightUntil", e.retry_from as "retryFrom"
    from counted c left join ended e using (k) left join in_flight f using (k)
      left join offline o using (k)`;

/**
 * Reads the counts that triggers maintain, plus the few attempts that need more detail. Only failures after
 * `failuresFrom` count toward the threshold.
 */
export async function readWaveFacts(
  pool: Pool,
  { fleet, n, failuresFrom, ending }: Of,
  now: Date,
): Promise<WaveFacts[]> {
  const values = [fleet, n, failuresFrom ?? "-infinity", ending === "rollback" ? "back" : "forward", now];
  return (await indexTransaction(pool, (tx) => tx.query<WaveFacts>(WAVE_FACTS, values))).rows;
}
