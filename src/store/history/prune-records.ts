/** Small records that nothing needs anymore. They are few, so they need no batches. */
import type { Db } from "../database.ts";
import { forgetSettled } from "../notify/deliveries.ts";
import { NOTIFICATION_KINDS } from "../../domain/notify/kinds.ts";
import { NAME_KEPT_MS } from "../auth/users.ts";

const EXPIRY = ["certificate_expiring", "token_expiring"];

export async function pruneRecords(db: Db, before: Date, now: Date): Promise<void> {
  await db.query("delete from outbox where done_at < $1", [before]);
  // The notice prevents a repeat, so it stays while its expired certificate is in use.
  await db.query(
    `delete from notices n where kind = any($2) and (data->>'expiresAt')::timestamptz < $1
        and not exists (select from certificates c where c.fingerprint = n.data->>'fingerprint')`,
    [before, EXPIRY],
  );
  await forgetSettled(db, EXPIRY, before);
  await db.query(
    `delete from notices n where at < $1 and superseded_by is not null
        and not exists (select from notices o where o.superseded_by = n.id)`,
    [before],
  );
  await db.query(
    "delete from component_sets s where seen_at < $1 and not exists (select from agents a where a.credential = s.credential)",
    [before],
  );
  // These reserve a name or prevent a repeat, which a short limit must not undo.
  const longAgo = new Date(Math.min(before.getTime(), now.getTime() - NAME_KEPT_MS));
  await db.query("delete from people where last_seen_at < $1", [longAgo]);
  await forgetSettled(db, Object.keys(NOTIFICATION_KINDS), longAgo);
  // The answers of other rollouts are deleted with them, but a catch-up never ends.
  await db.query("delete from idempotency where at < $1 and key ~ '^(refused:)?(control:)?[^:/]+/0/'", [longAgo]);
}
