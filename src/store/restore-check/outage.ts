/**
 * A restored database looks like one whose servers were down. So each gap in the API's heartbeat starts a check, and
 * nothing is sent until enough of the agents that were connected have been compared with their rows. All times come
 * from the database's clock.
 */
import { CHANNELS } from "../../domain/channels.ts";
import { isComparisonEnough, type Progress } from "../../domain/restore/continuity.ts";
import { RESTORE_PRINCIPAL } from "../../domain/rollout/holds.ts";
import { notify, transaction, type Db, type Pool } from "../database.ts";
import { SIGN_FLEETS } from "./findings.ts";

const IS_OUTAGE = "alive_at < now() - interval '15 s'";
/** An agent's reconnect delay grows with the outage, up to 90 s. */
const WAIT = "least(now() - alive_at, interval '100 s')";
/** Without this limit, hosts that return one by one could block all offers indefinitely. */
const MAX_WAIT = "interval '5 min'";
const STOPS_ALL = `${IS_OUTAGE} or waits_until is not null`;
/** An agent that returns within this time is still compared before it gets an offer. */
const KEPT = "interval '15 min'";

/** SQL: nothing may be sent to the agent with this UID yet. */
export const awaitsRestoreCheck = (uid: string): string => `(select ${STOPS_ALL} or started_at is not null
  and (select not is_compared from restore_baselines where uid = ${uid}) from restore_check) is true`;

export async function isAwaitingRestoreCheck(db: Db, uid: string): Promise<boolean> {
  return (await db.query(`select where ${awaitsRestoreCheck("$1")}`, [uid])).rowCount === 1;
}

/** SQL: the restore check currently blocks all offers. */
export const IS_CHECKING_RESTORE = `exists (select from restore_check where ${STOPS_ALL})`;

export type RestoreCheck = { id: string; isWaiting: boolean };
const BEAT = "update restore_check set alive_at = now()";
const CHECK = `returning started_at::text as id, waits_until is not null as "isWaiting"`;

/** Records that an API process runs, and returns the open check. */
export async function beat(pool: Pool): Promise<RestoreCheck | undefined> {
  type Row = { id: string | null; isWaiting: boolean };
  const row =
    (await pool.query<Row>(`${BEAT} where (${IS_OUTAGE}) is not true ${CHECK}`)).rows[0] ??
    (await transaction(pool, async (tx) => {
      await startCheck(tx);
      return (await tx.query<Row>(`${BEAT} ${CHECK}`)).rows[0];
    }));
  return row?.id == null ? undefined : { id: row.id, isWaiting: row.isWaiting };
}

async function startCheck(tx: Db): Promise<void> {
  const { rowCount } = await tx.query(
    `update restore_check set started_at = now(), waits_until = greatest(waits_until, now() + ${WAIT})
      where ${IS_OUTAGE} and (select restore_hold is null from installation)`,
  );
  if (rowCount === 0) return;
  // An interrupted check keeps its other baselines, because those agents' rows may be newer by now.
  await tx.query("delete from restore_baselines where is_compared");
  // A server that stops marks its agents as disconnected.
  await tx.query(
    `insert into restore_baselines (uid, host, fleet, seen_at, state)
     select a.uid, coalesce(a.collector_uid, a.uid), w.fleet, a.last_seen_at, jsonb_build_object(
         'sequence', a.sequence_num, 'healthy', a.healthy, 'startNanos', a.start_time_nanos::text,
         'config', encode(a.remote_config_hash, 'hex'), 'attempt', a.update_attempt - 'steps' - 'error',
         'configs', array[encode(a.applied_config_hash, 'hex'), encode(a.sent_config_hash, 'hex')],
         'origins', array[a.package_status->>'version', (select version from agents where uid = a.collector_uid)])
       from restore_check c, agents a left join wanted w on w.host = coalesce(a.collector_uid, a.uid)
      where a.kind <> 'unknown' and (a.connected or a.last_seen_at > c.alive_at - interval '90 s')
     on conflict do nothing`,
  );
}

/** A large fleet is admitted at a limited rate, so the wait lasts while agents keep arriving. Locks the check. */
export async function extendWait(tx: Db): Promise<void> {
  await tx.query(
    `update restore_check set waits_until = case when waits_until is not null
       then greatest(waits_until, least(now() + interval '3 s', started_at + ${MAX_WAIT})) end`,
  );
}

/** Unblocks offers once enough agents were compared or the wait has expired. True if this call did so. */
export async function endWait(db: Db, { id }: RestoreCheck): Promise<boolean> {
  const { rows } = await db.query<Progress>(
    `select count(*)::int as agents, count(*) filter (where is_compared)::int as compared,
        count(*) filter (where is_continuous)::int as continuous, count(*) filter (where not is_continuous)::int as skipped
       from restore_baselines`,
  );
  const { rowCount } = await db.query(
    `update restore_check set waits_until = null
      where started_at = $1 and waits_until is not null and (waits_until < now() or $2)`,
    [id, rows.some(isComparisonEnough)],
  );
  if (rowCount === 1) await notify(db, CHANNELS.offers);
  return rowCount === 1;
}

/** SQL: the pause of rollout `r` has the kind `restore`, as `pauseOf` reads it. */
export const PAUSED_BY_RESTORE = `coalesce(r.holds#>>'{operator,kind}' = 'restore', r.holds#>>'{operator,by}' = '${RESTORE_PRINCIPAL}')`;

/**
 * A sign stays until Git was read, because a commit that was rolled back is planned only then. If it has paused its
 * fleet's catch-up, it stays until a user resumes that, so that no later commit brings a stopped change back.
 */
export async function expireCheck(db: Db): Promise<void> {
  await db.query(
    `with ended as (update restore_check set started_at = null where waits_until is null and started_at < now() - ${KEPT}
         and not exists (select from restore_signs) returning 1),
       baselines as (delete from restore_baselines where exists (select from ended)),
       unread as (update restore_signs s set at = now()
         where not exists (select from gitops_state where state = 'ok' and checked_at > (select started_at from restore_check))
         returning host)
     delete from restore_signs x where at < now() - ${KEPT} and not exists (select from unread)
       and not exists (select from rollouts r where r.fleet = any(${SIGN_FLEETS}) and r.n = 0 and r.finished_at is null
         and ${PAUSED_BY_RESTORE})`,
  );
}

/** Discards the check. Call it when the entire installation is paused, since further signs would change nothing. */
export async function dropCheck(tx: Db): Promise<void> {
  await tx.query("update restore_check set alive_at = null, started_at = null, waits_until = null");
  await tx.query("delete from restore_baselines");
  await tx.query("delete from restore_signs");
}
