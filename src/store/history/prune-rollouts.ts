/**
 * Deletes finished rollouts that nothing reads anymore. A rollout is never partly deleted, so its counts stay correct.
 * A query that reads old rollouts needs a rule here.
 */
import { deleteAttemptsOf } from "../attempts/write-attempts.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { belongsTo, inOneSeries, type RolloutName } from "../rollout/rollout-name.ts";

/**
 * Each fleet's horizon is its second-newest successful rollout, and only older rollouts are deleted. Rolling back the
 * newest success makes the horizon the last known good state, and stops and rollback targets derive from the rollouts
 * after it. An older rollout can be rolled back until it is deleted.
 */
const HORIZONS = `horizons as materialized (
  select f.name as fleet, coalesce((select s.n from rollouts s where s.fleet = f.name and s.kind = 'change'
    and s.state = 'succeeded' order by s.n desc offset 1 limit 1), 0) as n from fleets f)`;

/** Rollouts that are still referenced by a renamed fleet, a blocked fleet or an inherited stop. */
const NAMED = `named as (
  select (p->>'fleet') || '/' || (p->>'n') as name from fleets, jsonb_array_elements(predecessors) p
  union all select name || '/' || (held->>'n') from fleets
  union all select s->>'rollout' from rollouts k join horizons h on h.fleet = k.fleet and k.n >= h.n,
    jsonb_array_elements(k.earlier_stops) s)`;

/** The successes of a new fleet do not move the horizon of a renamed fleet that had its name. */
const SERVES_RENAMED = `r.next_fleet_n is not null and exists (select from fleets f where ${belongsTo("r", "f")})
  and (select count(*) from rollouts s where ${inOneSeries("s", "r")} and s.n > r.n and s.state = 'succeeded') < 2`;

const IS_IDLE = `not exists (select from attempts a where (a.fleet, a.n) = (r.fleet, r.n) and a.finished_at is null and a.phase <> 'pending')
  and not exists (select from offers o where (o.fleet, o.n) = (r.fleet, r.n) and coalesce(o.closed_at >= $1, true))`;

/** `explain` takes the person who chose a catch-up's version from the newest rollout of that version. */
const EXPLAINS_CATCH_UP = `not exists (select from rollouts l where l.fleet = r.fleet and l.n > r.n and l.version = r.version)
  and exists (select from targets t join agents c on c.uid = t.host and c.version = t.to_version
    where t.fleet = r.fleet and t.n = 0 and t.to_version = r.version)`;

const isLast = (condition: string): string =>
  `not exists (select from attempts b where b.host = a.host and b.finished_at > a.finished_at and ${condition})`;
/** A catch-up's target row is overwritten with each attempt, so it cannot replace an older record. */
const withTarget = (condition: string): string =>
  `b.n > 0 and (select ${condition} from targets u where (u.fleet, u.n, u.host) = (b.fleet, b.n, b.host))`;
/** Mirrors `whatBroughtVersion` and `whatBroughtConfig` in domain/explain/explain-walk.ts. */
const hasReached = (it: "a" | "b"): string =>
  `${it}.direction = 'forward' and ${it}.offered_at is not null and ${it}.phase in ('health_wait', 'succeeded', 'failed')`;

/**
 * SQL: the attempt installed the host's current version or configuration, or one that a rollback may return the host
 * to.
 */
const brought = (part: "version" | "config_hash", current: string): string =>
  `t.to_${part} is not null and ${hasReached("a")} and (t.to_${part} in (${current})
      or exists (select from wanted w join horizons h using (fleet) join rollouts k on k.fleet = h.fleet and k.n > h.n
        where w.host = t.host and (select t.to_${part} in (u.from_${part}, u.back_${part})
          from targets u where (u.fleet, u.n, u.host) = (k.fleet, k.n, t.host))))
    and ${isLast(`${hasReached("b")} and ${withTarget(`u.to_${part} = t.to_${part}`)}`)}`;

/**
 * Conditions for keeping an attempt of an existing host, because the planner, the engine, artifact retention or
 * `explain` reads it.
 */
const HOST_NEEDS = [
  "not exists (select from attempts b where b.host = a.host and b.since > a.since)",
  // The attempt of a host that was offline stays pending after its rollout has ended.
  `a.finished_at is not null and ${isLast("true")}`,
  `a.host_attempt_nanos is not null and ${isLast("b.host_attempt_nanos is not null")}`,
  `a.phase = 'succeeded' and t.to_version is not null
    and ${isLast(`b.phase = 'succeeded' and ${withTarget("u.to_version is not null")}`)}`,
  brought("version", "c.version"),
  brought("config_hash", "c.remote_config_hash, c.applied_config_hash, c.sent_config_hash"),
];

const IS_NEEDED = `with ${HORIZONS}
  select exists (select from targets t join agents c on c.uid = t.host join attempts a using (fleet, n, host)
    where t.fleet = $1 and t.n = $2 and (${HOST_NEEDS.map((need) => `(${need})`).join(" or ")})) as "isNeeded"`;

/** Deletes at most `limit` rollouts that ended before `before`, oldest first, each in its own transaction. */
export async function pruneRollouts(pool: Pool, before: Date, limit: number, signal?: AbortSignal): Promise<number> {
  const { rows } = await pool.query<RolloutName>(
    `with ${HORIZONS}, ${NAMED}
     select r.fleet, r.n from rollouts r join horizons h on h.fleet = r.fleet and r.n < h.n
      where r.kind = 'change' and r.finished_at < $1 and not exists (select from named x where x.name = r.fleet || '/' || r.n)
        and not (${EXPLAINS_CATCH_UP}) and not (${SERVES_RENAMED}) order by r.finished_at, r.fleet, r.n`,
    [before],
  );
  let deleted = 0;
  for (const name of rows) {
    if (deleted >= limit || signal?.aborted === true) break;
    if (await transaction(pool, (tx) => pruneRollout(tx, name, before))) deleted += 1;
  }
  return deleted;
}

async function pruneRollout(tx: Db, { fleet, n }: RolloutName, before: Date): Promise<boolean> {
  // The subqueries are estimated as expensive, and compiling them would take longer than running them.
  await tx.query("set local jit = off");
  const { rowCount } = await tx.query(
    `select from rollouts r where r.fleet = $2 and r.n = $3 and r.finished_at < $1 and ${IS_IDLE} for update skip locked`,
    [before, fleet, n],
  );
  if (rowCount === 0) return false;
  const { rows } = await tx.query<{ isNeeded: boolean }>(IS_NEEDED, [fleet, n]);
  if (rows[0]?.isNeeded !== false) return false;
  await tx.query("delete from offers where fleet = $1 and n = $2", [fleet, n]);
  await deleteAttemptsOf(tx, { fleet, n });
  for (const table of ["targets", "waves", "rollout_log", "rollouts"])
    await tx.query(`delete from ${table} where fleet = $1 and n = $2`, [fleet, n]);
  // A control that is replayed now finds no rollout, so its first answer is no longer needed.
  await tx.query(
    "delete from idempotency where key like any(array['control:' || $1, 'refused:' || $1, 'refused:control:' || $1])",
    [`${fleet}/${n}/%`],
  );
  return true;
}
