/** A host's history is its targets and attempts, in whichever fleet: what it ran, what was good, and what it must return to. */
import { BRAND } from "../../domain/brand.ts";
import { CONFIG_STATUS } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { Origin } from "../../domain/rollout/plan/plan-target.ts";
import type { Downgrades } from "../../domain/rollout/rollback-target.ts";
import { addAttempts, changeAttempts, type AttemptKey } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import type { FleetRow } from "./rollouts.ts";
import { inOneSeries, type RolloutName } from "./rollout-name.ts";

const ofUpdater = (collector: string, value: string): string => `(select ${value} from agents up
  where up.collector_uid = ${collector}.uid and up.link = 'linked' order by up.connected desc, up.last_seen_at desc limit 1)`;

/** `Downgrades.allowsDowngrade` of the collector with this alias. */
export const allowsDowngradeOf = (collector: string): string =>
  ofUpdater(collector, `up.attributes->>'${BRAND.attributes.allowDowngrade}' = 'true'`);

/** SQL for `Downgrades.stepDown` of the collector with this alias. Attempts of older releases have no `ran_version`. */
export const stepDownOf = (collector: string): string => `coalesce(
  ${ofUpdater(
    collector,
    `case when up.update_attempt->>'status' = 'succeeded' and up.update_attempt->>'version' = ${collector}.version
    then nullif(nullif(up.update_attempt->>'from', ''), ${collector}.version) end`,
  )},
  (select ran from (select p.offered_at, coalesce(p.ran_version, (
        select case when p.direction = 'back' then q.to_version else q.from_version end from targets q
         where (q.fleet, q.n, q.host) = (p.fleet, p.n, p.host) and q.to_version is not null and p.phase = 'succeeded')) as ran
      from attempts p where p.host = ${collector}.uid and p.phase <> 'pending') p
    where ran <> ${collector}.version order by offered_at desc nulls last limit 1))`;

export async function readDowngrades(db: Db, hosts: readonly string[]): Promise<Map<string, Downgrades>> {
  if (hosts.length === 0) return new Map();
  const { rows } = await db.query<Downgrades & { host: string }>(
    `select c.uid as host, ${stepDownOf("c")} as "stepDown", ${allowsDowngradeOf("c")} as "allowsDowngrade"
       from agents c where c.uid = any($1::uuid[])`,
    [hosts],
  );
  return new Map(rows.map(({ host, ...downgrades }) => [host, downgrades]));
}

const whileFailed = (hashes: string): string =>
  `case when c.remote_config_status = ${CONFIG_STATUS.failed} then array(${hashes}) else '{}' end`;

/** `WorkedBefore` of the attempt `a` on the collector `c`. */
export const WORKED_BEFORE = `jsonb_build_object('version', a.ran_version, 'config', encode(a.fallback_config_hash, 'hex'),
  'earlierConfigs', ${whileFailed(`select encode(hash, 'hex') from (
      select p.finished_at, unnest(array(select config_hash from offers e
          where (e.fleet, e.n, e.host, e.attempt) = (p.fleet, p.n, p.host, p.attempt) and e.config_hash is not null)) as hash
        from attempts p where p.host = a.host and p.phase = 'succeeded'
         and (p.n = 0 or p.direction = 'back' or (select state = 'succeeded' from rollouts where (fleet, n) = (p.fleet, p.n)))) ran
    group by hash order by max(finished_at) desc`)},
  'reverts', ${whileFailed(`select encode(e.config_hash, 'hex') from offers e
    where (e.fleet, e.n, e.host, e.attempt) = (a.fleet, a.n, a.host, a.attempt) and e.direction = 'take_back' and e.kind = 'config'`)})`;

const backPart = (part: string): string =>
  `case when t.to_${part} is not null or t.back_${part} is not null then coalesce(t.back_${part}, t.from_${part}) end`;
const [BACK_VERSION, BACK_CONFIG] = [backPart("version"), `encode(${backPart("config_hash")}, 'hex')`];

const IS_FAILED_RETURN = "b.intent = 'rollback' and b.phase in ('failed', 'rolled_back')";

