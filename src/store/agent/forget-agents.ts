/** Deletes agents, on request or after they have been offline too long. */
import { CHANNELS } from "../../domain/channels.ts";
import { notify, type Db } from "../database.ts";
import { endAttemptInFlight, endTargetsOf } from "../plan/stray-targets.ts";

export type Deletion = { hostName: string; outcome: "deleted" | "in_flight" };

/**
 * Deletes an agent, and notifies the replica that has its connection to close it. Its targets end as `cancelled` in the
 * same transaction, and so does the attempt that a deleted updater was running. Without `force`, deletes nothing and
 * returns `in_flight` if the host may still be working on an attempt. Returns undefined if the agent does not exist.
 */
export async function deleteAgent(
  tx: Db,
  uid: string,
  force: boolean,
  now: Date = new Date(),
): Promise<Deletion | undefined> {
  const found = await readName(tx, uid);
  if (found === undefined) return undefined;
  const host = found.collector ?? uid;
  const flight = await readFlight(tx, host, uid);
  if (flight?.isAlive === true && !force) return { hostName: found.hostName, outcome: "in_flight" };
  // The collector continues an attempt that does not depend on this updater.
  if (flight !== undefined && host !== uid && (flight.isRecipient || !flight.isAlive))
    await endAttemptInFlight(tx, host, "the host's updater was deleted", now);
  await endTargetsOf(tx, [uid], "the agent was deleted", now);
  const row = await readName(tx, uid, "for update");
  if (row === undefined) return undefined;
  await tx.query("delete from agents where uid = $1", [uid]);
  await notify(tx, CHANNELS.connections, `deleted ${uid}`);
  return { hostName: row.hostName, outcome: "deleted" };
}

async function readName(tx: Db, uid: string, lock: "" | "for update" = "") {
  const { rows } = await tx.query<{ hostName: string; collector: string | null }>(
    `select host_name as "hostName", collector_uid as collector from agents where uid = $1 ${lock}`,
    [uid],
  );
  return rows[0];
}

type Flight = {
  /**
   * Whether the collector or its updater is connected, or an executor job is running for the host. The collector alone
   * is not enough, because it is down while its binary is replaced.
   */
  isAlive: boolean;
  /** The attempt's open offer is addressed to the agent that is to be deleted. */
  isRecipient: boolean;
};

/** Undefined if the host has no attempt in progress. A pending attempt does not count. */
async function readFlight(tx: Db, host: string, uid: string): Promise<Flight | undefined> {
  const { rows } = await tx.query<Flight>(
    `select exists (select from agents where connected and (uid = $1 or collector_uid = $1 and link = 'linked'))
          or j.id is not null as "isAlive", coalesce(o.recipient = $2 and o.job is null, false) as "isRecipient"
       from attempts a left join offers o on o.host = a.host and o.closed_at is null
         left join executor_jobs j on j.id = o.job and j.ended_at is null
      where a.host = $1 and a.finished_at is null and a.phase <> 'pending' limit 1`,
    [host, uid],
  );
  return rows[0];
}

/** An agent with an attempt in flight is kept until that attempt ends or times out. */
const AWAY = `not a.connected and a.last_seen_at < $1
  and not exists (select from attempts t where t.host = a.uid and t.finished_at is null and t.phase <> 'pending')`;

/**
 * Deletes up to `limit` agents not seen since `before`, oldest first, and cancels their pending targets. Skips agents
 * with an attempt in flight. Returns the count.
 */
export async function forgetAway(db: Db, before: Date, limit: number, now: Date = new Date()): Promise<number> {
  const { rows } = await db.query<{ uid: string }>(
    `select a.uid from agents a where ${AWAY} order by a.last_seen_at limit $2`,
    [before, limit],
  );
  if (rows.length === 0) return 0;
  const uids = rows.map(({ uid }) => uid);
  await endTargetsOf(db, uids, "the agent was deleted after being offline for longer than agents.forgetAfter", now);
  const { rowCount } = await db.query(
    `delete from agents where uid in (
       select a.uid from agents a where a.uid = any($2::uuid[]) and ${AWAY} for update skip locked)`,
    [before, uids],
  );
  return rowCount ?? 0;
}

/**
 * Forgets ephemeral hosts that have left, with their updaters. Rollouts keep their records of these hosts; catch-up
 * keeps only the failures.
 */
export async function forgetDeparted(tx: Db, hosts: readonly string[], now: Date): Promise<void> {
  await endTargetsOf(tx, hosts, "the host left and was forgotten", now);
  await tx.query(
    `delete from agents where uid in (select uid from agents
       where (uid = any($1::uuid[]) or collector_uid = any($1) and link = 'linked') and not connected for update skip locked)`,
    [hosts],
  );
  await notify(tx, CHANNELS.agents);
}
