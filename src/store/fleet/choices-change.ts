/** Sets and clears a fleet's version choice. The allowed range is checked in the transaction that writes the row. */
import { refuseChoice, type Choice } from "../../domain/version-choice/choice.ts";
import { failure, isFailure } from "../../domain/errors.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { findObject } from "../../domain/gitops/snapshot.ts";
import { appendAudit, audit } from "../auth/audit.ts";
import { deleteChoice, lockChoice, putChoice, tellChoice } from "./choices.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { readSnapshot } from "../gitops/gitops.ts";

export type ChoiceRequest = { fleet: string; by: string; reason: string };
/** `changed` is false if this choice was already set. The row then names the original user. */
export type ChoiceChange = { changed: boolean; choice: Choice | null; gitVersion: string };

/**
 * Sets the fleet's desired version until it is chosen again or Git no longer allows it. The same version with the same
 * reason changes nothing. Throws `not_found`, `no_version_choice`, `version_not_allowed` or `version_revoked`.
 * Rejections are audited.
 */
export function chooseVersion(pool: Pool, it: ChoiceRequest & { version: string }, at: Date): Promise<ChoiceChange> {
  const asked = { action: "fleet.version.choose", detail: { version: it.version, reason: it.reason } };
  return auditingRefusals(pool, it, asked, at, async (tx) => {
    // Lock the release before the sync state, in the same order as deletion, so that the chosen release cannot be
    // deleted meanwhile.
    const before = await frameOf(tx, it.fleet);
    await refuseRevoked(tx, before.spec.version?.distribution ?? "", it.version);
    await tx.query("select from gitops_state for share");
    const fleet = await frameOf(tx, it.fleet);
    const refused = refuseChoice(fleet, it.version);
    if (refused !== undefined) throw refused;
    const { distribution = "", version: gitVersion = "" } = desiredVersion(fleet) ?? {};
    const known = await lockChoice(tx, it.fleet);
    const isSame = known?.version === it.version && known.reason === it.reason && known.distribution === distribution;
    const choice = isSame
      ? known
      : await putChoice(tx, { ...it, distribution, at: at.toISOString(), defaultThen: gitVersion });
    await record(tx, it, asked, { changed: !isSame, previous: known?.version ?? null, gitVersion }, at);
    return { changed: !isSame, choice, gitVersion };
  });
}

/** Clears the fleet's choice, so that Git's version applies. Idempotent. Throws `not_found`. */
export function unchooseVersion(pool: Pool, it: ChoiceRequest, at: Date): Promise<ChoiceChange> {
  const asked = { action: "fleet.version.unchoose", detail: { reason: it.reason } };
  return auditingRefusals(pool, it, asked, at, async (tx) => {
    await tx.query("select from gitops_state for share");
    const known = await lockChoice(tx, it.fleet);
    const gitVersion = desiredVersion(await frameOf(tx, it.fleet))?.version ?? "";
    if (known !== undefined) await deleteChoice(tx, it.fleet);
    await record(tx, it, asked, { changed: known !== undefined, previous: known?.version ?? null, gitVersion }, at);
    return { changed: known !== undefined, choice: null, gitVersion };
  });
}

async function frameOf(tx: Db, name: string): Promise<Fleet> {
  const snapshot = await readSnapshot(tx);
  const fleet = snapshot && findObject(snapshot, "Fleet", name);
  if (fleet === undefined) throw failure("not_found", { what: `fleet ${name}` });
  return fleet;
}

async function refuseRevoked(tx: Db, distribution: string, version: string): Promise<void> {
  const { rows } = await tx.query<{ by: string; reason: string; revoked: boolean }>(
    `select coalesce(revoked_by, '') as by, coalesce(revoked_reason, '') as reason, revoked_at is not null as revoked
       from releases where distribution = $1 and version = $2 for share`,
    [distribution, version],
  );
  const [row] = rows;
  if (row?.revoked === true)
    throw failure("version_revoked", { release: `${distribution} ${version}`, by: row.by, reason: row.reason });
}

type Asked = { action: string; detail: Record<string, unknown> };

async function record(
  tx: Db,
  { fleet, by }: ChoiceRequest,
  { action, detail }: Asked,
  done: { changed: boolean; previous: string | null; gitVersion: string },
  at: Date,
): Promise<void> {
  const entry = { principal: by, action, object: `fleet/${fleet}`, outcome: "accepted" } as const;
  if (done.changed) await tellChoice(tx, fleet, { action, ...detail });
  await appendAudit(tx, { ...entry, detail: { ...detail, ...done } }, at);
}

/**
 * Runs `work` in a transaction. If the request is rejected, writes the audit entry after the rollback, so that it
 * persists.
 */
async function auditingRefusals<T>(
  pool: Pool,
  { fleet, by }: ChoiceRequest,
  { action, detail }: Asked,
  at: Date,
  work: (tx: Db) => Promise<T>,
): Promise<T> {
  try {
    return await transaction(pool, work);
  } catch (error) {
    if (isFailure(error))
      await audit(
        pool,
        { principal: by, action, object: `fleet/${fleet}`, outcome: "refused", code: error.code, detail },
        at,
      );
    throw error;
  }
}
