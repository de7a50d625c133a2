/** Tracks which hosts use an enrollment token, closes a token to new hosts, and limits it to fleets. */
import { CHANNELS } from "../../domain/channels.ts";
import { notify, type Db } from "../database.ts";

/** Closes the token, or reopens it if `at` is null. Undefined if there is no such token. */
export async function setTokenClosed(
  tx: Db,
  id: string,
  at: Date | null,
): Promise<{ name: string; changed: boolean } | undefined> {
  const { rows } = await tx.query<{ name: string; changed: boolean }>(
    "select name, (closed_at is null) <> $2 as changed from enrollment_tokens where id = $1 for no key update",
    [id, at === null],
  );
  if (rows[0]?.changed !== true) return rows[0];
  await tx.query("update enrollment_tokens set closed_at = $2 where id = $1", [id, at]);
  if (at !== null)
    await tx.query(
      `with recursive line as (select $1::uuid as id union select successor_of from line join enrollment_tokens using (id))
       insert into token_members (uid, credential)
       select member, credential from agents join line on credential = 'token:' || line.id::text,
           unnest(array[uid, case kind when 'updater' then collector_uid end]) as member
        where host_credential is null and member is not null on conflict do nothing`,
      [id],
    );
  await notify(tx, CHANNELS.credentials);
  return rows[0];
}

/** Undefined if there is no such token. A watch-only token is not changed. */
export async function setTokenFleets(
  tx: Db,
  id: string,
  fleets: readonly string[],
): Promise<{ name: string; watchOnly: boolean; changed: boolean } | undefined> {
  const { rows } = await tx.query<{ name: string; watchOnly: boolean; changed: boolean }>(
    `with changed as (update enrollment_tokens set fleets = $2
         where id = $1 and not watch_only and fleets is distinct from $2::text[] returning id)
     select name, watch_only as "watchOnly", exists (select from changed) as changed from enrollment_tokens where id = $1`,
    [id, fleets],
  );
  return rows[0];
}

/**
 * For each UID, the shared tokens (`token:<id>`) that it is known to use. A collector that has not registered yet is
 * known only if its updater had named it when the token was closed.
 */
export async function readMemberships(db: Db, uids: readonly string[]): Promise<Map<string, string[]>> {
  const { rows } = await db.query<{ uid: string; credentials: string[] }>(
    `select k.uid, array(select credential from token_members where uid = k.uid
         union select credential from agents where uid = k.uid) as credentials
       from unnest($1::uuid[]) as k(uid)
      where not exists (select from agents where uid = k.uid and host_credential is not null)`,
    [uids],
  );
  return new Map(rows.map(({ uid, credentials }) => [uid, credentials]));
}

/** Returns the given token IDs that are not closed. */
export async function readOpenTokens(db: Db, ids: readonly string[]): Promise<Map<string, true>> {
  const { rows } = await db.query<{ id: string }>(
    "select id from enrollment_tokens where id = any($1::uuid[]) and closed_at is null",
    [ids],
  );
  return new Map(rows.map(({ id }) => [id, true]));
}

export const removeTokenMembers = (db: Db, uids: readonly string[]): Promise<unknown> =>
  db.query("delete from token_members where uid = any($1::uuid[])", [uids]);

export type TokenHosts = { hosts: number; sharedHosts: number };
export const NO_HOSTS: TokenHosts = { hosts: 0, sharedHosts: 0 };

/** Counts hosts by token ID. A collector and its updater are one host. Revoked hosts are left out. */
export async function countTokenHosts(db: Db): Promise<Map<string, TokenHosts>> {
  const { rows } = await db.query<TokenHosts & { id: string }>(
    `select substr(credential, 7) as id, count(distinct coalesce(collector_uid, uid))::int as hosts,
        count(distinct coalesce(collector_uid, uid)) filter (where host_credential is null)::int as "sharedHosts"
       from agents where credential like 'token:%' and (host_credential is null
         or exists (select from host_credentials h where h.host = host_credential and h.revoked_at is null))
      group by credential`,
  );
  return new Map(rows.map(({ id, ...counts }) => [id, counts]));
}
