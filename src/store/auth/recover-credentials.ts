/** Recovers host credentials that were lost in a database restore. */
import {
  inheritedRevocation,
  isRecoverable,
  type HostGrant,
  type Proof,
  type RecoveringToken,
  type RecoveryFacts,
} from "../../domain/agents/host-credential.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { appendAudit, PRUNED } from "./audit.ts";
import { insertHostCredential, lockHost } from "./host-credentials.ts";
import { hashSecret } from "./tokens.ts";

/** `grant` must have been read from `secret`. */
export type DecryptedSecret = { secret: string; grant: HostGrant; checkProof: (tokenHash: Buffer) => Proof };

/** Skips secrets that are stored or not recoverable, so that refused hosts cost only one query and write nothing. */
export async function recoverHostCredentials(
  pool: Pool,
  secrets: readonly DecryptedSecret[],
  now: Date,
): Promise<void> {
  // The stored hash of a limited token has a prefix.
  const { rows } = await pool.query<RecoveringToken & { index: number; tokenHash: Buffer }>(
    `select k.n::int - 1 as index, substr(t.hash, length(t.hash) - 31) as "tokenHash", t.watch_only as "watchOnly",
        ${msOf("t.recovers_unproven_until")} as "unprovenUntilMs"
       from unnest($1::bytea[], $2::uuid[]) with ordinality as k(hash, token, n)
       join enrollment_tokens t on t.id = k.token
      where not exists (select from host_credentials h where h.hash in (k.hash, limited_hash(k.hash)))`,
    [secrets.map(({ secret }) => hashSecret(secret)), secrets.map(({ grant }) => grant.tokenId)],
  );
  for (const { index, tokenHash, ...token } of rows) {
    const lost = secrets[index];
    if (lost === undefined) continue;
    const proof = lost.checkProof(tokenHash);
    if (isRecoverable(proof, token, now.getTime())) await transaction(pool, (tx) => recover(tx, lost, proof, now));
  }
}

async function recover(tx: Db, { secret, grant }: DecryptedSecret, proof: Proof, now: Date): Promise<void> {
  await lockHost(tx, grant.host);
  const facts = await readFacts(tx, grant);
  if (facts === undefined) return;
  const revokedAt = inheritedRevocation(grant.issuedAt, facts);
  if (!(await insertHostCredential(tx, secret, grant, revokedAt))) return;
  const outcome = revokedAt === null && !facts.isTokenRevoked ? "accepted" : "refused";
  const detail = { id: grant.host, token: facts.token, issuedAt: grant.issuedAt, proof };
  const object = `host/${grant.hostName}`;
  await appendAudit(tx, { principal: "system", action: "hosts.recover", object, outcome, detail }, now);
}

/** If retention may have deleted the entry of a host's removal, the host counts as removed. */
async function readFacts(tx: Db, { host, tokenId, claims }: HostGrant) {
  const { rows } = await tx.query<RecoveryFacts & { token: string; isTokenRevoked: boolean }>(
    `select t.name as token, t.revoked_at is not null as "isTokenRevoked",
        (select max(revoked_at) from host_credentials where host = $1) as "revokedAt",
        exists (select from host_credentials where host = $1 and revoked_at is null) as "hasValidSecret",
        case when t.closed_at is not null and cardinality($3::uuid[]) > 0
            and not exists (select from agents where uid = any($3::uuid[]))
          then greatest((select max(at) from audit
            where action = 'agents.delete' and outcome = 'accepted' and object = any($3::uuid[]::text[])),
            (select max((detail->>'before')::timestamptz) from audit where object = $4 and action = $5))
        end as "removedAt"
       from enrollment_tokens t where t.id = $2`,
    [host, tokenId, claims, PRUNED.object, PRUNED.action],
  );
  return rows[0];
}
