/** Idempotency keys with their leases and stored responses. Kept for 24 hours, at most 10,000 per principal. */
import type { Db } from "../database.ts";

export const KEPT_MS = 24 * 3_600_000;
const KEPT_PER_PRINCIPAL = 10_000;
/** The lease on a key, which frees it after a crash. A live process renews it after a third of this time. */
export const LEASE_MS = 15_000;

export type CallKey = { principal: string; keyHash: Buffer };
export type StoredAnswer = { status: number; contentType: string | null; sealed: Buffer | null };
export type Claim = { do: "go" } | { do: "wait" } | { do: "other_request" } | { do: "answered"; answer: StoredAnswer };

type Row = { requestHash: Buffer; at: Date; heldUntil: Date | null; status: number | null } & Omit<
  StoredAnswer,
  "status"
>;

/**
 * Claims a key for a request. Of two concurrent requests on any replicas, one proceeds and the other waits. A key can
 * be reused after 24 hours. With `hold` false, the key is only bound to the request, without a lease, because the route
 * stores its own responses.
 */
export async function claimCall(db: Db, key: CallKey, requestHash: Buffer, now: Date, hold: boolean): Promise<Claim> {
  await forgetCalls(db, key, now);
  const heldUntil = hold ? new Date(now.getTime() + LEASE_MS) : null;
  // The same statement also takes over a key whose lease or retention has expired.
  const taken = await db.query(
    `insert into idempotent_calls as c (principal, key_hash, request_hash, at, held_until) values ($1, $2, $3, $4, $5)
     on conflict (principal, key_hash) do update set request_hash = excluded.request_hash, at = excluded.at,
       held_until = excluded.held_until, status = null, content_type = null, answer = null
     where c.at < $6 or (c.request_hash = excluded.request_hash and c.status is null and c.held_until < $4)`,
    [key.principal, key.keyHash, requestHash, now, heldUntil, new Date(now.getTime() - KEPT_MS)],
  );
  if (taken.rowCount === 1) return { do: "go" };
  const row = await readCall(db, key);
  // The key was released between the two statements, so the caller tries again.
  if (row === undefined) return { do: "wait" };
  if (!row.requestHash.equals(requestHash)) return { do: "other_request" };
  if (row.status !== null) return { do: "answered", answer: { ...row, status: row.status } };
  return hold ? { do: "wait" } : { do: "go" };
}

async function readCall(db: Db, { principal, keyHash }: CallKey): Promise<Row | undefined> {
  const { rows } = await db.query<Row>(
    `select request_hash as "requestHash", at, held_until as "heldUntil", status, content_type as "contentType",
        answer as sealed from idempotent_calls where principal = $1 and key_hash = $2`,
    [principal, keyHash],
  );
  return rows[0];
}

/** Stores the response for repeated requests with this key. */
export const answerCall = (db: Db, key: CallKey, it: StoredAnswer): Promise<unknown> =>
  db.query(
    `update idempotent_calls set held_until = null, status = $3, content_type = $4, answer = $5
      where principal = $1 and key_hash = $2`,
    [key.principal, key.keyHash, it.status, it.contentType, it.sealed],
  );

/** Releases the key of a request that had no effect. */
export const releaseCall = (db: Db, key: CallKey): Promise<unknown> =>
  db.query("delete from idempotent_calls where principal = $1 and key_hash = $2 and status is null", [
    key.principal,
    key.keyHash,
  ]);

/** Renews the lease on the key. */
export const renewCallLease = (db: Db, key: CallKey, now: Date): Promise<unknown> =>
  db.query(
    `update idempotent_calls set held_until = $3 where principal = $1 and key_hash = $2 and held_until is not null`,
    [key.principal, key.keyHash, new Date(now.getTime() + LEASE_MS)],
  );

/** On one call in 64, chosen by key, prunes rows older than a day and those above the principal's limit. */
async function forgetCalls(db: Db, { principal, keyHash }: CallKey, now: Date): Promise<void> {
  if ((keyHash[0] ?? 0) >= 4) return;
  await db.query("delete from idempotent_calls where at < $1", [new Date(now.getTime() - KEPT_MS)]);
  await db.query(
    `delete from idempotent_calls where principal = $1 and held_until is null and at <
       (select at from idempotent_calls where principal = $1 order by at desc offset $2 limit 1)`,
    [principal, KEPT_PER_PRINCIPAL],
  );
}
