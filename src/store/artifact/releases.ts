/**
 * Releases: one version of a distribution with all its archives. A revoked release is not offered, is not a rollback
 * target, and pauses its rollouts. Its archives are kept, because hosts may still run it.
 */
import { CHANNELS } from "../../domain/channels.ts";
import type { Attribution } from "../../domain/rollout/holds.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { appendAudit } from "../auth/audit.ts";
import { notify, type Db } from "../database.ts";
import { appendEvent } from "../events.ts";
import { openNotice } from "../notify/notices.ts";
import { noteNotification } from "../notify/notifications.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import { lockRelease } from "./release-pins.ts";
import { usersOf, type ReleaseUser } from "./release-users.ts";
import { lockFleet } from "../rollout/rollouts.ts";
import { removeFromDesiredSet } from "./desired-set.ts";
import type { ReleaseName } from "./release-name.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";
import type { RolloutEvent } from "../../domain/rollout/lifecycle.ts";

export type ReleaseRow = ReleaseName & {
  revoked: Attribution | null;
  /** The platforms for which an archive was requested, such as `linux_amd64`. */
  platforms: string[];
  /** The number of collectors that report this release. */
  hosts: number;
};
export type RolloutName = { fleet: string; n: number };
/** `held` lists the release's open rollouts, on which the `revoked` hold was set or cleared. */
export type ReleaseChange = { changed: boolean; held: RolloutName[] };

/** Every release that was ever requested, sorted by distribution and then by version, newest first. */
export async function listReleases(db: Db, only?: ReleaseName): Promise<ReleaseRow[]> {
  const { rows } = await db.query<ReleaseRow>(
    `select r.distribution, r.version, revoked_hold(r.distribution, r.version)->'revoked' as revoked,
        coalesce((select array_agg(a.os || '_' || a.arch order by a.os, a.arch) from artifacts a
          where a.distribution = r.distribution and a.version = r.version), '{}') as platforms,
        (select count(*)::int from agents c where c.kind = 'collector' and c.service_name = r.distribution
          and c.version = r.version) as hosts
      from releases r where $1::text is null or (r.distribution = $1 and r.version = $2)
      order by r.distribution, string_to_array(regexp_replace(r.version, '[^0-9.].*$', ''), '.')::bigint[] desc, r.version desc`,
    [only?.distribution ?? null, only?.version ?? null],
  );
  return rows;
}

/**
 * Stops offering the release: its open rollouts get the hold `revoked`, and unsent offers are withdrawn. Idempotent.
 * Call it inside a transaction.
 */
export async function revokeRelease(tx: Db, it: ReleaseName, entry: Attribution, now: Date): Promise<ReleaseChange> {
  const { rowCount } = await tx.query(
    `insert into releases (distribution, version, revoked_at, revoked_reason, revoked_by) values ($1, $2, $3, $4, $5)
     on conflict (distribution, version) do update set revoked_at = excluded.revoked_at,
       revoked_reason = excluded.revoked_reason, revoked_by = excluded.revoked_by where releases.revoked_at is null`,
    [it.distribution, it.version, now, entry.reason, entry.by],
  );
  const changed = (rowCount ?? 0) > 0;
  if (changed) await tellRevoked(tx, it, entry, now);
  const held = await changeHolds(tx, it, { is: "held", entry: { ...entry, kind: "revoked" }, keepsEarlier: true }, now);
  await record(tx, "release.revoke", it, entry, { changed, held }, now);
  return { changed, held };
}

async function tellRevoked(tx: Db, { distribution, version }: ReleaseName, by: Attribution, at: Date): Promise<void> {
  await openNotice(tx, "release_revoked", { distribution, version }, at, true);
  const key = `release_revoked:${distribution}/${version}:${at.toISOString()}`;
  const data = { distribution, version, by: by.by, reason: by.reason };
  await noteNotification(tx, { key, kind: "release_revoked", at, data });
}

