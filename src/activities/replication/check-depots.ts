/**
 * The periodic check of all depots, which writes no workflow history. It can overlap an execution, so it stores no
 * listing: any difference from a fully replicated state is left to the next execution.
 */
import { isDeepStrictEqual } from "node:util";
import type { FindingsMark } from "../../domain/depot/node-status.ts";
import { readDepotPins } from "../../store/artifact/depot-pins.ts";
import { stagingHolders } from "../../store/artifact/staging.ts";
import * as rows from "../../store/depot/depots.ts";
import { noteWords } from "../../store/depot/replication-history.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { appendEvent } from "../../store/events.ts";
import type { DepotClients } from "./depot-clients.ts";

export type CheckDeps = { pool: Pool; depots: DepotClients; minCopies: number };

/** Sends each depot its configuration and lists it. True if an execution would change nothing. Throws if one fails. */
export async function isAllReplicated({ pool, depots, minCopies }: CheckDeps): Promise<boolean> {
  const [wanted, all] = [await rows.readWantedSet(pool), await rows.listDepots(pool)];
  const complete = await rows.listCompleteDepots(pool, wanted.artifacts.length);
  const isStored = all.every(
    ({ nodeId, state, error }) => state === "active" && error === null && complete.has(nodeId),
  );
  const isLost = all.length === 0 && wanted.artifacts.length > 0;
  if (!isStored || isLost || (await stagingHolders(pool)).length > 0) return false;
  const config = { ...wanted, ...(await readDepotPins(pool)) };
  const peers = all.map(({ readUrl }) => new URL(readUrl).origin);
  const isUnchanged = async (depot: rows.DepotRow): Promise<boolean> => {
    const client = depots.of(depot);
    await client.putConfig(config, peers);
    const { generation, epoch, copies, disks, findings } = await client.listOf(wanted.artifacts);
    const isSame = generation === depot.generation && epoch === wanted.epoch && copies.every((it) => it === "all");
    if (!isSame || hasNewFindings(depot, findings) || !isDeepStrictEqual(statesOf(disks), statesOf(depot.disks)))
      return false;
    await rows.depotConfirmed(pool, depot.nodeId, disks);
    return true;
  };
  if ((await Promise.all(all.map(isUnchanged))).includes(false)) return false;
  // A restart may have changed `minCopies`.
  await transaction(pool, (tx) => noteWords(tx, minCopies, new Date()));
  await appendEvent(pool, "depots", { kind: "checked" });
  return true;
}

const statesOf = (disks: rows.DepotRow["disks"]): string[][] => disks.map(({ path, state }) => [path, state]);

export const hasNewFindings = ({ findingsRead: read }: rows.DepotRow, mark?: FindingsMark): boolean =>
  mark !== undefined && mark.count > 0 && (mark.life !== read?.life || mark.count !== read.count);
