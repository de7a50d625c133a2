/**
 * When a depot serves corrupt data or interrupts a full read, asks it to verify its copies now instead of at the next
 * scrub. It quarantines the bad ones, replication repairs them, and the findings go into the history.
 */
import type { DepotClient } from "../../depot/client.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { depotById } from "../../store/depot/depots.ts";
import { noteFindings } from "../../store/depot/replication-history.ts";
import type { SourceFault } from "./stream-artifact.ts";

type Deps = {
  pool: Pool;
  depotClient: (address: NonNullable<Awaited<ReturnType<typeof depotById>>>) => DepotClient;
  wakeReplication: (cause: string) => Promise<unknown>;
  log: { error(fields: object, message: string): void };
};

/** The report never throws. An error is logged, and the depot's own scrub finds the copy later. */
export const createCorruptCopyReport =
  ({ pool, depotClient, wakeReplication, log }: Deps) =>
  async (fault: SourceFault): Promise<void> => {
    const { node, sha256 } = fault;
    const what = fault.interrupted ? "download source interrupted a read" : "checksum mismatch from download source";
    log.error(fault, `${what}; failing over (no host received bad data)`);
    try {
      const depot = await depotById(pool, node);
      if (depot === undefined) return; // the source was this host's staging folder
      const client = depotClient(depot);
      await client.suspect(sha256);
      const { findings } = await client.status();
      if (findings !== undefined) await transaction(pool, (tx) => noteFindings(tx, node, findings));
      await wakeReplication(
        `${fault.interrupted ? "interrupted read" : "checksum mismatch"} for ${sha256.slice(0, 12)} on ${node}`,
      );
    } catch (err) {
      log.error({ err, node, sha256 }, "failed to ask the depot to verify its copies");
    }
  };
