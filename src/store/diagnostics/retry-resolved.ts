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
import { AWAITS_REPAIR, readRollout } from "../rollout/rollouts.ts";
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
      where ${AWAITS_REPAIR} and ($1::text is null or a.fleet = $1)
      group by 1, 2, 4, 5`,
    [fleet],
  );
  const addedBy = await readAdded(db, rows);
  return rows.filter((it) =>
    it.hadFullDisk ? !isBlockedBy(it.report.fullDisk, "change") : isWorthRetrying(addedBy(it), it.report),
  );
}
