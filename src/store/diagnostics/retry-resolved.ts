/**
 * Retries a catch-up that was never sent, once the host reports that the cause is gone: a full disk, or an unresolved
 * reference in its first configuration.
 */
import { isBlockedBy, isWorthRetrying } from "../../domain/diagnostics/reference-check.ts";
import type { ReferenceReport } from "../../domain/diagnostics/wire.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { ITS_TARGET } from "../rollout/counts.ts";
import { replanRetries, retryTargets } from "../rollout/retry.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import { AWAITS_ROOM, MAY_RETRY, readRollout } from "../rollout/rollouts.ts";
import { HAS_DIAGNOSTICS, readAdded, type ConfigChange } from "./references.ts";

/** Unlike an operator's retry, this lifts no pause and reopens no aborted catch-up. */
export async function retryResolved(pool: Pool, now: Date): Promise<void> {
  for (const fleet of new Set((await readResolved(pool, null)).map((it) => it.fleet)))
    await transaction(pool, async (tx) => {
      const row = await readRollout(tx, fleet, 0, "update");
      // Read again under the lock, because another replica may have retried these hosts already.
      const hosts = (await readResolved(tx, fleet)).flatMap((it) => it.hosts);
      if (row === undefined || hosts.length === 0) return;
      await changeRollout(tx, row, now, async () => {
        await retryTargets(tx, row, now, hosts);
        await replanRetries(tx, row, now);
      });
    });
}

type Refused = ConfigChange & { fleet: string; report: ReferenceReport; hadFullDisk: boolean; hosts: string[] };

async function readResolved(db: Db, fleet: string | null): Promise<Refused[]> {
  const { rows } = await db.query<Refused>(
    `select a.fleet, r.report, null as "fromConfig", encode(t.to_config_hash, 'hex') as "toConfig",
         a.failure_class = 'disk_full' as "hadFullDisk", json_agg(a.host) as hosts
       from attempts a ${ITS_TARGET}
         cross join lateral (select report from agents u join reference_reports on updater = u.uid
           where u.collector_uid = a.host and u.link = 'linked' and u.connected and ${HAS_DIAGNOSTICS} limit 1) r
      where a.n = 0 and a.failure_class in ('unresolved_reference', 'disk_full') and not a.is_replaced and a.finished_at is not null
        and case a.failure_class when 'disk_full' then ${AWAITS_ROOM} else t.first_config end
        and ($1::text is null or a.fleet = $1) and ${MAY_RETRY}
        and (select t.to_config_hash is null or remote_config_hash is distinct from t.to_config_hash from agents where uid = a.host)
        and (select bool_or(b.offered_at > a.finished_at and (not t.first_config or b.failure_class is distinct from a.failure_class))
          from attempts b where b.host = a.host) is not true
        and (select ending is null and finished_at is null from rollouts where fleet = a.fleet and n = 0)
      group by 1, 2, 4, 5`,
    [fleet],
  );
  const addedBy = await readAdded(db, rows);
  return rows.filter((it) =>
    it.hadFullDisk ? !isBlockedBy(it.report.fullDisk, "change") : isWorthRetrying(addedBy(it), it.report),
  );
}
