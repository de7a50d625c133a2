/** Drops the version choices that a newly applied revision does not allow. */
import { markDrops, planDrops, type Drop, type DropMark } from "../../domain/version-choice/plan-drops.ts";
import { assignAgents } from "../../domain/fleet/assign.ts";
import type { Objects } from "../../domain/gitops/snapshot.ts";
import type { AuditEntry } from "../../store/auth/audit.ts";
import { dropChoices, readChoices } from "../../store/fleet/choices.ts";
import type { Db } from "../../store/database.ts";
import { fleetMembers, readPlanAgents } from "../../store/fleet/desired-state.ts";

/**
 * Drops the version choices that `revision` disallows. Call it in the transaction that applies the revision, with the
 * sync state locked. Returns the audit entries.
 */
export async function dropDisallowed(
  tx: Db,
  before: Objects,
  revision: Objects & { commit: string },
  now: Date,
): Promise<AuditEntry[]> {
  const { drops, marks } = await findDrops(tx, before, revision);
  return dropChoices(tx, marks, drops, revision.commit, now);
}

/** Finds the choices that the revision would drop, and the fleets whose hosts each drop affects. Writes nothing. */
export async function findDrops(
  db: Db,
  before: Objects,
  revision: Objects,
): Promise<{ drops: Drop[]; marks: DropMark[] }> {
  const drops = planDrops(await readChoices(db), revision);
  const gone = drops.flatMap(({ choice, isGone }) => (isGone ? [choice.fleet] : []));
  const moves = gone.length === 0 ? [] : await findMoves(db, revision, gone);
  return { drops, marks: markDrops(drops, before, moves) };
}

/** Finds the new fleets of hosts whose fleet this revision deletes. */
async function findMoves(db: Db, revision: Objects, gone: readonly string[]): Promise<{ from: string; to: string }[]> {
  const members = await fleetMembers(db, gone);
  const assigned = assignAgents(revision, await readPlanAgents(db));
  return members.flatMap(({ host, fleet }) => {
    const to = assigned.get(host)?.fleet ?? null;
    return to === null ? [] : [{ from: fleet, to }];
  });
}
