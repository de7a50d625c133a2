/** Follows the health and the connection of the hosts that open rollouts have updated. */
import {
  hasRegressed,
  observeCondition,
  GRACE_MS,
  UNHEALTHY_FOR_MS,
  type Condition,
  type HostTroubles,
  type HostWatch,
  type UnwellHosts,
} from "../../domain/rollout/host-watch.ts";
import { hasDeparted } from "../agent/departures.ts";
import { changeAttempts } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { hasAttemptInFlight, WAVE_SIZE } from "./counts.ts";
import { recordHosts } from "./decisions.ts";
import { bakeAfterGrace, IS_HEALTHY } from "./evidence.ts";
import type { RolloutName } from "./rollout-name.ts";
import { IS_LOCKED_OUT } from "./deserted-waves.ts";

/**
 * SQL for the condition of target `t`. A host that has moved, has left, was deleted or revoked, or is busy with
 * another attempt counts as healthy, because it is no evidence about this rollout.
 */
const CONDITION = `case when c.uid is null or (a.direction, a.phase) <> ('forward', 'succeeded') or a.regressed_at is not null
    or ${hasDeparted("a.host")} or (select fleet from wanted where host = a.host) is distinct from a.fleet
    or ${hasAttemptInFlight("a.host")} or ${IS_LOCKED_OUT} then 'healthy'
  when not c.connected then 'offline' when ${IS_HEALTHY} then 'healthy' else 'unhealthy' end`;
const SEEMS_UNWELL = "(not c.connected or not c.healthy or c.unhealthy_components <> '{}')";

/** A CTE with the current condition of each target in `x`. */
const OBSERVED = `observed as materialized (select fleet, n, host, attempt, a.wave, ${CONDITION} as condition
  from x join targets t using (fleet, n, host) join attempts a using (fleet, n, host, attempt) left join agents c on c.uid = host)`;
/**
 * The observed targets `s` whose watch `h` is out of date. A host that has been unhealthy since `$1` or earlier has
 * regressed.
 */
const OUTDATED = `from observed s left join host_watches h using (fleet, n, host)
  where s.condition <> coalesce(h.condition, 'healthy') or s.condition = 'unhealthy' and h.since <= $1`;
const lastingSince = (now: Date): Date => new Date(now.getTime() - UNHEALTHY_FOR_MS);

/**
 * Finds the open rollouts and hosts that need `updateWatches`, optionally only among `hosts`. The query starts from
 * unhealthy and offline hosts, which are few.
 */
export async function findOutdatedWatches(
  db: Db,
  now: Date,
  hosts?: readonly string[],
  only?: RolloutName,
): Promise<(RolloutName & { hosts: string[] })[]> {
  const agents = hosts === undefined ? "agents c" : "unnest((select $4::uuid[])) as u(uid) join agents c using (uid)";
  const { rows } = await db.query<RolloutName & { hosts: string[] }>(
    `with open as materialized (select fleet, n from rollouts where finished_at is null and ending is null and n > 0
         and ($2::text is null or (fleet, n) = ($2, $3::int))),
       unwell as materialized (select c.uid as host, (select fleet from wanted where host = c.uid)
         from ${agents} where exists (select from open) and ${SEEMS_UNWELL}),
       x as (select fleet, n, host from unwell join open using (fleet)
             union select fleet, n, host from open join host_watches using (fleet, n)
              where condition <> 'healthy' ${hosts === undefined ? "" : "and host = any($4)"}),
       ${OBSERVED}
     select fleet, n, array_agg(host) as hosts ${OUTDATED} group by 1, 2`,
    [lastingSince(now), only?.fleet ?? null, only?.n ?? null, ...(hosts === undefined ? [] : [hosts])],
  );
  return rows;
}

type Observed = { host: string; attempt: number; wave: number | null; condition: Condition; before: HostWatch | null };

/**
 * Records the condition of `hosts`, or of all updated hosts, and marks regressions: they count toward the threshold,
 * but the attempt's phase does not change. Returns the waves with new regressions. Call it with the rollout's row
 * locked.
 */
