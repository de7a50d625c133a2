/** Keeps the freeze periods of the applied policies as rows, so that they also apply to rollouts planned before them. */
import { periodInstants } from "../../domain/gitops/freeze-period.ts";
import { canonicalJson } from "../../domain/gitops/parse/plain-json.ts";
import { fleets, policyOf, type Objects } from "../../domain/gitops/snapshot.ts";
import { commitText, appliedSpec, type KeptPolicies } from "../../domain/risks/kept-policies.ts";
import type { Db } from "../database.ts";
import { announceFreezes } from "./freeze-changes.ts";
import { jsonb } from "../jsonb.ts";

/** Call it in the transaction that applies the snapshot. */
export async function savePolicyFreezes(tx: Db, snapshot: Objects, kept: KeptPolicies, now: Date): Promise<void> {
  const periods = fleets(snapshot).flatMap((fleet) => {
    const { name, spec } = policyOf(snapshot, fleet);
    const inGit = new Set(spec.freezes?.map(canonicalJson));
    const why = `${commitText(kept.get(fleet.name)?.commit ?? null)} removes this freeze together with other changes, which must still wait`;
    return (appliedSpec(snapshot, fleet, kept).freezes ?? []).map((period) => {
      const { startsMs, endsMs } = periodInstants(period);
      const times = { starts_at: new Date(startsMs), ends_at: new Date(endsMs) };
      const isKept = !inGit.has(canonicalJson(period));
      const reason = isKept ? `${period.reason} (${why})` : period.reason;
      return { fleet: fleet.name, policy: name, reason, ...times, is_kept: isKept };
    });
  });
  const { rowCount } = await tx.query(
    `with desired as (select distinct * from jsonb_to_recordset($1)
         as d(fleet text, policy text, reason text, starts_at timestamptz, ends_at timestamptz, is_kept boolean) where ends_at > $2),
       removed as (update freezes set ended = true where policy is not null and not ended
         and (fleet, policy, reason, starts_at, ends_at, is_kept) not in (select * from desired))
     insert into freezes (fleet, policy, reason, starts_at, ends_at, is_kept)
     select * from desired except select fleet, policy, reason, starts_at, ends_at, is_kept from freezes where not ended`,
    [jsonb(periods), now],
  );
  if (rowCount !== 0) await announceFreezes(tx);
}
