/** Writes the attempts of a rollback. Each target's `from` becomes the state that its host returns to. */
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { describeOutcome } from "../../domain/explain/describe-outcome.ts";
import type { HostReturn } from "../../domain/rollout/plan-rollback.ts";
import { describeObstacle } from "../../domain/rollout/way-back.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { announce } from "../rollout/announce.ts";
import { ITS_TARGET } from "../rollout/counts.ts";
import { whyBlocked } from "../rollout/rollout-end.ts";
import { getRollout, readRollout, type RolloutName } from "../rollout/rollouts.ts";

const differs = (part: string, reported: string): string =>
  `(t.to_${part} is not null or t.back_${part} is not null) and coalesce(t.back_${part}, t.from_${part}) is not null
    and c.${reported} is distinct from coalesce(t.back_${part}, t.from_${part})`;
/** The collector `c` is not at the rollback target of `t`. */
const DIFFERS = `(${differs("version", "version")} or ${differs("config_hash", "remote_config_hash")}
  and c.remote_config_hash <> '\\x${BASE_CONFIG.hash}')`;
const CURRENT = `t.fleet = $1 and t.n = $2 and (a.fleet, a.n, a.host, a.attempt) = (t.fleet, t.n, t.host, t.attempt)
  and c.uid = t.host`;

/**
 * A host that the change made unhealthy would keep it until its deadline. Ends the health waits of this rollout, and those
 * that its attempts back are waiting for.
 */
export async function endHealthWaits(
  tx: Db,
  fleet: string,
  n: number,
  code: "rolled_back" | "superseded",
  now: Date,
): Promise<void> {
  await tx.query(
    `with waiting as materialized (
       select a.host from attempts a ${ITS_TARGET}
        where a.finished_at is null and a.phase = 'health_wait' and a.direction = 'forward' and a.step_back is null
          and (a.fleet, a.n) in (select fleet, n from attempt_counts where phase = 'health_wait' and direction = 'forward')
          and exists (select from agents c where c.uid = a.host and (c.version = t.to_version or c.remote_config_hash = t.to_config_hash) offset 0)
          and ((a.fleet, a.n) = ($1, $2) or exists (select from attempts b
            where (b.fleet, b.n, b.host) = ($1, $2, a.host) and (b.direction = 'back' and b.phase = 'pending') is true offset 0))),
     ended as (
       update attempts a set phase = 'cancelled', code = $3, since = $4, finished_at = $4
        where a.host = any(array(select host from waiting)) and a.phase = 'health_wait' and a.direction = 'forward' returning a.host)
     update offers set closed_at = $4, close_reason = 'its target was cancelled' where host = any(array(select host from ended)) and closed_at is null`,
    [fleet, n, code, now],
  );
}