export async function updateWatches(
  tx: Db,
  { fleet, n }: RolloutName,
  now: Date,
  hosts?: readonly string[],
): Promise<Set<number | null>> {
  const candidates =
    hosts === undefined
      ? `select fleet, n, host from attempts a where fleet = $2 and n = $3 and phase = 'succeeded'
           and (select ${SEEMS_UNWELL} from agents c where c.uid = a.host)
         union select fleet, n, host from host_watches where fleet = $2 and n = $3 and condition <> 'healthy'`
      : "select $2::text as fleet, $3::int as n, unnest((select $4::uuid[])) as host";
  const { rows } = await tx.query<Observed>(
    `with x as (${candidates}), ${OBSERVED}
     select host, s.attempt, s.wave, s.condition, case when h.attempt = s.attempt then jsonb_build_object(
       'condition', h.condition, 'sinceMs', extract(epoch from h.since) * 1000, 'spellsMs', h.spells_ms) end as before ${OUTDATED}`,
    [lastingSince(now), fleet, n, ...(hosts === undefined ? [] : [hosts])],
  );
  const watches = rows.map(({ before, condition, ...row }) => {
    const watch = observeCondition(before ?? undefined, condition, now.getTime());
    return { ...row, ...watch, isRegressed: hasRegressed(watch, now.getTime()) };
  });
  if (watches.length > 0)
    await tx.query(
      `with x as (select * from jsonb_to_recordset($3)
           as x(host uuid, attempt int, wave int, condition text, "sinceMs" float8, "spellsMs" float8[], "isRegressed" boolean))
       insert into host_watches (fleet, n, host, attempt, wave, condition, since, spells_ms)
       select $1, $2, host, attempt, wave, case when "isRegressed" then 'healthy' else condition end, to_timestamp("sinceMs" / 1000), "spellsMs" from x
       on conflict (fleet, n, host) do update set (attempt, wave, condition, since, spells_ms, is_accepted) =
         (excluded.attempt, excluded.wave, excluded.condition, excluded.since, excluded.spells_ms, false)`,
      [fleet, n, jsonb(watches)],
    );
  const regressed = watches.flatMap(({ host, isRegressed }) => (isRegressed ? host : []));
  await changeAttempts(tx, { fleet, n }, regressed, { is: "regressed" }, now);
  await recordHosts(tx, { fleet, n }, "failure", regressed, now);
  return new Set(watches.flatMap(({ isRegressed, wave }) => (isRegressed ? [wave] : [])));
}

/** Counts unhealthy and offline updated hosts by wave. Waves without any are omitted. */
export async function readUnwellHosts(db: Db, { fleet, n }: RolloutName, now: Date): Promise<UnwellHosts[]> {
  const { rows } = await db.query<UnwellHosts>(
    `select v.name as wave, x.unhealthy, x.offline, x.gone, ${WAVE_SIZE} as size,
        case when x.offline = 0 then 0 else (select coalesce(avg((not c.connected)::int), 0)::float8
          from (select host from wanted w where w.fleet = $1 and not ${hasDeparted("w.host")} and (select bool_and(a.phase in ('pending', 'cancelled'))
                  from attempts a where (a.fleet, a.n, a.host) = ($1, $2, w.host)) is not false limit ${COMPARED_HOSTS}) w
            join agents c on c.uid = w.host
          where c.connected or c.last_seen_at > v.started_at) end as "othersOfflineShare"
       from (select wave, count(*) filter (where condition = 'unhealthy')::int as unhealthy,
                 count(*) filter (where condition = 'offline')::int as offline,
                 count(*) filter (where condition = 'offline' and since <= $3)::int as gone
               from host_watches where fleet = $1 and n = $2 and condition <> 'healthy' and not is_accepted group by 1) x
         join waves v on (v.fleet, v.n, v.k) = ($1, $2, x.wave) order by v.k`,
    [fleet, n, new Date(now.getTime() - GRACE_MS)],
  );
  return rows;
}
const COMPARED_HOSTS = 200;

export async function readTroubles(db: Db, { fleet, n }: RolloutName): Promise<HostTroubles | undefined> {
  const { rows } = await db.query<HostTroubles>(
    `select count(*) filter (where condition = 'unhealthy')::int as unhealthy, count(*) filter (where condition = 'offline')::int as offline,
        (select count(*)::int from attempts where fleet = $1 and n = $2 and regressed_at is not null and not is_replaced) as regressed
       from host_watches where fleet = $1 and n = $2`,
    [fleet, n],
  );
  return rows[0];
}

/** For `resume`: accepts the hosts that are offline now. Hosts that go offline later count again. */
export async function acceptOfflineHosts(tx: Db, { fleet, n }: RolloutName): Promise<void> {
  await tx.query("update rollouts set attrition = null where fleet = $1 and n = $2", [fleet, n]);
  await tx.query("update host_watches set is_accepted = true where fleet = $1 and n = $2 and condition = 'offline'", [
    fleet,
    n,
  ]);
}

/** For a worker that has just started: the server may have been down, so hosts get their full time to reconnect. */
export async function restartAbsences(db: Db, now: Date): Promise<void> {
  await db.query(
    `update host_watches set since = $1 where (fleet, n, host) in (select fleet, n, host from host_watches h join rollouts r using (fleet, n)
       where r.finished_at is null and not r.holds ? 'no_evidence' and h.condition = 'offline' for update of h skip locked)`,
    [now],
  );
  await db.query(
    `update waves set grace_since = $1, bake_until = ${bakeAfterGrace("$1")} where (fleet, n, k) in (select fleet, n, k from waves
       where grace_since is not null and state in ('running', 'baking') for update skip locked)`,
    [now],
  );
}

/** Call it before a sample, so that its two reloads do not add up with earlier ones to a crash loop. */
export const forgetSpells = (db: Db, fleet: string, host: string): Promise<unknown> =>
  db.query("update host_watches set spells_ms = '{}' where fleet = $1 and host = $2", [fleet, host]);
