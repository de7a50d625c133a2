/** The state of fetches for rollback targets (migration 0077). */
import type { ArtifactRef } from "../../domain/artifact/asset.ts";
import { ROLLBACK_FETCH, type RollbackFetch } from "../../domain/artifact/rollback-fetch.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { notify, type Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

const KEY = "distribution, version, os, arch";
const IS_IT = `(${KEY}) = ($1, $2, $3, $4)`;
const keyOf = ({ distribution, version, os, arch }: ArtifactRef): string[] => [distribution, version, os, arch];

export async function readRollbackFetches(
  db: Db,
  refs: readonly ArtifactRef[],
): Promise<(RollbackFetch & { ref: ArtifactRef })[]> {
  if (refs.length === 0) return [];
  const { rows } = await db.query<RollbackFetch & { ref: ArtifactRef }>(
    `select distinct to_jsonb(x) as ref, b.asked_at as "askedAt", b.progress_at as "progressAt",
         case when revoked_hold(x.distribution, x.version) is not null then 'revoked'
           when f.state = 'verified' then 'verified' else 'missing' end as archive
       from jsonb_to_recordset($1) as x(distribution text, version text, os text, arch text)
         left join artifacts f using (${KEY}) left join rollback_fetches b using (${KEY}) order by 1`,
    [jsonb(refs)],
  );
  return rows;
}

/** Records that a fetch was requested. Also schedules the first retry, in case the workflow never starts. */
export async function noteAsked(db: Db, ref: ArtifactRef, at: Date): Promise<void> {
  await db.query(
    `insert into rollback_fetches (${KEY}, asked_at, progress_at, retry_at) values ($1, $2, $3, $4, $5, $5, $6)
     on conflict (${KEY}) do update set asked_at = $5, progress_at = $5, retries = 0, retry_at = $6`,
    [...keyOf(ref), at, new Date(at.getTime() + ROLLBACK_FETCH.firstRetryMs)],
  );
}

/** Records progress for all running fetches, because the others may be queued behind the one that progressed. */
export async function noteProgress(db: Db, at: Date): Promise<void> {
  await db.query(
    `update rollback_fetches set progress_at = $1
      where (${KEY}) in (select ${KEY} from rollback_fetches where progress_at < $1 for update skip locked)`,
    [at],
  );
}

export async function noteEnded(db: Db, ref: ArtifactRef, { isFinal }: { isFinal: boolean }): Promise<void> {
  await db.query(
    `update rollback_fetches set progress_at = null, retry_at = case when not $5 then retry_at end where ${IS_IT}`,
    [...keyOf(ref), isFinal],
  );
  await notify(db, CHANNELS.artifacts, "rollback fetch");
}

/** Returns the fetches whose retry is due, and schedules their next retry. */
export async function claimRetries(db: Db, now: Date): Promise<ArtifactRef[]> {
  const { rows } = await db.query<ArtifactRef>(
    `update rollback_fetches set retries = retries + 1,
         retry_at = case when retries + 1 < $2 then $1::timestamptz + $3 * 2 ^ (retries + 1) * interval '1 ms' end
      where retry_at <= $1 returning ${KEY}`,
    [now, ROLLBACK_FETCH.retries, ROLLBACK_FETCH.firstRetryMs],
  );
  return rows;
}
