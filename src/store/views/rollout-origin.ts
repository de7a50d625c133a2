/** Where a rollout comes from: the commit, and what its targets ran before. */
import type { Db } from "../database.ts";

const MOST_VERSIONS = 10;

/** A null version is unknown, as when the collector never reported one. */
export async function readFromVersions(
  db: Db,
  fleet: string,
  n: number,
): Promise<{ version: string | null; hosts: number }[]> {
  const { rows } = await db.query<{ version: string | null; hosts: number }>(
    `select nullif(from_version, '') as version, sum(count)::int as hosts from target_counts where fleet = $1 and n = $2
      group by 1 having sum(count) > 0 order by 2 desc, 1 limit ${MOST_VERSIONS}`,
    [fleet, n],
  );
  return rows;
}

/** Returns null if the commit's snapshot was pruned. */
export async function readOrigin(db: Db, commit: string): Promise<{ author: string; subject: string } | null> {
  const { rows } = await db.query<{ author: string; subject: string }>(
    "select author, subject from snapshots where commit = $1",
    [commit],
  );
  return rows[0] ?? null;
}
