/** Deletes tokens that were revoked or have expired. An unknown token is refused too, so this grants nothing. */
import { transaction, type Pool } from "../database.ts";

/**
 * A host's own credential outlives its token's expiry. A revoked credential is deleted only with its token, because it
 * would otherwise be recovered like one that a restore has lost. A token stays as long as its successor: its members and
 * the inventory entries that are pinned to it apply to the successor, and no other token may take its name.
 */
const UNUSED = `select id from enrollment_tokens t where least(revoked_at, expires_at) < $1
  and 'token:' || id not in (select distinct credential from agents where credential is not null)
  and (revoked_at is not null or not exists (select from host_credentials h where h.token_id = t.id and h.revoked_at is null))
  and not exists (select from enrollment_tokens n where n.successor_of = t.id)`;

export async function pruneTokens(pool: Pool, before: Date): Promise<void> {
  await pool.query(
    `with gone as (delete from api_tokens where least(revoked_at, expires_at) < $1 returning id)
     delete from sessions where token in (select id from gone)`,
    [before],
  );
  await transaction(pool, async (tx) => {
    const { rows } = await tx.query<{ id: string }>(`${UNUSED} order by id for update of t`, [before]);
    for (const { id } of rows) {
      await tx.query("delete from token_members where credential = $1", [`token:${id}`]);
      await tx.query("delete from credential_teams where credential = $1", [`token:${id}`]);
      await tx.query("delete from enrollment_tokens where id = $1", [id]);
    }
    if (rows.length > 0)
      await tx.query("delete from host_agents m where not exists (select from host_credentials where host = m.host)");
  });
}