/** Lifts the revocation and resumes the rollouts that have no other hold. Call it inside a transaction. */
export async function unrevokeRelease(tx: Db, it: ReleaseName, entry: Attribution, now: Date): Promise<ReleaseChange> {
  const { rowCount } = await tx.query(
    `update releases set revoked_at = null, revoked_reason = null, revoked_by = null
      where distribution = $1 and version = $2 and revoked_at is not null`,
    [it.distribution, it.version],
  );
  const changed = (rowCount ?? 0) > 0;
  const held = await changeHolds(tx, it, { is: "lifted", hold: "revoked" }, now);
  await record(tx, "release.unrevoke", it, entry, { changed, held }, now);
  return { changed, held };
}

/**
 * Applies `event` to each open rollout of the release. Takes the locks in the usual order: fleet, then
 * rollout.
 */
async function changeHolds(
  tx: Db,
  { distribution, version }: ReleaseName,
  event: RolloutEvent,
  now: Date,
): Promise<RolloutName[]> {
  const { rows } = await tx.query<RolloutName>(
    `select fleet, n from rollouts where distribution = $1 and version = $2 and finished_at is null order by fleet, n`,
    [distribution, version],
  );
  for (const { fleet, n } of rows) {
    await lockFleet(tx, fleet);
    await changeRollout(tx, { fleet, n }, now, async (row) => {
      if (isFinalState(row.state)) return; // the rollout ended before we got the lock
      await applyEvent(tx, row, event, now);
    });
  }
  return rows;
}

export type Deletion = { changed: boolean; archives: number; users: ReleaseUser[] };

/**
 * Deletes a release from the depots, except archives that another release shares. Its verification records stay, so a
 * later fetch or upload must have the same bytes. If the release is in use, deletes nothing and returns its `users`.
 * Returns undefined if it does not exist. Call it inside a transaction.
 */
export async function deleteRelease(
  tx: Db,
  it: ReleaseName,
  entry: Attribution,
  now: Date,
): Promise<Deletion | undefined> {
  if (!(await lockRelease(tx, it))) return undefined;
  // This lock prevents a new snapshot, and so new plans, between the check and the removal.
  await tx.query("select from gitops_state for share");
  // This lock waits for any transaction that is opening an offer of the release, so that `usersOf` sees that offer. A
  // later one finds the artifact removed (migration 0024).
  await tx.query("select from artifacts where distribution = $1 and version = $2 order by id for update", [
    it.distribution,
    it.version,
  ]);
  const users = await usersOf(tx, it);
  if (users.length > 0) return { changed: false, archives: 0, users };
  const archives = await removeFromDesiredSet(tx, it, `deletion of ${it.distribution} ${it.version}`);
  const { rowCount } = await tx.query(
    "delete from artifacts where distribution = $1 and version = $2 and verification is null and state = 'failed'",
    [it.distribution, it.version],
  );
  const changed = archives > 0 || (rowCount ?? 0) > 0;
  const object = `release/${it.distribution}/${it.version}`;
  const detail = { reason: entry.reason, changed, archives };
  await appendAudit(tx, { principal: entry.by, action: "release.delete", object, outcome: "accepted", detail }, now);
  if (changed) await appendEvent(tx, "depots", { kind: "release", ...it, state: "release.delete" });
  return { changed, archives, users };
}

async function record(
  tx: Db,
  action: string,
  { distribution, version }: ReleaseName,
  { by, reason }: Attribution,
  { changed, held }: ReleaseChange,
  now: Date,
): Promise<void> {
  const object = `release/${distribution}/${version}`;
  const detail = { reason, changed, rollouts: held.map(({ fleet, n }) => `${fleet}/${n}`) };
  await appendAudit(tx, { principal: by, action, object, outcome: "accepted", detail }, now);
  if (!changed) return;
  await appendEvent(tx, "depots", { kind: "release", distribution, version, state: action });
  await notify(tx, CHANNELS.artifacts);
}
