/** A fleet's catch-up never ends, so its old rows are deleted one by one. Each function deletes at most `limit`. */
import { deleteAttempts, deleteAttemptsOf, type AttemptKey } from "../attempts/write-attempts.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { lockRollout } from "../plan/stray-targets.ts";

/** Attempts after `failures_from` still count toward the threshold. */
const isOld = (it: string): string =>
  `${it}.finished_at < $1 and coalesce(${it}.regressed_at, ${it}.finished_at) <= r.failures_from`;
const hasOpenOffer = "exists (select from offers o where o.host = t.host and o.closed_at is null)";

/** Old attempts that no query needs, because their target has a later attempt with the same result. */
const REPLACED = `select a.fleet, a.host, a.attempt from rollouts r join targets t using (fleet, n) join attempts a using (fleet, n, host)
  where r.n = 0 and a.attempt < t.attempt and ${isOld("a")} and not ${hasOpenOffer}
    and (select bool_or(b.finished_at > a.finished_at and (b.phase, b.direction) = (a.phase, a.direction)
        and (a.offered_at is null or b.offered_at is not null) and (a.host_attempt_nanos is null or b.host_attempt_nanos is not null))
      from attempts b where (b.fleet, b.n, b.host) = (a.fleet, 0, a.host) and b.attempt > a.attempt)`;

export async function pruneCatchUpAttempts(db: Db, before: Date, limit: number): Promise<number> {
  const { rows } = await db.query<AttemptKey>(
    `with old as materialized (${REPLACED} limit $2),
       offered as (delete from offers o using old x where (o.fleet, o.n, o.host, o.attempt) = (x.fleet, 0, x.host, x.attempt))
     select fleet, 0 as n, host, attempt from old`,
    [before, limit],
  );
  return deleteAttempts(db, rows);
}

const OF_DELETED_HOSTS = `select t.fleet, t.host from rollouts r join targets t using (fleet, n)
  where r.n = 0 and not exists (select from agents c where c.uid = t.host) and not ${hasOpenOffer}
    and (select bool_and((${isOld("a")}) is true) from attempts a where (a.fleet, a.n, a.host) = (t.fleet, 0, t.host)) is not false`;

/** Deletes the targets of deleted or forgotten hosts, with their attempts and offers. */
export async function pruneCatchUpTargets(pool: Pool, before: Date, limit: number): Promise<number> {
  const found = await pool.query<{ fleet: string; host: string }>(`${OF_DELETED_HOSTS} limit $2`, [before, limit]);
  let deleted = 0;
  for (const [fleet, targets] of Map.groupBy(found.rows, (row) => row.fleet))
    deleted += await transaction(pool, async (tx) => {
      // A host may have returned since, and the planner would reuse its target.
      await lockRollout(tx, fleet, 0);
      const { rows } = await tx.query<{ host: string }>(
        `${OF_DELETED_HOSTS} and t.fleet = $2 and t.host = any($3::uuid[])`,
        [before, fleet, targets.map(({ host }) => host)],
      );
      const hosts = rows.map(({ host }) => host);
      await deleteTargets(tx, fleet, hosts);
      return hosts.length;
    });
  return deleted;
}

/**
 * Every ephemeral host passes through catch-up, so its rows are deleted when it is forgotten. Failures stay, because
 * they count toward the threshold.
 */
export async function pruneForgottenTargets(pool: Pool, hosts: readonly string[]): Promise<void> {
  const read = (db: Db) =>
    db.query<{ fleet: string; hosts: string[] }>(
      `select fleet, array_agg(host) as hosts from (select fleet, host from attempts a
          where host = any($1::uuid[]) and n = 0 and (select uid from agents where uid = a.host) is null
          group by 1, 2 having bool_and(phase in ('succeeded', 'cancelled'))) x group by 1`,
      [hosts],
    );
  for (const { fleet } of (await read(pool)).rows)
    await transaction(pool, async (tx) => {
      await lockRollout(tx, fleet, 0);
      await deleteTargets(tx, fleet, (await read(tx)).rows.find((row) => row.fleet === fleet)?.hosts ?? []);
    });
}

async function deleteTargets(tx: Db, fleet: string, hosts: readonly string[]): Promise<void> {
  await tx.query("delete from offers where fleet = $1 and n = 0 and host = any($2::uuid[])", [fleet, hosts]);
  await deleteAttemptsOf(tx, { fleet, n: 0 }, hosts);
  await tx.query("delete from targets where fleet = $1 and n = 0 and host = any($2::uuid[])", [fleet, hosts]);
}

/**
 * Deletes offers that have no attempt: withdrawals and first installs. The first install of an existing updater is kept
 * for `explain`.
 */
export async function pruneLooseOffers(db: Db, before: Date, limit: number): Promise<number> {
  const { rowCount } = await db.query(
    `delete from offers where id = any(array(
       select o.id from offers o where o.closed_at < $1 and (o.n = 0 and o.attempt is null
           or o.n is null and not (o.close_reason = 'installed' and exists (select from agents u where u.uid = o.host)))
        limit $2 for update skip locked))`,
    [before, limit],
  );
  return rowCount ?? 0;
}
