/** Keeps a renamed fleet frozen: the freezes of a fleet that left Git pass to the fleets that its hosts are in now. */
import type { Assignment } from "../../domain/fleet/assign.ts";
import { findObject, type Objects } from "../../domain/gitops/snapshot.ts";
import { appendAudits, type AuditEntry } from "../../store/auth/audit.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { carryFreeze } from "../../store/freeze/freeze-changes.ts";
import { readFreezes } from "../../store/freeze/freezes.ts";
import { formerMembers } from "../../store/fleet/desired-state.ts";

/** Call it before the fleets are planned, while the hosts are still recorded under the old name. */
export async function carryFreezes(
  pool: Pool,
  snapshot: Objects,
  assigned: ReadonlyMap<string, Assignment>,
  now: Date,
): Promise<void> {
  const frozen = new Set((await readFreezes(pool, now)).flatMap(({ fleet }) => fleet ?? []));
  for (const from of frozen) {
    if (findObject(snapshot, "Fleet", from) !== undefined) continue;
    const successors = new Set((await formerMembers(pool, from)).flatMap((host) => assigned.get(host)?.fleet ?? []));
    await transaction(pool, async (tx) => {
      const entries: AuditEntry[] = [];
      for (const to of successors) entries.push(...(await carryFreeze(tx, from, to)));
      await appendAudits(tx, entries, now);
    });
  }
}
