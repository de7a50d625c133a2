/** Reads the counts that triggers keep (migration 0069). Their cost does not grow with the number of hosts. */
import { isInFlight, PHASES, type Direction, type Phase } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";

/** Attempts `a` that ended otherwise than in a lasting forward success. A partial index has them. */
export const NOTABLE_ATTEMPT = `(a.phase in ('failed', 'rolled_back', 'cancelled') or a.regressed_at is not null
  or a.phase = 'succeeded' and (a.direction = 'back' or a.failure_class is not null))`;

/** As a list, so that the index of open attempts skips the pending ones. */
export const IN_FLIGHT_PHASES = `(${PHASES.filter(isInFlight)
  .map((phase) => `'${phase}'`)
  .join(", ")})`;

/** Joins the current attempt `a` to each target `t`, and the reverse. Why `offset 0`: store/statistics. */
export const ITS_ATTEMPT = `cross join lateral (select * from attempts
  where fleet = t.fleet and n = t.n and host = t.host and attempt = t.attempt offset 0) a`;
export const ITS_TARGET = `cross join lateral (select * from targets
  where fleet = a.fleet and n = a.n and host = a.host and attempt = a.attempt offset 0) t`;

/** `k` null: the whole rollout. */
export type WaveScope = { fleet: string; n: number; k: number | null; direction: Direction };

/** Current attempts by phase. Phases without any are absent. */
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
/** Selects `RollbackCounts` from rows of `attempt_counts`. */
export const ROLLBACK_COUNTS = `coalesce(sum(count) filter (where direction = 'back' and phase = 'succeeded'), 0)::int as back,
  coalesce(sum(count) filter (where direction = 'back' and phase in ('failed', 'rolled_back', 'cancelled')), 0)::int as "notRolledBack"`;

/** The hosts of wave `v`. After a retry, its own `size` counts only the retried ones. */
export const WAVE_SIZE = `greatest(v.size, (select sum(count) from attempt_counts
  where (fleet, n, wave) = (v.fleet, v.n, v.k) and direction = 'forward' and phase = 'succeeded'), 1)::int`;
