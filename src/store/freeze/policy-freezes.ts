/** Keeps the freeze periods of the applied policies as rows, so that they also apply to rollouts planned before them. */
import { periodInstants } from "../../domain/gitops/freeze-period.ts";
import { fleets, policyOf, type Objects } from "../../domain/gitops/snapshot.ts";
import type { Db } from "../database.ts";
import { announceFreezes } from "./freeze-changes.ts";
import { jsonb } from "../jsonb.ts";

/** Call it in the transaction that applies the snapshot. */
export async function savePolicyFreezes(tx: Db, snapshot: Objects, now: Date): Promise<void> {
  const periods = fleets(snapshot).flatMap((fleet) => {
    const { name, spec } = policyOf(snapshot, fleet);
    return (spec.freezes ?? []).map((period) => {
      const { startsMs, endsMs } = periodInstants(period);
      const times = { starts_at: new Date(startsMs), ends_at: new Date(endsMs) };
      return { fleet: fleet.name, policy: name, reason: period.reason, ...times };
    });
  });
  const { rowCount } = await tx.query(
    `with desired as (select distinct * from jsonb_to_recordset($1)
         as d(fleet text, policy text, reason text, starts_at timestamptz, ends_at timestamptz) where ends_at > $2),
       removed as (update freezes set ended = true where policy is not null and not ended
         and (fleet, policy, reason, starts_at, ends_at) not in (select * from desired))
     insert into freezes (fleet, policy, reason, starts_at, ends_at)
     select * from desired except select fleet, policy, reason, starts_at, ends_at from freezes where not ended`,
    [jsonb(periods), now],
  );
  if (rowCount !== 0) await announceFreezes(tx);
}
