/**
 * Removes artifacts from the desired set. The database increments the generation and writes the outbox row (migration
 * 0013). The set is a union over all releases, so a digest that another release shares stays in it.
 */
import type { Db } from "../database.ts";
import type { ReleaseName } from "./release-name.ts";

/**
 * Removes a release from the desired set, and returns its number of archives. Depots delete them after the grace
 * period, unless another release shares them. Rows and verification records stay, so a fetch or upload can restore it.
 * Call it inside a transaction.
 */
export async function removeFromDesiredSet(
  tx: Db,
  { distribution, version }: ReleaseName,
  cause: string,
): Promise<number> {
  await tx.query("select set_config('myriarch.cause', $1, true)", [cause]);
  const { rowCount } = await tx.query(
    "update artifacts set wanted = false, state = 'removed' where distribution = $1 and version = $2 and wanted",
    [distribution, version],
  );
  // Restart the retention period.
  await tx.query("update releases set unneeded_since = null where distribution = $1 and version = $2", [
    distribution,
    version,
  ]);
  return rowCount ?? 0;
}
