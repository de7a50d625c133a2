/**
 * Targets whose host was deleted, expired, registered again under another UID, or moved to another fleet. They end as
 * `cancelled` with that reason, free their slot, and do not count as failures.
 */
import { CHANNELS } from "../../domain/channels.ts";
import type { AttemptEvent, CancelCode } from "../../domain/rollout/attempt/transition.ts";
import type { Direction, Phase } from "../../domain/rollout/phases.ts";
import { changeAttempts } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { announce } from "../rollout/announce.ts";
import { lockFleet, readRollout, type RolloutRow } from "../rollout/rollouts.ts";

export type OpenAttempt = {
  fleet: string;
  n: number;
  host: string;
  phase: Phase;
  direction: Direction;
  /** Set if the host is already marked as moved, and its attempt only has to finish. */
  code: string | null;
};

/**
 * All open attempts, or those of `hosts`. Read them before the agents, so that a missing agent is known to be deleted.
 */
export async function readOpenAttempts(db: Db, hosts?: readonly string[]): Promise<OpenAttempt[]> {
  const { rows } = await db.query<OpenAttempt>(
    `select a.fleet, a.n, a.host, a.phase, a.direction, a.code from attempts a join targets t using (fleet, n, host)
      where a.finished_at is null and a.attempt = t.attempt and ($1::uuid[] is null or a.host = any($1)) order by a.fleet, a.n`,
    [hosts ?? null],
  );
  return rows;
}

export type Leaving = { host: string; code: Extract<CancelCode, "deleted" | "superseded" | "moved">; message: string };

/** Locks a rollout in the standard order: fleet first, then rollout. Undefined if the rollout no longer exists. */
export async function lockRollout(tx: Db, fleet: string, n: number): Promise<RolloutRow | undefined> {
  await lockFleet(tx, fleet);
  return readRollout(tx, fleet, n, "update");
}

/**
 * Ends the open attempts of these hosts in one rollout, whose row the caller has locked, and closes their offers. The
 * code `moved` ends only pending attempts. Returns how many ended.
 */
export async function cancelLeaving(tx: Db, row: RolloutRow, leaving: readonly Leaving[], now: Date): Promise<number> {
  const { fleet, n } = row;
  // An agent may have registered again since the plan found it deleted.
  const returned = await tx.query<{ uid: string }>("select uid from agents where uid = any($1::uuid[])", [
    leaving.flatMap(({ host, code }) => (code === "deleted" ? host : [])),
  ]);
  const events = new Map<string, AttemptEvent>();
  for (const { host, code, message } of leaving)
    events.set(host, { is: "cancelled", code, error: message, ...(code === "moved" && { only: "pending" }) });
  for (const { uid } of returned.rows) events.delete(uid);
  const rows = await changeAttempts(tx, row, [...events.keys()], ({ host }) => events.get(host), now);
  await closeOffersOf(
    tx,
    fleet,
    n,
    rows.map(({ host }) => host),
    now,
  );
  if (rows.length > 0) await show(tx, row);
  return rows.length;
}

export async function closeOffersOf(
  tx: Db,
  fleet: string,
  n: number,
  hosts: readonly string[],
  now: Date,
): Promise<void> {
  await tx.query(
    `with closed as (update offers set closed_at = $4, close_reason = 'its target was cancelled'
       where fleet = $1 and n = $2 and host = any($3::uuid[]) and closed_at is null and attempt is not null
       returning recipient)
     select pg_notify($5, recipient::text) from closed`,
    [fleet, n, hosts, now, CHANNELS.offers],
  );
}

/** Notifies the web UI and watchers of changed counts and targets. The state is unchanged. */
const show = (tx: Db, { fleet, n, state }: RolloutRow): Promise<void> => announce(tx, fleet, n, state);

/**
 * Marks hosts as moved. Their attempts finish and are recorded, but no longer count toward the old fleet's concurrency
 * limit or failure threshold.
 */
export async function markMoved(tx: Db, row: RolloutRow, leaving: readonly Leaving[], now: Date): Promise<void> {
  const events = new Map(
    leaving.map(({ host, message }): [string, AttemptEvent] => [host, { is: "host_moved", message }]),
  );
  const moved = await changeAttempts(tx, row, [...events.keys()], ({ host }) => events.get(host), now);
  if (moved.length > 0) await show(tx, row);
}

/**
 * Ends the open attempts, including those in flight, and the offers of hosts whose agents this transaction deletes.
 * Call it before locking the agents' rows, because the lock order is fleet, rollout, agent.
 */
export async function endTargetsOf(tx: Db, hosts: readonly string[], message: string, now: Date): Promise<void> {
  await cancelAsDeleted(tx, hosts, { error: message }, now);
  // A deleted updater cannot answer a withdrawal, and an open offer blocks every other offer to its host.
  await tx.query(
    `update offers set closed_at = $2, close_reason = $3
      where closed_at is null and (host = any($1::uuid[]) or recipient = any($1::uuid[]) and attempt is null)`,
    [hosts, now, message],
  );
}

/**
 * Cancels a host's attempt in flight, which frees its slot, without deleting the host. Its pending targets are left as
 * they are.
 */
export const endAttemptInFlight = (tx: Db, host: string, message: string, now: Date): Promise<void> =>
  cancelAsDeleted(tx, [host], { error: message, only: "in_flight" }, now);

async function cancelAsDeleted(
  tx: Db,
  hosts: readonly string[],
  how: { error: string; only?: "in_flight" },
  now: Date,
): Promise<void> {
  const { rows } = await tx.query<{ fleet: string; n: number }>(
    `select distinct fleet, n from attempts where host = any($1::uuid[]) and finished_at is null and (phase <> 'pending' or $2)
      order by fleet, n`,
    [hosts, how.only === undefined],
  );
  for (const { fleet, n } of rows) {
    const row = await lockRollout(tx, fleet, n);
    if (row === undefined) continue;
    const ended = await changeAttempts(tx, row, hosts, { is: "cancelled", code: "deleted", ...how }, now);
    await closeOffersOf(tx, fleet, n, hosts, now);
    if (ended.length > 0) await show(tx, row);
  }
}
