/** Which hosts a rollback returns, and where to. */
import type { Db } from "../database.ts";

const differs = (part: string, reported: string): string =>
  `(t.to_${part} is not null or t.back_${part} is not null) and coalesce(t.back_${part}, t.from_${part}) is not null
    and c.${reported} is distinct from coalesce(t.back_${part}, t.from_${part})`;
/** The collector `c` is not at the rollback target of `t`. */
const DIFFERS = `(${differs("version", "version")} or ${differs("config_hash", "remote_config_hash")})`;
const CURRENT = `t.fleet = $1 and t.n = $2 and (a.fleet, a.n, a.host, a.attempt) = (t.fleet, t.n, t.host, t.attempt)
  and c.uid = t.host`;

/**
 * Opens an attempt back for every host that this rollout, or an unfinished one before it, has changed. Hosts in flight follow
 * when they have ended. The target's `from` becomes the rollback target, which is where an attempt back leads. Returns how many.
 */
export async function openBackAttempts(tx: Db, fleet: string, n: number, now: Date): Promise<number> {
  await tx.query(
    `update attempts a set phase = 'cancelled', code = 'rolled_back', since = $3, finished_at = $3 from targets t, agents c
      where ${CURRENT} and t.was_changed and a.direction = 'forward' and a.phase = 'pending' and ${DIFFERS}`,
    [fleet, n, now],
  );
  const { rowCount } = await tx.query(
    `with changed as (
       update targets t set attempt = t.attempt + 1,
           from_version = coalesce(t.back_version, t.from_version),
           to_version = coalesce(t.to_version, case when t.back_version is not null then t.from_version end),
           from_config_hash = coalesce(t.back_config_hash, t.from_config_hash),
           to_config_hash = coalesce(t.to_config_hash, case when t.back_config_hash is not null then t.from_config_hash end)
         from attempts a, agents c
        where ${CURRENT} and a.finished_at is not null
          and (a.direction = 'forward' and a.offered_at is not null
              and (a.phase = 'succeeded' or c.version = t.to_version or c.remote_config_hash = t.to_config_hash)
            or ${DIFFERS} and coalesce(a.code, '') not in ('moved', 'deleted', 'superseded')
              and case when a.direction = 'forward' then t.was_changed else a.phase <> 'succeeded'
                and a.finished_at < (select (ended_by->>'at')::timestamptz from rollouts where fleet = $1 and n = $2) end)
          and t.host not in (select host from offers where closed_at is null)
        returning t.host, t.attempt, coalesce(a.wave, t.wave) as wave)
     insert into attempts (fleet, n, host, attempt, direction, wave, since, progress_at)
     select $1, $2, host, attempt, 'back', wave, $3, $3 from changed`,
    [fleet, n, now],
  );
  return rowCount ?? 0;
}
