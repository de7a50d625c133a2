/** Data for periodic checks: the expiry of tokens and certificates, and the last verified head of the audit chain. */
import type { ClientCertificate } from "../../domain/agents/client-certificates.ts";
import type { CertificateFact, TokenFact } from "../../domain/notices.ts";
import type { Db } from "../database.ts";

/** Deletes the recorded certificates of all other addresses. */
export async function forgetOtherPlaces(db: Db, places: readonly string[]): Promise<void> {
  await db.query("delete from certificates where place <> all($1)", [places]);
}

export async function noteCertificate(db: Db, it: CertificateFact, now: Date): Promise<void> {
  await db.query(
    `insert into certificates (place, subject, fingerprint, starts_at, expires_at, seen_at) values ($1, $2, $3, $4, $5, $6)
     on conflict (place) do update set subject = excluded.subject, fingerprint = excluded.fingerprint,
       starts_at = excluded.starts_at, expires_at = excluded.expires_at, seen_at = excluded.seen_at`,
    [it.place, it.subject, it.fingerprint, new Date(it.fromMs), new Date(it.toMs), now],
  );
}

export async function noteOutsideToken(
  db: Db,
  it: Pick<TokenFact, "what" | "name" | "fromMs" | "toMs">,
): Promise<void> {
  await db.query(
    `insert into outside_tokens (name, what, starts_at, expires_at) values ($1, $2, $3, $4)
     on conflict (name) do update set starts_at = excluded.starts_at, expires_at = excluded.expires_at`,
    [it.name, it.what, new Date(it.fromMs), new Date(it.toMs)],
  );
}

export async function forgetOtherTokens(db: Db, names: readonly string[]): Promise<void> {
  await db.query("delete from outside_tokens where name <> all($1)", [names]);
}

const MS = (column: string): string => `(extract(epoch from ${column}) * 1000)::float8`;

export async function readCertificates(db: Pick<Db, "query">): Promise<CertificateFact[]> {
  const { rows } = await db.query<CertificateFact>(
    `select place, subject, fingerprint, ${MS("starts_at")} as "fromMs", ${MS("expires_at")} as "toMs"
       from certificates order by place`,
  );
  return rows;
}

export async function readClientCertificates(db: Db): Promise<ClientCertificate[]> {
  const { rows } = await db.query<ClientCertificate>(
    `select substr(credential, 6) as subject, (certificate->>'fromMs')::float8 as "fromMs",
        (certificate->>'toMs')::float8 as "toMs", ${MS("max(last_seen_at)")} as "seenMs"
       from agents where certificate is not null and credential like 'cert:%'
        and substr(credential, 6) not in (select subject from denied_certificates) group by 1, 2, 3`,
  );
  return rows;
}

/** Tokens that have an expiry time, including revoked ones. */
export async function readEndingTokens(db: Pick<Db, "query">): Promise<TokenFact[]> {
  const { rows } = await db.query<TokenFact>(
    `select 'api' as what, id::text, name, ${MS("created_at")} as "fromMs", ${MS("expires_at")} as "toMs",
        revoked_at is not null as revoked, null::text as successor
       from api_tokens where expires_at is not null
     union all
     select 'enrollment', t.id::text, t.name, ${MS("t.created_at")}, ${MS("t.expires_at")}, t.revoked_at is not null,
        (with recursive later as (
           select id, name, revoked_at from enrollment_tokens where successor_of = t.id
           union select n.id, n.name, n.revoked_at from later l join enrollment_tokens n on n.successor_of = l.id
            where l.revoked_at is not null)
         select min(name) from later where revoked_at is null)
       from enrollment_tokens t where t.expires_at is not null
     union all
     select what, name || ' ' || extract(epoch from expires_at)::bigint, name, ${MS("starts_at")}, ${MS("expires_at")}, false, null
       from outside_tokens
     order by 1, 3`,
  );
  return rows;
}

/** The last verified head of the audit chain. Undefined before the first check. */
export async function readWatchedHead(db: Db): Promise<string | undefined> {
  const { rows } = await db.query<{ hash: string | null }>("select head_hash as hash from audit_watch");
  return rows[0]?.hash ?? undefined;
}

export async function noteWatchedHead(db: Db, hash: string | null, now: Date): Promise<void> {
  await db.query(
    `insert into audit_watch (head_hash, checked_at) values ($1, $2)
     on conflict (one) do update set head_hash = excluded.head_hash, checked_at = excluded.checked_at`,
    [hash, now],
  );
}
