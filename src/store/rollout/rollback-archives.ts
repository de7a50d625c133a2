/** Targets that were planned while the server had no archive of their rollback version. */
import type { ArtifactRef } from "../../domain/artifact/asset.ts";
import { ROLLBACK_FETCH } from "../../domain/artifact/rollback-fetch.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { ITS_ATTEMPT } from "./counts.ts";
import { changeRollout } from "./rollout-state.ts";
import type { RolloutName } from "./rollout-name.ts";

const VERSION = "coalesce(t.back_version, case when t.to_version is not null then t.from_version end)";
/** The first condition selects the partial index. */
const LACKS_ARCHIVE = `t.way_back <> 'yes' and t.way_back = 'no_way_back' and ${VERSION} is not null`;

/**
 * The missing archives that open rollouts would need for a rollback. For each rollout, returns only those that the most
 * hosts need.
 */
export async function readRollbackBuilds(
  db: Db,
  only: { fleets?: readonly string[] | undefined; n?: number },
): Promise<ArtifactRef[]> {
  const { rows } = await db.query<ArtifactRef>(
    `select distinct r.distribution, x.version, x.os, x.arch from rollouts r cross join lateral (
         select ${VERSION} as version, c.os, c.arch from targets t ${ITS_ATTEMPT} join agents c on c.uid = t.host
          where (t.fleet, t.n) = (r.fleet, r.n) and ${LACKS_ARCHIVE} and c.service_name = r.distribution
            and (r.n > 0 or a.finished_at is null)
          group by 1, 2, 3 order by count(*) desc, 1, 2, 3 limit $3) x
      where r.finished_at is null and r.ending is null and not r.is_revert and ($1::text[] is null or r.fleet = any($1))
        and coalesce(r.n = $2, r.prepared_at is not null)`,
    [only.fleets ?? null, only.n ?? null, ROLLBACK_FETCH.archives],
  );
  return rows;
}

/**
 * SQL: this archive is all that target `t` lacks for a rollback. As in the planner, a host's first configuration has no
 * rollback target, with or without the archive.
 */
const NEEDS_ONLY_IT = `${LACKS_ARCHIVE} and ${VERSION} = $2
  and (t.back_version is not null or t.to_config_hash is null or t.from_config_hash is not null)
  and (select (service_name, os, arch) = ($1, $3, $4) from agents where uid = t.host)`;

/** Records that the targets which lacked only this archive can be rolled back, in one rollout or in all. */
export async function markReversible(pool: Pool, ref: ArtifactRef, now: Date, only?: RolloutName): Promise<void> {
  const build = [ref.distribution, ref.version, ref.os, ref.arch];
  const { rows } = await pool.query<RolloutName>(
    `select r.fleet, r.n from rollouts r
      where r.distribution = $1 and ($5::text is null or (r.fleet, r.n) = ($5, $6)) and revoked_hold($1, $2) is null
        and r.ending is distinct from 'rollback'
        and (select count(*) > 0 from targets t where (t.fleet, t.n) = (r.fleet, r.n) and ${NEEDS_ONLY_IT})`,
    [...build, only?.fleet ?? null, only?.n ?? null],
  );
  const update = `update targets t set way_back = 'yes' where t.fleet = $5 and t.n = $6 and ${NEEDS_ONLY_IT}`;
  for (const { fleet, n } of rows)
    await transaction(pool, (tx) =>
      changeRollout(tx, { fleet, n }, now, async ({ ending }) => {
        // A rollback records its own obstacles under the same code.
        if (ending === "rollback") return false;
        await tx.query(update, [...build, fleet, n]);
        return "steps";
      }),
    );
}