/** `OwedReturn` of the target `t` in the rollout `o`. A later rollout or catch-up that reaches the host replaces it. */
const OWED = `case when o.ending = 'rollback' and o.undone_by is null then (
  select jsonb_build_object('fleet', t.fleet, 'n', t.n, 'isOpen', o.finished_at is null, 'version', ${BACK_VERSION}, 'config', ${BACK_CONFIG},
      'isPartial', t.to_version is not null and ${BACK_VERSION} is null
        or (t.to_config_hash = c.remote_config_hash and ${BACK_CONFIG} is null) is true,
      'failures', since.failures, 'wasRefused', a.failure_class is not distinct from 'policy_refused',
      'needsAdmin', exists (select from attempts d where d.host = a.host and d.code = 'destination_not_allowed' and d.finished_at >= a.since),
      'failure', case when a.direction = 'back' then a.failure_class end, 'lateFailure', since.failure,
      'isNewest', not exists (select from rollouts l join rollouts r on ${inOneSeries("l", "r")}
        where (r.fleet, r.n) = (t.fleet, t.n) and l.n > t.n))
    from attempts a join agents c on c.uid = a.host, lateral (
      select count(*) filter (where ${IS_FAILED_RETURN}) as failures,
          (array_agg(b.failure_class order by b.offered_at desc) filter (where ${IS_FAILED_RETURN}))[1] as failure,
          bool_or(b.intent is null and b.direction = 'forward' and b.step_back is null and b.phase not in ('rolled_back', 'cancelled')) as is_replaced
        from attempts b where b.host = a.host and b.offered_at > greatest(o.at, a.since) and (b.fleet, b.n) <> (a.fleet, a.n)) since
   where (a.fleet, a.n, a.host, a.attempt) = (t.fleet, t.n, t.host, t.attempt) and since.is_replaced is not true
     and case when a.direction = 'back' then a.phase <> 'succeeded'
       else a.offered_at is not null and a.code is distinct from 'moved' and (c.version = t.to_version or c.remote_config_hash = t.to_config_hash) end) end`;

/**
 * The unfinished changes of these hosts. A change is finished for a host when a later rollout has succeeded on it, or
 * the planner has found it at its fleet's good state. A retry or a rollback makes the change unfinished again, except
 * on a host that has left the fleet and that the rollback does not return. `skip`: rollouts to ignore.
 */
export async function readOrigins(
  db: Db,
  hosts: readonly string[],
  skip: readonly RolloutName[] = [],
): Promise<Map<string, Origin>> {
  const { rows } = await db.query<Origin & { host: string }>(
    `with changes as materialized (
       select fleet, n, state, ending, undone_by, created_at, finished_at, coalesce(reopened_at, created_at) as at from rollouts
        where n > 0 and (fleet, n) not in (select * from unnest($2::text[], $3::int[]))),
     dated as (
       select a.host, a.offered_at is not null as was_offered, a.has_succeeded, r.fleet, r.n, r.state, r.ending, r.undone_by, r.created_at, r.finished_at,
           case when r.at = r.created_at or bool_or(a.has_back) over (partition by a.host, coalesce(r.undone_by, r.fleet || '/' || r.n))
               or (select fleet = r.fleet from wanted where host = a.host) then r.at
             else least(r.at, greatest(r.created_at, a.offered_at)) end as at
         from (select host, fleet, n, max(offered_at) as offered_at, bool_or(direction = 'back') as has_back,
                   bool_or(phase = 'succeeded' and not is_replaced) as has_succeeded
                 from attempts where exists (select from changes where state <> 'succeeded') and host = any($1::uuid[]) and n > 0
                group by 1, 2, 3) a
           join changes r using (fleet, n)),
     own as materialized (
       select *, max(at) filter (where state = 'succeeded' and has_succeeded) over (partition by host) as good_at,
           max(at) filter (where state = 'succeeded' and not was_offered) over (partition by host)
             > max(at) filter (where was_offered) over (partition by host) as has_missed_good from dated),
     found as materialized (
       select t.host, t.to_version, encode(t.to_config_hash, 'hex') as to_config, t.is_newcomer and t.fleet = w.fleet as is_newcomer,
           t.was_changed or o.was_offered as was_changed, o.has_missed_good, o.created_at, o.at, ${BACK_VERSION} as version, ${BACK_CONFIG} as config, ${OWED} as owed
         from own o join targets t using (fleet, n, host) left join wanted w using (host)
        where o.state <> 'succeeded' and o.at > coalesce(o.good_at, '-infinity') and o.at > coalesce(w.settled_at, '-infinity'))
     select host, (array_agg(version order by created_at) filter (where to_version is not null))[1] as version,
         (array_agg(config order by created_at) filter (where to_config is not null))[1] as config,
         array_remove(array_agg(to_version) || array_agg(to_config), null) as brought, bool_or(was_changed) as "wasChanged",
         bool_or(has_missed_good) is true as "hasMissedGood",
         bool_or(is_newcomer) is true as "isNewcomer", (array_agg(owed order by at desc, created_at) filter (where owed is not null))[1] as owed
       from found group by host`,
    [hosts, skip.map(({ fleet }) => fleet), skip.map(({ n }) => n)],
  );
  return new Map(rows.map(({ host, ...origin }) => [host, origin]));
}

