/** Pending sign-ins, and the mapping from identity provider subjects to user names. */
import type { Db } from "../database.ts";
import { hashSecret } from "./tokens.ts";

export const SIGN_IN_MS = 10 * 60_000;
/** A name unused for this long can go to another subject, because people leave and addresses are reassigned. */
export const NAME_KEPT_MS = 90 * 86_400_000;

/** Records a pending sign-in. `secret` is the value of the browser's cookie. */
export async function beginSignIn(db: Db, it: { secret: string; returnTo: string; now: Date }): Promise<void> {
  await db.query("delete from sign_ins where expires_at < $1", [it.now]);
  await db.query("insert into sign_ins (hash, return_to, expires_at) values ($1, $2, $3)", [
    hashSecret(it.secret),
    it.returnTo,
    new Date(it.now.getTime() + SIGN_IN_MS),
  ]);
}

/**
 * Consumes a pending sign-in on any replica: undefined when there is none, it was used, or it is older than ten
 * minutes.
 */
export async function takeSignIn(db: Db, secret: string, now: Date): Promise<{ returnTo: string } | undefined> {
  const { rows } = await db.query<{ returnTo: string; live: boolean }>(
    `delete from sign_ins where hash = $1 returning return_to as "returnTo", expires_at > $2 as live`,
    [hashSecret(secret), now],
  );
  return rows[0]?.live === true ? { returnTo: rows[0].returnTo } : undefined;
}

type Person = { issuer: string; subject: string; name: string; now: Date };

/**
 * Binds a name to a provider subject. False if another subject has the name and signed in within the last 90 days.
 * This prevents acting under a colleague's name, or approving twice under two names. Names are case-insensitive.
 */
export async function bindUser(tx: Db, it: Person): Promise<boolean> {
  await tx.query("select pg_advisory_xact_lock(hashtextextended($1, 17))", [it.name.toLowerCase()]);
  const other = "lower(name) = lower($3) and not (issuer = $1 and subject = $2)";
  const ids = [it.issuer, it.subject, it.name];
  await tx.query(`delete from people where ${other} and last_seen_at < $4`, [
    ...ids,
    new Date(it.now.getTime() - NAME_KEPT_MS),
  ]);
  if ((await tx.query(`select from people where ${other}`, ids)).rowCount !== 0) return false;
  await tx.query(
    `insert into people (issuer, subject, name, first_seen_at, last_seen_at) values ($1, $2, $3, $4, $4)
     on conflict (issuer, subject) do update set name = excluded.name, last_seen_at = excluded.last_seen_at`,
    [...ids, it.now],
  );
  return true;
}
