/** Agent credentials: enrollment tokens and host credentials by hash, and client certificates by subject. */
import type { Db } from "../database.ts";

/**
 * A host credential. `id` identifies the secret, and `host` its owner. `claims` lists the instance UIDs that the host
 * used with the shared enrollment token.
 */
export type OwnCredential = { id: string; host: string; claims: string[] };
export type Enrollment = {
  id: string;
  name: string;
  labels: Record<string, string>;
  expiresAt: Date | null;
  /** The IDs of the tokens that this one succeeds, directly or indirectly. */
  succeeds: string[];
  isClosed: boolean;
  watchOnly: boolean;
  /** Set if the hash is that of a host credential which was issued for this token. */
  own: OwnCredential | null;
};

/**
 * Looks up the valid tokens and host credentials among `hashes`, keyed by hexadecimal hash. A host credential does not
 * expire with its token.
 */
export async function findEnrollments(
  db: Db,
  hashes: readonly Uint8Array[],
  now: Date,
): Promise<Map<string, Enrollment>> {
  const { rows } = await db.query<Enrollment & { hash: string }>(
    `with recursive asked as (
       select hash as shown, unnest(array[hash, limited_hash(hash), watch_only_hash(hash)]) as hash
       from unnest($1::bytea[]) as hash),
     live as (
       select id, name, labels, expires_at, successor_of, closed_at, watch_only, encode(shown, 'hex') as hash,
         null::jsonb as own
       from enrollment_tokens join asked using (hash)
       where revoked_at is null and (expires_at is null or expires_at > $2)
       union all select t.id, t.name, t.labels, null, t.successor_of, t.closed_at, t.watch_only, encode(shown, 'hex'),
         jsonb_build_object('id', h.id, 'host', h.host, 'claims', h.claims)
       from host_credentials h join asked using (hash) join enrollment_tokens t on t.id = h.token_id
       where h.hash = any(array(select hash from asked)) and h.revoked_at is null and t.revoked_at is null),
     line as (
       select id as token, successor_of as elder from live where successor_of is not null
       union select l.token, t.successor_of from line l join enrollment_tokens t on t.id = l.elder
       where t.successor_of is not null)
     select id, name, labels, expires_at as "expiresAt", hash, own, closed_at is not null as "isClosed",
       watch_only as "watchOnly", array(select elder::text from line where token = live.id) as succeeds from live`,
    [hashes, now],
  );
  return new Map(rows.map(({ hash, ...row }) => [hash, row]));
}

/** Returns the given enrollment tokens that are no longer valid, or closed to new hosts. */
export async function endedEnrollments(
  db: Db,
  ids: readonly string[],
  now: Date,
): Promise<Map<string, "revoked" | "expired" | "closed">> {
  const { rows } = await db.query<{ id: string; how: "revoked" | "expired" | "closed" }>(
    `select asked.id, case when t.id is null or t.revoked_at is not null then 'revoked'
         when t.expires_at <= $2 then 'expired' else 'closed' end as how
     from unnest($1::uuid[]) as asked(id) left join enrollment_tokens t using (id)
     where t.id is null or t.revoked_at is not null or t.expires_at <= $2 or t.closed_at is not null`,
    [ids, now],
  );
  return new Map(rows.map(({ id, how }) => [id, how]));
}

/** Returns the given client certificate subjects that are denied. */
export async function deniedSubjects(db: Db, subjects: readonly string[]): Promise<string[]> {
  const { rows } = await db.query<{ subject: string }>(
    "select subject from denied_certificates where subject = any($1::text[])",
    [subjects],
  );
  return rows.map((row) => row.subject);
}

export type DeniedCertificate = { subject: string; reason: string; deniedBy: string; deniedAt: Date };
const COLUMNS = `subject, reason, denied_by as "deniedBy", denied_at as "deniedAt"`;

export const listDenied = async (db: Db): Promise<DeniedCertificate[]> =>
  (await db.query<DeniedCertificate>(`select ${COLUMNS} from denied_certificates order by subject`)).rows;

/** Denies all certificates with this subject. Returns false if the subject was already denied. */
export async function denyCertificate(db: Db, it: DeniedCertificate): Promise<boolean> {
  const { rowCount } = await db.query(
    `insert into denied_certificates (subject, reason, denied_by, denied_at) values ($1, $2, $3, $4)
     on conflict (subject) do nothing`,
    [it.subject, it.reason, it.deniedBy, it.deniedAt],
  );
  return rowCount === 1;
}

/** Accepts certificates with this subject again. Returns false if the subject was not denied. */
export async function allowCertificate(db: Db, subject: string): Promise<boolean> {
  return (await db.query("delete from denied_certificates where subject = $1", [subject])).rowCount === 1;
}
