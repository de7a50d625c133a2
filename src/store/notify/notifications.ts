/** The notification outbox: one row per event, kept for the web UI, with the result for each receiver. */
import { CHANNELS } from "../../domain/channels.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import type { NotificationData, NotificationKind } from "../../domain/notify/kinds.ts";
import { fleetsIn, withinLimit } from "../auth/fleet-limit.ts";
import { notify, type Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

export type DeliveryRow = {
  target: string;
  type: string;
  state: "waiting" | "delivered" | "failed";
  attempts: number;
  lastAt: Date | null;
  nextAt: Date | null;
  deliveredAt: Date | null;
  errorCode: string | null;
  errorMessage: string | null;
};
export type NotificationRow = {
  id: bigint;
  uid: string;
  kind: string;
  at: Date;
  data: Record<string, unknown>;
  onlyTarget: string | null;
  /** When the last receiver got the notification. Null until all have it, or if it has no receivers. */
  deliveredAt: Date | null;
  routedAt: Date | null;
  settledAt: Date | null;
};

const COLUMNS = `id, uid, kind, at, data, only_target as "onlyTarget", delivered_at as "deliveredAt",
  routed_at as "routedAt", settled_at as "settledAt"`;

type Note<K extends NotificationKind> = {
  /** Identifies the event. A second notification with the same key is dropped. */
  key: string;
  kind: K;
  at: Date;
  data: NotificationData[K];
  onlyTarget?: string;
};

/**
 * Queues a notification in the caller's transaction, so that it is sent only if the change commits. Returns false for a
 * duplicate. `data` must not contain secrets.
 */
export const noteNotification = async <K extends NotificationKind>(tx: Db, note: Note<K>): Promise<boolean> =>
  (await insert(tx, note)) !== undefined;

/** Queues a test notification for one receiver, keyed by `uid`. Returns its ID. */
export async function noteTest(tx: Db, uid: string, data: NotificationData["test"], at: Date): Promise<bigint> {
  const id = await insert(tx, { key: `test:${uid}`, kind: "test", at, data, onlyTarget: data.target });
  if (id === undefined) throw new Error("duplicate test notification id");
  return id;
}

async function insert<K extends NotificationKind>(
  tx: Db,
  { key, kind, at, data, onlyTarget }: Note<K>,
): Promise<bigint | undefined> {
  const { rows } = await tx.query<{ id: bigint }>(
    `insert into notifications (key, kind, at, data, only_target) values ($1, $2, $3, $4, $5)
     on conflict (key) do nothing returning id`,
    [key, kind, at, jsonb(data), onlyTarget ?? null],
  );
  if (rows[0] !== undefined) await notify(tx, CHANNELS.notifications);
  return rows[0]?.id;
}

/**
 * Notifies once that Git no longer allows a version choice. Call it in the transaction that drops the choice.
 * `chosenAt` identifies the choice. `because` describes what changed in Git, for example "the range is >=0.163.0 now".
 */
export async function noteChoiceDropped(
  tx: Db,
  { chosenAt, ...data }: NotificationData["choice_dropped"] & { chosenAt: Date },
  at: Date,
): Promise<void> {
  const key = `choice_dropped:${data.fleet}:${data.version}:${chosenAt.toISOString()}`;
  await noteNotification(tx, { key, kind: "choice_dropped", at, data });
}

type NotificationFilter = {
  visible?: FleetLimit;
  before?: bigint | undefined;
  kind?: string | undefined;
  limit: number;
};

const MATCHES = "($1::bigint is null or id < $1) and ($2::text is null or kind = $2)";
/** SQL for whether a row `f` of `notification_fleets` is visible. `*` concerns every fleet. */
const concerns = (limit: string): string => `(f.fleet = '*' or ${withinLimit(limit, "f.fleet")})`;

/** Returns notifications newest first. `before` is an exclusive upper bound on the notification ID. */
export async function listNotifications(
  db: Db,
  { visible = null, before, kind, limit }: NotificationFilter,
): Promise<NotificationRow[]> {
  const values = [before ?? null, kind ?? null, limit];
  const { rows } =
    visible === null
      ? await db.query<NotificationRow>(
          `select ${COLUMNS} from notifications where ${MATCHES} order by id desc limit $3`,
          values,
        )
      : await db.query<NotificationRow>(
          `select ${COLUMNS} from notifications where id in (
             select distinct e.id from ${fleetsIn("notification_fleets")}, lateral (
                 select id from notification_fleets x join notifications using (id)
                  where x.fleet = f.fleet and ${MATCHES} order by id desc limit $3) e
              where ${concerns("$4")} order by e.id desc limit $3)
            order by id desc`,
          [...values, visible],
        );
  return rows;
}

export async function readNotification(
  db: Db,
  id: bigint,
  visible: FleetLimit = null,
): Promise<NotificationRow | undefined> {
  const { rows } = await db.query<NotificationRow>(
    `select ${COLUMNS} from notifications where id = $1
        and ($2::text[] is null or exists (select from notification_fleets f where f.id = $1 and ${concerns("$2")}))`,
    [id, visible],
  );
  return rows[0];
}
