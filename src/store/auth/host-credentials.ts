/** Per-host credentials. Only their hashes are stored. */
import type { ExchangeFacts, HostGrant } from "../../domain/agents/host-credential.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { notify, type Db } from "../database.ts";
import { hashSecret } from "./tokens.ts";

/** SQL for whether updater `u` and collector `c` have the same host credential or none, or are switching to one. */
export const SAME_HOST_CREDENTIAL = `(u.host_credential is not distinct from c.host_credential
  or (num_nulls(u.host_credential, c.host_credential) = 1 and exists (select from host_credentials h
    where h.host = coalesce(u.host_credential, c.host_credential) and h.claims @> array[u.uid, c.uid])))`;

/** Locks a host's credentials, so that a revocation cannot miss a secret that is being issued to that host. */
export const lockHost = (tx: Db, host: string): Promise<unknown> =>
  tx.query("select pg_advisory_xact_lock(hashtextextended($1::uuid::text, 0))", [host]);

/** Finds a secret, revoked or not, and locks its host until the transaction ends. */
export async function findHostCredential(tx: Db, secret: string): Promise<ExchangeFacts["current"]> {
  const read = () =>
    tx.query<NonNullable<ExchangeFacts["current"]>>(
      `select host, token_id as "tokenId", revoked_at is not null as "isRevoked" from host_credentials
        where hash in ($1, limited_hash($1))`,
      [hashSecret(secret)],
    );
  const [found] = (await read()).rows;
  if (found === undefined) return undefined;
  await lockHost(tx, found.host);
  return (await read()).rows[0];
}

/**
 * Returns a substitute for a secret whose token was lost in a database restore. The substitute counts as revoked, so it
 * only identifies the host.
 */
export async function findFormerCredential(tx: Db, host: string): Promise<ExchangeFacts["current"]> {
  await lockHost(tx, host);
  const { rows } = await tx.query<{ tokenId: string }>(
    `select token_id as "tokenId" from host_credentials where host = $1 order by created_at desc limit 1`,
    [host],
  );
  return rows[0] && { host, tokenId: rows[0].tokenId, isRevoked: true };
}

/** False if the secret is already stored. */
export async function insertHostCredential(
  db: Db,
  secret: string,
  grant: HostGrant,
  revokedAt: Date | null = null,
): Promise<boolean> {
  const { rowCount } = await db.query(
    `insert into host_credentials (host, token_id, hash, host_name, claims, created_at, revoked_at)
     values ($1, $2, $3, $4, $5, $6, $7) on conflict (hash) do nothing`,
    [grant.host, grant.tokenId, hashSecret(secret), grant.hostName, grant.claims, grant.issuedAt, revokedAt],
  );
  return rowCount === 1;
}

export type HostCredentialRow = {
  id: string;
  hostName: string;
  token: string;
  createdAt: Date;
  revokedAt: Date | null;
  usedBy: string[];
};

/** Finds credentials by ID, agent UID, or current or enrolled host name, including those of deleted hosts. */
export async function findHostCredentials(
  db: Db,
  key: { id: string | null; name: string | null },
): Promise<HostCredentialRow[]> {
  const { rows } = await db.query<HostCredentialRow>(
    `select distinct on (h.host) h.host as id, h.host_name as "hostName", t.name as token, h.created_at as "createdAt",
        h.revoked_at as "revokedAt",
        array(select distinct host_name from agents where host_credential = h.host order by 1) as "usedBy"
       from host_credentials h join enrollment_tokens t on t.id = h.token_id
      where h.host in (select host from host_credentials where host = $1 or lower(host_name) = lower($2)
        union select host_credential from agents where uid = $1 or lower(host_name) = lower($2))
      order by h.host, h.revoked_at is not null, h.created_at desc`,
    [key.id, key.name],
  );
  return rows;
}

/** Revokes every secret of a host. False if none was valid. */
export async function revokeHostCredential(tx: Db, host: string): Promise<boolean> {
  await lockHost(tx, host);
  const { rows } = await tx.query(
    `with revoked as (update host_credentials set revoked_at = now() where host = $1 and revoked_at is null returning claims),
       members as (delete from token_members where uid in (select unnest(claims) from revoked))
     select from revoked`,
    [host],
  );
  if (rows.length === 0) return false;
  await notify(tx, CHANNELS.credentials);
  await notify(tx, CHANNELS.agents);
  return true;
}

/**
 * The secrets revoked since an earlier call's `at`, so that the cost does not grow with the number of hosts. The overlap
 * covers transactions that committed late.
 */
export async function revokedSince(db: Db, since: Date | null): Promise<{ ids: string[]; at: Date | null }> {
  const { rows } = await db.query<{ ids: string[]; at: Date }>(
    `select now() as at, array(select id::text from host_credentials
       where revoked_at > coalesce($1::timestamptz, '-infinity') - interval '10 minutes') as ids`,
    [since],
  );
  return rows[0] ?? { ids: [], at: since };
}
