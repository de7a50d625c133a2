/** Connected hosts whose version offer was postponed, and whose updater is offline. */
import type { Db } from "../database.ts";
import { ITS_TARGET } from "../rollout/counts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

type OfflineUpdaters = { count: number; first: string | null };

export async function readOfflineUpdaters(db: Db, { fleet, n }: RolloutName): Promise<OfflineUpdaters> {
  const { rows } = await db.query<OfflineUpdaters>(
    `select count(*)::int as count, min(t.host_name) as first
       from attempts a ${ITS_TARGET}
      where a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.wave is not null and a.not_before is not null
        and t.to_version is not null and a.not_before is distinct from t.bake_until
        and (select connected from agents where uid = a.host)
        and not (select bool_or(connected) from agents where collector_uid = a.host and link = 'linked')`,
    [fleet, n],
  );
  return rows[0] ?? { count: 0, first: null };
}