/** Adds the hosts whose forward attempt was still open when the rollback began. Returns how many. */
export async function openBackAttempts(tx: Db, fleet: string, n: number, now: Date): Promise<number> {
  await endHealthWaits(tx, fleet, n, "rolled_back", now);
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
        where ${CURRENT} and a.direction = 'forward'
          and a.finished_at >= (select coalesce(reopened_at, '-infinity') from rollouts where fleet = $1 and n = $2)
          and (a.offered_at is not null and (a.phase = 'succeeded' or c.version = t.to_version or c.remote_config_hash = t.to_config_hash)
            or t.was_changed and ${DIFFERS} and coalesce(a.code, '') not in ('moved', 'deleted', 'superseded'))
          and t.host not in (select host from offers where closed_at is null)
        returning t.host, t.attempt, coalesce(a.wave, t.wave) as wave)
     insert into attempts (fleet, n, host, attempt, direction, wave, since, progress_at)
     select $1, $2, host, attempt, 'back', wave, $3, $3 from changed`,
    [fleet, n, now],
  );
  return rowCount ?? 0;
}

const returning = (part: string): string => `from_${part} = excluded.from_${part},
  back_${part} = excluded.back_${part},
  to_${part} = coalesce(t.to_${part}, case when t.back_${part} is not null then t.from_${part} end, excluded.to_${part})`;

/** Gives each host an attempt back, as a target of the last wave if it was none. One that cannot return ends at once. */
export async function openReturns(
  tx: Db,
  { fleet, n }: RolloutName,
  returns: readonly HostReturn[],
  newcomers: ReadonlySet<string>,
  now: Date,
): Promise<void> {
  const rows = returns.map(({ uid, hostName, runs, leaves, to, obstacle }, ord) => ({
    host: uid,
    hostName,
    ord,
    leaves,
    back: to,
    isNewcomer: newcomers.has(uid),
    stays: {
      version: leaves.version === null ? runs.version : to.version,
      config: leaves.config === null ? runs.config : to.config,
    },
    error: obstacle && describeObstacle(obstacle, to.version),
  }));
  await tx.query(
    `update attempts set phase = 'cancelled', code = 'rolled_back', since = $3, finished_at = $3
      where fleet = $1 and n = $2 and host = any($4::uuid[]) and phase = 'pending' and direction = 'forward'`,
    [fleet, n, now, rows.map(({ host }) => host)],
  );
  await tx.query(
    `with x as (
       select * from jsonb_to_recordset($4) as x(host uuid, "hostName" text, ord int, leaves jsonb, back jsonb, stays jsonb, "isNewcomer" boolean, error text)
        where host not in (select host from attempts where fleet = $1 and n = $2 and finished_at is null)),
     written as (
       insert into targets as t (fleet, n, host, host_name, ord, wave, joined, was_changed, is_newcomer, way_back,
         from_version, from_config_hash, to_version, to_config_hash, back_version, back_config_hash, unhealthy_before)
       select $1, $2, host, "hostName", ord + (select coalesce(max(ord) + 1, 0) from targets where fleet = $1 and n = $2),
           (select max(k) from waves where fleet = $1 and n = $2), true, true, "isNewcomer", case when error is null then 'yes' else 'no_way_back' end,
           stays->>'version', decode(stays->>'config', 'hex'), leaves->>'version', decode(leaves->>'config', 'hex'),
           back->>'version', decode(back->>'config', 'hex'), coalesce((select unhealthy_components from agents where uid = x.host), '{}') from x
       on conflict (fleet, n, host) do update set attempt = t.attempt + 1, was_changed = true, way_back = excluded.way_back,
         ${returning("version")}, ${returning("config_hash")}
       returning host, attempt, wave)
     insert into attempts (fleet, n, host, attempt, direction, wave, since, progress_at, phase, code, error, finished_at)
     select $1, $2, host, attempt, 'back', wave, $3, $3, case when error is null then 'pending' else 'cancelled' end,
         case when error is not null then 'no_way_back' end, coalesce(error, ''), case when error is not null then $3::timestamptz end
       from (select *, $5::jsonb->>host::text as error from written) w`,
    [
      fleet,
      n,
      now,
      jsonb(rows),
      jsonb(Object.fromEntries(rows.flatMap(({ host, error }) => (error === null ? [] : [[host, error]])))),
    ],
  );
}

/** Counts hosts that reported their previous state after their rollback had ended, and corrects its reason. */
export async function recordReturns(
  tx: Db,
  returned: readonly (RolloutName & { host: string })[],
  now: Date,
): Promise<void> {
  for (const [first, ...others] of Map.groupBy(returned, ({ fleet, n }) => `${fleet}/${n}`).values()) {
    if (first === undefined || (await readRollout(tx, first.fleet, first.n, "update"))?.state !== "rolled_back")
      continue;
    const { fleet, n } = first;
    const { rowCount } = await tx.query(
      `with t as (update targets set attempt = attempt + 1
         where fleet = $1 and n = $2 and host in (select uid from agents where uid = any($4::uuid[]) and healthy) returning host, attempt, wave)
       insert into attempts (fleet, n, host, attempt, direction, wave, phase, since, progress_at, finished_at, ran_version)
       select $1, $2, host, attempt, 'back', wave, 'succeeded', $3, $3, $3, (select version from agents where uid = t.host) from t`,
      [fleet, n, now, [first, ...others].map(({ host }) => host)],
    );
    const ended = rowCount === 0 ? undefined : await getRollout(tx, fleet, n);
    if (ended === undefined) continue;
    const reason = describeOutcome(ended, "rolled_back");
    await tx.query(
      `with shown as (update rollouts set reason = $3 where fleet = $1 and n = $2)
       update fleets set held = held || jsonb_build_object('because', $4::text) where name = $1 and (held->>'n')::int = $2`,
      [fleet, n, reason, whyBlocked(n, "rolled_back", reason)],
    );
    await announce(tx, fleet, n, "rolled_back");
  }
}
