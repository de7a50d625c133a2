/**
 * Batches the authorization lookups of downloads, so that thousands of concurrent hosts use one database connection.
 */
import { readDownloadables, type Downloadable } from "../../store/artifact/downloads.ts";
import type { Pool } from "../../store/database.ts";
import { createBatchedLookup } from "../opamp/admission/batched-lookup.ts";

export type DownloadLookup = (artifact: string, agent: string) => Promise<Downloadable | undefined>;

const GATHER_MS = 20;

/** Nothing is cached: a download after a withdrawal or a revocation is refused. */
export function createDownloadLookup(pool: Pool): DownloadLookup {
  const query = async (keys: readonly string[]): Promise<Map<string, Downloadable | undefined>> => {
    const requests = keys.map((key) => key.split(" ")).map(([artifact = "", agent = ""]) => ({ artifact, agent }));
    const found = await readDownloadables(pool, requests);
    return new Map(keys.map((key, i) => [key, found[i]]));
  };
  const lookup = createBatchedLookup({ query, keepMs: 0, gatherMs: GATHER_MS, nowMs: () => performance.now() });
  return (artifact, agent) => lookup.ask(`${artifact} ${agent}`);
}
