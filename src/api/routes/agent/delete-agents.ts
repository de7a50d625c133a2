/** Deletes agents on a user's request, with one audit entry for each. */
import { CHANNELS } from "../../../domain/channels.ts";
import { failure } from "../../../domain/errors.ts";
import { deleteAgent } from "../../../store/agent/forget-agents.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { readAgentFleet } from "../../../store/auth/fleet-limit.ts";
import { removeTokenMembers } from "../../../store/auth/token-members.ts";
import { notify, type Db } from "../../../store/database.ts";

export type DeleteRequest = { principal: string; reason: string; force: boolean; now: Date };

/** Returns the agents that existed. Throws `control_conflict`, which must roll `tx` back. */
export async function deleteAgents(
  tx: Db,
  uids: readonly string[],
  { principal, reason, force, now }: DeleteRequest,
): Promise<{ uid: string; hostName: string; fleet: string | null }[]> {
  // Read all fleets before deleting anything, because an updater's fleet is found through its collector.
  const fleets = new Map<string, string | null>();
  for (const uid of uids) fleets.set(uid, await readAgentFleet(tx, uid));
  const deleted = [];
  for (const uid of uids) {
    const row = await deleteAgent(tx, uid, force, now);
    if (row?.outcome === "in_flight")
      throw failure("control_conflict", {
        control: "delete",
        because: `an update of ${row.hostName} is in progress and the host may still complete it; wait, or force the deletion`,
      });
    if (row !== undefined) deleted.push({ uid, hostName: row.hostName, fleet: fleets.get(uid) ?? null });
  }
  await removeTokenMembers(tx, uids);
  // Audit last, so that the transaction never waits for a row lock while it has the audit log locked.
  for (const { uid, hostName, fleet } of deleted) {
    const detail = { reason, hostName, ...(fleet !== null && { fleet }), ...(force && { force }) };
    await appendAudit(tx, { principal, action: "agents.delete", object: uid, outcome: "accepted", detail }, now);
  }
  await notify(tx, CHANNELS.agents);
  return deleted;
}