/**
 * The hosts that were once in this fleet, and that another fleet's rollout has updated since this fleet's last known
 * good commit.
 */
export async function readReturners(
  db: Db,
  { name, baseline }: FleetRow,
  hosts: readonly string[],
): Promise<Set<string>> {
  if (hosts.length === 0 || baseline === null) return new Set();
  const { rows } = await db.query<{ host: string }>(
    `with later as materialized (
       select r.fleet, r.n from rollouts r join snapshots s using (commit)
        where r.fleet <> all($1) and r.n > 0 and r.state = 'succeeded' and s.generation > (select generation from snapshots where commit = $2))
     select host from attempts where exists (select from later) and host = any($3::uuid[]) and phase = 'succeeded' group by host
     having max(finished_at) filter (where (fleet, n) in (select * from later)) > max(finished_at) filter (where fleet = any($1))`,
    [[name, baseline.fleet], baseline.commit, hosts],
  );
  return new Set(rows.map(({ host }) => host));
}

/** Records that these hosts run their fleet's last known good state, so their earlier changes are finished. */
export async function settleHosts(tx: Db, hosts: readonly string[], now: Date): Promise<void> {
  if (hosts.length > 0) await tx.query("update wanted set settled_at = $2 where host = any($1::uuid[])", [hosts, now]);
}

function rebased(part: string, reported: string): string {
  const hasReturned = `c.${reported} in (t.back_${part}, t.step_back_${part}) and c.${reported} is distinct from t.from_${part}`;
  return `to_${part} = case when ${hasReturned} then coalesce(t.to_${part}, t.from_${part}) else t.to_${part} end,
    from_${part} = case when ${hasReturned} then c.${reported} else t.from_${part} end`;
}

/**
 * Call this after hosts have returned to their last known good state. Their pending targets then start from that state,
 * and apply the entire change.
 */
export async function rebaseTargets(tx: Db, hosts: readonly string[]): Promise<void> {
  await tx.query(
    `update targets t set ${rebased("version", "version")}, ${rebased("config_hash", "remote_config_hash")}
       from attempts a, agents c
      where a.host = any($1::uuid[]) and a.n > 0 and a.phase = 'pending' and a.direction = 'forward' and c.uid = a.host
        and (t.fleet, t.n, t.host, t.attempt) = (a.fleet, a.n, a.host, a.attempt)`,
    [hosts],
  );
}

/** Records each successful step back as a rollback attempt, and adds the attempt that applies the change. */
export async function finishStepsBack(
  tx: Db,
  fleet: string,
  n: number,
  hosts: readonly string[],
  now: Date,
): Promise<void> {
  if (hosts.length === 0) return;
  await changeAttempts(tx, { fleet, n }, hosts, { is: "stepped_back" }, now);
  const { rows } = await tx.query<AttemptKey & { wave: number | null }>(
    `update targets t set attempt = attempt + 1 from rollouts r
      where (r.fleet, r.n) = ($1, $2) and r.ending is null and t.fleet = $1 and t.n = $2 and host = any($3::uuid[])
      returning t.fleet, t.n, host, attempt, t.wave`,
    [fleet, n, hosts],
  );
  await addAttempts(tx, rows, now);
}
