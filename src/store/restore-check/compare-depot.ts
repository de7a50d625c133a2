/** A depot gets its generation from the database, so a higher one proves that the database has lost changes. */
import { transaction, type Pool } from "../database.ts";
import { readGeneration } from "../depot/depots.ts";
import { pauseInstallation } from "../restore.ts";

/** Pauses the installation if the depot is ahead, and returns the evidence. */
export async function compareDepot(
  pool: Pool,
  node: string,
  depot: { epoch: string; generation: number },
  now: Date,
): Promise<string | undefined> {
  const { epoch, generation } = await readGeneration(pool);
  if (depot.epoch !== epoch || depot.generation <= generation) return undefined;
  const evidence = `depot ${node} is at generation ${depot.generation}, and the database at ${generation}`;
  await transaction(pool, (tx) => pauseInstallation(tx, evidence, now));
  return evidence;
}
