/** The dependencies of the artifact and depot routes. */
import type { DepotClient } from "../../../depot/client.ts";
import type { PlaintextHosts } from "../../../domain/config/plaintext.ts";
import type { Pool } from "../../../store/database.ts";

export type ArtifactRouteDeps = {
  pool: Pool;
  now: () => Date;
  minCopies: number;
  /** How long an unused release is kept. */
  keepForMs: number;
  /** Default: none. */
  plaintextHosts?: PlaintextHosts;
  /** Creates a client for forwarding a user's request to a depot. */
  depotClient: (address: { controlUrl: string; readUrl: string }) => DepotClient;
  /** Triggers replication. Rejects if Temporal is unreachable; the watchdog then starts it some minutes later. */
  wakeReplication: (cause: string) => Promise<void>;
};
