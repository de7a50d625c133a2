/**
 * Decides whether the configuration explains a gap at the start of the audit log. Nothing in the database may, because
 * whoever can delete entries can also forge the entry of a pruning.
 */
export type AuditRetention = {
  keepAuditForMs?: number | undefined;
  /** An admin's statement that an earlier retention deleted the entries before this time. */
  auditPrunedUntilMs?: number | undefined;
};

/** `oldest` is the time of the oldest remaining entry. Pruning keeps one expired entry, so that this time is a proof. */
export const explainsGap = ({ keepAuditForMs, auditPrunedUntilMs }: AuditRetention, oldest: Date, now: Date): boolean =>
  (keepAuditForMs !== undefined && oldest.getTime() <= now.getTime() - keepAuditForMs) ||
  (auditPrunedUntilMs !== undefined && oldest.getTime() <= auditPrunedUntilMs);
