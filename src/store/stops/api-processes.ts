/**
 * An update starts only while every registered API process confirms that it has no unstored stop. It confirms that with
 * an advisory lock, which needs no write, and which ends with a kill, a restart of PostgreSQL or a failover.
 */
import type pg from "pg";
import { CHANNELS } from "../../domain/channels.ts";
import type { StopState } from "../../domain/rollout/absent-process.ts";
import { notify, type Db } from "../database.ts";
import { lockSending } from "../freeze/freezes.ts";
import { announceSending } from "../rollout/announce.ts";

const STOP = 7_319_131;
const CLEAR = 7_319_132;

const LOCKS = `select classid::bigint as kind, objid::bigint as id from pg_locks
  where locktype = 'advisory' and objsubid = 2 and classid in (${STOP}, ${CLEAR})
    and database = (select oid from pg_database where datname = current_database())`;

/** SQL: some API process has a stop that is not stored, or has not confirmed that it has none. */
export const AWAITS_STOP = `(with l as materialized (${LOCKS})
  select exists (select from l where kind = ${STOP}) or exists (select from api_processes where id not in (select id from l)))`;

export const isAwaitingStop = async (db: Db): Promise<boolean> =>
  (await db.query(`select where ${AWAITS_STOP}`)).rowCount === 1;

/** Replaces the session's lock. It is shared, because a dead session of the same process may still have it. */
export async function lockAs(session: pg.PoolClient, id: number, state: StopState, before?: StopState): Promise<void> {
  const [wanted, other] = state === "stop" ? [STOP, CLEAR] : [CLEAR, STOP];
  const { rowCount } = await session.query("select pg_advisory_lock_shared($1, $2) where not pg_is_in_recovery()", [
    wanted,
    id,
  ]);
  if (rowCount === 0) throw new Error("the database is a standby, whose locks the primary does not see");
  if (before !== undefined) await session.query("select pg_advisory_unlock_shared($1, $2)", [other, id]);
  // Otherwise, the lock of a machine that has lost power would stay for two hours.
  else await session.query("set tcp_keepalives_idle = 30; set tcp_keepalives_interval = 5");
  // Wait for the deliveries that have not seen the lock.
  if (state === "stop") await lockSending(session);
}

export type ApiProcess = { id: number; machine: string; hasStop: boolean };

/** Writes only if the row differs, so that it usually succeeds on a read-only database. */
export async function registerProcess(db: Db, { id, machine, hasStop }: ApiProcess): Promise<void> {
  const same = await db.query("select from api_processes where id = $1 and has_stop = $2", [id, hasStop]);
  if (same.rowCount === 1) return;
  await db.query(
    "insert into api_processes (id, machine, has_stop) values ($1, $2, $3) on conflict (id) do update set has_stop = $3",
    [id, machine, hasStop],
  );
}

export const deregisterProcess = (db: Db, id: number): Promise<unknown> =>
  db.query("delete from api_processes where id = $1", [id]);

/** Deletes this process, or with null any process, unless it has a session. Returns whether one was deleted. */
export async function forgetAbsent(db: Db, id: number | null): Promise<boolean> {
  const { rowCount } = await db.query(
    `delete from api_processes where id = coalesce($1, id) and id not in (select id from (${LOCKS}) l)`,
    [id],
  );
  return rowCount !== 0;
}

export async function readProcesses(db: Db): Promise<(ApiProcess & { isPresent: boolean })[]> {
  const { rows } = await db.query<ApiProcess & { isPresent: boolean }>(
    `with l as materialized (${LOCKS})
     select id, machine, has_stop or id in (select id from l where kind = ${STOP}) as "hasStop", id in (select id from l) as "isPresent"
       from api_processes`,
  );
  return rows;
}

/** Wakes deliveries and the web UI after `AWAITS_STOP` may have changed. */
export async function announceProcesses(db: Db): Promise<void> {
  await notify(db, CHANNELS.offers);
  await announceSending(db);
}
