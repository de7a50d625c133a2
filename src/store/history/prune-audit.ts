import { appendAudit, PRUNED } from "../auth/audit.ts";
import { transaction, type Pool } from "../database.ts";

/**
 * Deletes the start of the audit log, and appends the last deleted hash, where verification starts. The newest
 * expired entry stays, to prove how old the deleted ones were. So do the last verified entry and all later ones.
 */
export function pruneAudit(pool: Pool, before: Date, limit: number, now: Date): Promise<number> {
  return transaction(pool, async (tx) => {
    const watched = await tx.query<{ hash: string }>(
      "select head_hash as hash from audit_watch where head_hash is not null for update skip locked",
    );
    const head = watched.rows[0]?.hash;
    if (head === undefined) return 0;
    const { rows } = await tx.query<{ seq: bigint; at: Date; hash: string }>(
      "select seq, at, encode(hash, 'hex') as hash from audit order by seq limit $1",
      [limit + 1],
    );
    const isExpired = (i: number): boolean => (rows[i]?.at ?? before) < before;
    const deleted = rows.findIndex(({ hash }, i) => hash === head || !isExpired(i) || !isExpired(i + 1));
    const last = rows[deleted - 1];
    if (last === undefined) return 0;
    await tx.query("delete from audit where seq <= $1", [last.seq]);
    await tx.query("delete from audit_fleets where seq <= $1", [last.seq]);
    const detail = { deleted, before, lastHash: last.hash };
    await appendAudit(tx, { ...PRUNED, principal: "system", outcome: "accepted", detail }, now);
    return deleted;
  });
}
