/**
 * A restored database looks like one whose servers were down. So each gap in the API's heartbeat starts a check, and
 * nothing is sent until the agents that were connected have been compared with their rows. All times are the database's.
 */
import { CHANNELS } from "../../domain/channels.ts";
import { notify, transaction, type Db, type Pool } from "../database.ts";

const IS_OUTAGE = "alive_at < now() - interval '15 s'";
/** An agent's reconnect delay grows with the outage, up to 90 s. */
const WAIT = "least(now() - alive_at, interval '100 s')";
/** An agent that returns within this time is still compared before it gets an offer. */
const KEPT = "interval '15 min'";

/** SQL: nothing may be sent to the agent with this UID yet. */
export const awaitsRestoreCheck = (
  uid: string,
): string => `(select ${IS_OUTAGE} or waits_until is not null or started_at is not null
  and (select not is_compared from restore_baselines where uid = ${uid}) from restore_check) is true`;

export async function isAwaitingRestoreCheck(db: Db, uid: string): Promise<boolean> {
  return (await db.query(`select where ${awaitsRestoreCheck("$1")}`, [uid])).rowCount === 1;
}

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

/** Lets offers go once every agent was compared or the time is up. True if this call did so. */
export async function endWait(db: Db, { id }: RestoreCheck): Promise<boolean> {
  const { rowCount } = await db.query(
    `update restore_check set waits_until = null where started_at = $1 and waits_until is not null
        and (waits_until < now() or not exists (select from restore_baselines where not is_compared))`,
    [id],
  );
  if (rowCount === 1) await notify(db, CHANNELS.offers);
  return rowCount === 1;
}

/** A sign stays until Git was read, because a commit that was rolled back is planned only then. */
export async function expireCheck(db: Db): Promise<void> {
  await db.query(
    `with ended as (update restore_check set started_at = null where waits_until is null and started_at < now() - ${KEPT}
         and not exists (select from restore_signs) returning 1),
       baselines as (delete from restore_baselines where exists (select from ended)),
       unread as (update restore_signs s set at = now()
         where not exists (select from gitops_state where state = 'ok' and checked_at > (select started_at from restore_check))
         returning host)
     delete from restore_signs where at < now() - ${KEPT} and not exists (select from unread)`,
  );
}

/** The whole installation is held, so there is nothing left to find. */
export async function dropCheck(tx: Db): Promise<void> {
  await tx.query("update restore_check set alive_at = null, started_at = null, waits_until = null");
  await tx.query("delete from restore_baselines");
  await tx.query("delete from restore_signs");
}
