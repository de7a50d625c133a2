/** Which artifacts of rollouts have failed to be fetched, or have not been requested yet. */
import { ARCHES, SYSTEMS, type ArtifactRef } from "../../domain/artifact/asset.ts";
import type { Db } from "../database.ts";
import type { RolloutRow } from "./rollouts.ts";

/** Fetch failures count only from this time on. An archive that failed earlier is fetched again. */
export const fetchesCountFrom = ({ failuresFrom, createdAt }: RolloutRow): Date =>
  failuresFrom !== null && failuresFrom > createdAt ? failuresFrom : createdAt;

/** The archives of the rollout's version that it has asked the source for, and that the source lacks although it has others. */
export async function readUnpublished(db: Db, row: RolloutRow): Promise<ArtifactRef[]> {
  if (row.version === null) return [];
  const { rows } = await db.query<ArtifactRef>(
    `select distribution, version, os, arch from artifacts
      where distribution = $1 and version = $2 and state = 'failed' and error_code = 'artifact_incomplete' and tried_at >= $3
        and exists (select from artifacts where distribution = $1 and version = $2 and state in ('verified', 'fetching'))`,
    [row.distribution, row.version, row.preparedAt === null ? fetchesCountFrom(row) : row.createdAt],
  );
  return rows;
}

/** Whether a fetch of this release has failed at or after `since`. */
export async function hasFailedSince(
  db: Db,
  { distribution, version }: { distribution: string; version: string },
  since: Date,
): Promise<boolean> {
  const { rowCount } = await db.query(
    `select 1 from artifacts where distribution = $1 and version = $2 and state = 'failed' and tried_at >= $3 limit 1`,
    [distribution, version, since],
  );
  return (rowCount ?? 0) > 0;
}

/**
 * Artifacts that waiting targets of open, prepared rollouts need and that were never asked for. No archive
 * exists for an unknown platform, and its name could be too long for a workflow ID.
 */
export async function missingArtifacts(db: Db, fleets?: readonly string[]): Promise<ArtifactRef[]> {
  const { rows } = await db.query<ArtifactRef>(
    `select distinct r.distribution, t.to_version as version, c.os, c.arch
       from rollouts r join targets t using (fleet, n) join attempts a using (fleet, n, host, attempt)
         join agents c on c.uid = t.host
      where r.finished_at is null and r.prepared_at is not null and r.ending is null and a.phase = 'pending'
        and a.direction = 'forward' and t.to_version is not null and c.service_name = r.distribution
        and c.version <> t.to_version and ($1::text[] is null or r.fleet = any($1))
        and c.os = any($2::text[]) and c.arch = any($3::text[])
        and not exists (select from artifacts f where f.distribution = r.distribution and f.version = t.to_version
          and f.os = c.os and f.arch = c.arch and f.state <> 'removed')
      limit 50`,
    [fleets ?? null, [...SYSTEMS], [...ARCHES]],
  );
  return rows;
}
