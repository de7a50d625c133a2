/** Counts per wave for the rollout page, beyond the phase counts, in one statement. */
import type { Db } from "../database.ts";
import { MAY_RETRY } from "../rollout/rollouts.ts";

/**
 * Whether the threshold counts attempt `a`: failed, rolled back by the host, or unhealthy during its wave's bake time.
 * Withdrawn and moved hosts are not failures.
 */
export const IS_FAILURE = `(a.phase in ('failed', 'rolled_back') or a.regressed_at is not null)
  and coalesce(a.failure_class, '') <> 'withdrawn' and a.code is distinct from 'moved'`;

export type WaveFacts = {
  wave: number | null;
  /** Pending, and its host is not connected. */
  offline: number;
  /** Targets that stand as failures now. */
  failures: number;
  /** Those that the threshold counts: the failures since the last resume. */
  counted: number;
  regressed: number;
  /** Hosts whose rollback succeeded. Their phase is `succeeded`. */
  back: number;
  /** In play and in a wave; in none yet; in none yet and joined after the plan. */
  taken: number;
  free: number;
  freeJoined: number;
  /** Updated targets that the server cannot roll back. */
  noWayBack: number;
  /** When the last one in flight ends at the latest; null: none is, or it has no deadline. */
  inFlightUntil: Date | null;
  /** When the backoff of the last one that `retry` would try again is over; null: none has any. */
  retryFrom: Date | null;
};

type Of = { fleet: string; n: number; failuresFrom: Date | null; ending: string | null };

/** `failuresFrom`: where the counts of the threshold begin. */
export async function readWaveFacts(db: Db, { fleet, n, failuresFrom, ending }: Of, now: Date): Promise<WaveFacts[]> {
  const inPlay = "a.phase <> 'cancelled'";
  const { rows } = await db.query<WaveFacts>(
    `select a.wave, count(*) filter (where a.phase = 'pending' and not coalesce(g.connected, false))::int as offline,
        count(*) filter (where ${IS_FAILURE})::int as failures,
        count(*) filter (where ${IS_FAILURE} and a.direction = $4 and coalesce(a.regressed_at, a.finished_at) > $3)::int as counted,
        count(*) filter (where a.regressed_at is not null)::int as regressed,
        count(*) filter (where a.direction = 'back' and a.phase = 'succeeded')::int as back,
        count(*) filter (where ${inPlay} and t.wave is not null and not t.joined)::int as taken,
        count(*) filter (where ${inPlay} and t.wave is null and not t.joined)::int as free,
        count(*) filter (where ${inPlay} and t.wave is null and t.joined)::int as "freeJoined",
        count(*) filter (where t.way_back <> 'yes' and a.offered_at is not null
          and not (a.direction = 'back' and a.phase = 'succeeded') and a.phase not in ('rolled_back', 'cancelled'))::int
          as "noWayBack",
        max(a.deadline_at) filter (where a.finished_at is null and a.phase <> 'pending') as "inFlightUntil",
        max(a.not_before) filter (where a.not_before > $5 and a.finished_at is not null
          and not (a.direction = 'forward' and a.phase = 'succeeded') and ${MAY_RETRY}) as "retryFrom"
       from targets t join attempts a using (fleet, n, host, attempt) left join agents g on g.uid = t.host
      where t.fleet = $1 and t.n = $2 group by a.wave`,
    [fleet, n, failuresFrom ?? "-infinity", ending === "rollback" ? "back" : "forward", now],
  );
  return rows;
}
