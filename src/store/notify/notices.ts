/** Stores notices (domain/notices) and reads the facts that they are evaluated against. */
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import type { FleetUse } from "../../domain/artifact/discovery.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import { compareVersions } from "../../domain/updater/version.ts";
import {
  SUBJECT_KEYS,
  type NoticeFacts,
  type NoticeKind,
  type NoticeSubjects,
  type ReleaseSubject,
  type Runs,
} from "../../domain/notices.ts";
import type { Db } from "../database.ts";
import { appendEvent } from "../events.ts";
import { readCertificates, readEndingTokens } from "./expiring.ts";
import { readChoices } from "../fleet/choices.ts";
import { readSnapshot } from "../gitops/gitops.ts";
import { jsonb } from "../jsonb.ts";
import { noteNotification } from "./notifications.ts";

export type NoticeRow = {
  id: bigint;
  kind: NoticeKind;
  data: NoticeSubjects[NoticeKind];
  at: Date;
  supersededBy: bigint | null;
  acknowledgedAt: Date | null;
  acknowledgedBy: string | null;
  comment: string | null;
};
const COLUMNS = `id, kind, data, at, superseded_by as "supersededBy", acknowledged_at as "acknowledgedAt",
  acknowledged_by as "acknowledgedBy", comment`;

/**
 * Opens a notice. Returns false if one exists for this kind and subject. For recurring conditions, `again` reopens it
 * and clears its acknowledgment. Call it inside a transaction.
 */
export async function openNotice<K extends NoticeKind>(
  tx: Db,
  kind: K,
  data: NoticeSubjects[K],
  at: Date,
  again = false,
): Promise<boolean> {
  const subject = SUBJECT_KEYS[kind](data);
  const { rows } = await tx.query<{ id: bigint }>(
    `insert into notices (kind, subject, data, at) values ($1, $2, $3, $4)
     on conflict (kind, subject) do update set at = excluded.at, superseded_by = null, acknowledged_at = null,
       acknowledged_by = null, comment = null where $5 returning id`,
    [kind, subject, jsonb(data), at, again],
  );
  const [row] = rows;
  if (row === undefined) return false;
  await appendEvent(tx, "notices", { id: row.id.toString(), kind, ...data, state: "open" });
  return true;
}

/**
 * Opens `release_available`, once per release; it supersedes the open notices of the distribution's other releases.
 * Returns false if this release, or a newer one that is not revoked, was already announced. Call it inside a
 * transaction.
 */
export async function openReleaseNotice(tx: Db, release: ReleaseSubject, at: Date): Promise<boolean> {
  const { rows } = await tx.query<{ id: bigint; version: string; revoked: boolean }>(
    `select n.id, n.data->>'version' as version, exists (select from releases r where r.distribution = $1
        and r.version = n.data->>'version' and r.revoked_at is not null) as revoked
       from notices n where n.kind = 'release_available' and n.data->>'distribution' = $1 and n.superseded_by is null
      for update of n`,
    [release.distribution],
  );
  if (rows.some(({ version, revoked }) => !revoked && compareVersions(version, release.version) >= 0)) return false;
  if (!(await openNotice(tx, "release_available", release, at))) return false;
  const key = `release_available:${release.distribution}/${release.version}`;
  await noteNotification(tx, { key, kind: "release_available", at, data: release });
  await tx.query(
    `update notices n set superseded_by = newest.id from notices newest
      where newest.kind = 'release_available' and newest.subject = $1 and n.id = any($2)`,
    [`${release.distribution}/${release.version}`, rows.map(({ id }) => id)],
  );
  return true;
}

/** Returns notices newest first. `before` is an exclusive upper bound on the notice ID. */
export async function readNotices(
  db: Db,
  { before, kind, limit }: { before?: bigint | undefined; kind?: NoticeKind | undefined; limit: number },
): Promise<NoticeRow[]> {
  const { rows } = await db.query<NoticeRow>(
    `select ${COLUMNS} from notices where ($1::bigint is null or id < $1) and ($2::text is null or kind = $2)
      order by id desc limit $3`,
    [before ?? null, kind ?? null, limit],
  );
  return rows;
}

/** With `lock`, the row stays locked until the caller's transaction ends. */
export async function readNotice(db: Db, id: bigint, lock = false): Promise<NoticeRow | undefined> {
  const { rows } = await db.query<NoticeRow>(
    `select ${COLUMNS} from notices where id = $1 ${lock ? "for update" : ""}`,
    [id],
  );
  return rows[0];
}

/** Call it inside a transaction that has locked the row. */
export async function acknowledgeNotice(
  tx: Db,
  { id, kind, data }: NoticeRow,
  { by, comment, at }: { by: string; comment: string | null; at: Date },
): Promise<void> {
  await tx.query("update notices set acknowledged_at = $2, acknowledged_by = $3, comment = $4 where id = $1", [
    id,
    at,
    by,
    comment,
  ]);
  await appendEvent(tx, "notices", { id: id.toString(), kind, ...data, state: "acknowledged" });
}

/** The desired version of each fleet that manages one. */
export async function readFleetUses(db: Db): Promise<FleetUse[]> {
  const snapshot = await readSnapshot(db);
  const choices = await readChoices(db);
  return (snapshot === undefined ? [] : fleets(snapshot)).flatMap((fleet) => {
    const desired = desiredVersion(fleet, choices.get(fleet.name));
    return desired === undefined
      ? []
      : [{ fleet: fleet.name, distribution: desired.distribution, version: desired.version }];
  });
}

/** Releases that must not be offered. */
export async function revokedReleases(db: Db): Promise<NoticeFacts["revoked"]> {
  const { rows } = await db.query<NoticeFacts["revoked"][number]>(
    `select distribution, version, coalesce(revoked_by, '') as by, coalesce(revoked_reason, '') as reason
       from releases where revoked_at is not null`,
  );
  return rows;
}

/** The current facts that notices are evaluated against. */
export async function readNoticeFacts(db: Db, now: Date): Promise<NoticeFacts> {
  const [uses, runs, revoked, incomplete] = [
    await readFleetUses(db),
    await db.query<Runs>(
      `select a.service_name as distribution, a.version, w.fleet, count(*)::int as hosts
         from agents a join releases r on r.distribution = a.service_name and r.version = a.version
           left join wanted w on w.host = a.uid
        where a.kind = 'collector' and r.revoked_at is not null group by 1, 2, 3 order by 1, 2, 3`,
    ),
    await revokedReleases(db),
    await db.query<NoticeFacts["incomplete"][number]>(
      `select a.distribution, a.version, coalesce(max(a.error_message), '') as message
         from artifacts a join notices n on n.kind = 'release_too_old' and n.subject = a.distribution || '/' || a.version
        where a.state in ('fetching', 'failed') group by 1, 2`,
    ),
  ];
  const [certificates, tokens] = [await readCertificates(db), await readEndingTokens(db)];
  return { nowMs: now.getTime(), uses, runs: runs.rows, revoked, incomplete: incomplete.rows, certificates, tokens };
}

/** The most common platform among a distribution's collectors. Undefined if none has reported one. */
export async function commonestPlatform(
  db: Db,
  distribution: string,
): Promise<{ os: string; arch: string } | undefined> {
  const { rows } = await db.query<{ os: string; arch: string }>(
    `select os, arch from agents where kind = 'collector' and service_name = $1 and os <> '' and arch <> ''
      group by os, arch order by count(*) desc, os, arch limit 1`,
    [distribution],
  );
  return rows[0];
}
