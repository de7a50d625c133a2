/** Deliveries of notifications: one row per receiver, written before anything is sent, closed once. */
import { CHANNELS } from "../../domain/channels.ts";
import { notify, type Db } from "../database.ts";
import type { DeliveryRow } from "./notifications.ts";

const COLUMNS = `target, type, state, attempts, last_at as "lastAt", next_at as "nextAt", delivered_at as "deliveredAt",
  error_code as "errorCode", error_message as "errorMessage"`;
/** How long a lost or terminated workflow can go unnoticed. */
const START_AGAIN = "interval '10 min'";

/**
 * Notifications that need a workflow, oldest first: new ones, and those still unsettled `START_AGAIN` after their last
 * start.
 */
export async function unstartedNotifications(db: Db, now: Date, limit: number): Promise<bigint[]> {
  const { rows } = await db.query<{ id: bigint }>(
    `select id from notifications where settled_at is null and (started_at is null or started_at < $1::timestamptz - ${START_AGAIN})
      order by id limit $2`,
    [now, limit],
  );
  return rows.map(({ id }) => id);
}

export async function noteStarted(db: Db, id: bigint, now: Date): Promise<void> {
  await db.query("update notifications set started_at = $2 where id = $1", [id, now]);
}

/**
 * Assigns a notification's receivers once; later calls and configuration changes do not alter them. Returns the pending
 * ones. Call it inside a transaction.
 */
export async function routeNotification(
  tx: Db,
  id: bigint,
  targets: readonly { name: string; type: string }[],
  now: Date,
): Promise<string[]> {
  const { rowCount } = await tx.query("update notifications set routed_at = $2 where id = $1 and routed_at is null", [
    id,
    now,
  ]);
  if (rowCount === 1)
    await tx.query(
      `insert into notification_deliveries (notification, target, type, next_at)
       select $1, t.name, t.type, $4 from unnest($2::text[], $3::text[]) as t (name, type)`,
      [id, targets.map(({ name }) => name), targets.map(({ type }) => type), now],
    );
  const { rows } = await tx.query<{ target: string }>(
    "select target from notification_deliveries where notification = $1 and state = 'waiting' order by target",
    [id],
  );
  return rows.map(({ target }) => target);
}

export async function readDelivery(db: Db, id: bigint, target: string): Promise<DeliveryRow | undefined> {
  const { rows } = await db.query<DeliveryRow>(
    `select ${COLUMNS} from notification_deliveries where notification = $1 and target = $2`,
    [id, target],
  );
  return rows[0];
}

/** Reads the deliveries of these notifications, by id. */
export async function readDeliveries(db: Db, ids: readonly bigint[]): Promise<Map<bigint, DeliveryRow[]>> {
  const { rows } = await db.query<DeliveryRow & { notification: bigint }>(
    `select notification, ${COLUMNS} from notification_deliveries where notification = any($1) order by notification, target`,
    [ids],
  );
  const found = new Map<bigint, DeliveryRow[]>();
  for (const { notification, ...row } of rows) found.set(notification, [...(found.get(notification) ?? []), row]);
  return found;
}

type Error = { code: string; message: string };

/** Call this before sending, so that the attempt counts even if the worker dies during it. */
export async function tryBegun(db: Db, id: bigint, target: string, now: Date): Promise<void> {
  await db.query(
    `update notification_deliveries set attempts = attempts + 1, last_at = $3, next_at = null
      where notification = $1 and target = $2 and state = 'waiting'`,
    [id, target, now],
  );
}

/** Unsettled notifications, oldest first. */
export async function unsettledNotifications(db: Db): Promise<bigint[]> {
  const { rows } = await db.query<{ id: bigint }>("select id from notifications where settled_at is null order by id");
  return rows.map(({ id }) => id);
}

/**
 * True for one caller, if the delivery is due or its last attempt never ended. Without Temporal, this keeps replicas
 * from sending the same message.
 */
export async function claimDelivery(db: Db, id: bigint, target: string, now: Date): Promise<boolean> {
  const { rowCount } = await db.query(
    `update notification_deliveries set last_at = $3, next_at = null
      where notification = $1 and target = $2 and state = 'waiting' and coalesce(next_at, last_at + interval '2 min') <= $3`,
    [id, target, now],
  );
  return rowCount === 1;
}

/** Marks a delivery as successful, unless it is already closed. `note`: a warning, if any. */
export async function delivered(db: Db, id: bigint, target: string, note: Error | null, now: Date): Promise<void> {
  await db.query(
    `update notification_deliveries set state = 'delivered', delivered_at = $3, next_at = null, error_code = $4, error_message = $5
      where notification = $1 and target = $2 and state = 'waiting'`,
    [id, target, now, note?.code ?? null, note?.message ?? null],
  );
}

/** Records a failed attempt. `nextAt` is null if there is no automatic retry. */
export async function tryFailed(db: Db, id: bigint, target: string, error: Error, nextAt: Date | null): Promise<void> {
  await db.query(
    `update notification_deliveries set error_code = $3, error_message = $4, next_at = $5
      where notification = $1 and target = $2 and state = 'waiting'`,
    [id, target, error.code, error.message, nextAt],
  );
}

/** Stops retrying a delivery. `error` is stored only if no attempt recorded one. */
export async function gaveUp(db: Db, id: bigint, target: string, error: Error): Promise<void> {
  await db.query(
    `update notification_deliveries set state = 'failed', next_at = null, error_code = coalesce(error_code, $3),
        error_message = coalesce(error_message, $4)
      where notification = $1 and target = $2 and state = 'waiting'`,
    [id, target, error.code, error.message],
  );
}

/** Closes a notification. `delivered_at` is set when it had receivers and all of them got it. */
export async function settleNotification(db: Db, id: bigint, now: Date): Promise<void> {
  await db.query(
    `update notifications n set settled_at = coalesce(settled_at, $2),
        delivered_at = coalesce(delivered_at, (select max(d.delivered_at) from notification_deliveries d
          where d.notification = n.id having bool_and(d.state = 'delivered')))
      where n.id = $1 and not exists (select from notification_deliveries d where d.notification = n.id and d.state = 'waiting')`,
    [id, now],
  );
}

/**
 * Retries only the failed deliveries, with the same UID so that receivers can drop duplicates. Returns their receivers.
 * Call it inside a transaction.
 */
export async function resendFailed(tx: Db, id: bigint, now: Date): Promise<string[]> {
  const { rows } = await tx.query<{ target: string }>(
    `update notification_deliveries set state = 'waiting', attempts = 0, next_at = $2, error_code = null, error_message = null
      where notification = $1 and state = 'failed' returning target`,
    [id, now],
  );
  if (rows.length === 0) return [];
  await tx.query("update notifications set settled_at = null, started_at = null where id = $1", [id]);
  await notify(tx, CHANNELS.notifications);
  return rows.map(({ target }) => target).toSorted();
}

/** Deletes notifications of these kinds that were settled before `before`, with their deliveries. Returns the count. */
export async function forgetSettled(db: Db, kinds: readonly string[], before: Date): Promise<number> {
  const { rowCount } = await db.query(
    "delete from notifications where settled_at < $2 and at < $2 and kind = any($1)",
    [kinds, before],
  );
  return rowCount ?? 0;
}
