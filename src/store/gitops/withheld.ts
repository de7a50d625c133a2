/** The teams whose changes a commit's snapshot leaves out. */
import type { Withheld } from "../../domain/teams/violation.ts";
import type { Db } from "../database.ts";

/** Undefined if the commit was read without teams, or is not retained. */
export async function readWithheld(db: Db, commit: string | null): Promise<Withheld[] | undefined> {
  const { rows } = await db.query<{ withheld: Withheld[] | null }>(
    `select withheld from (select 1 as source, withheld from snapshots where commit = $1
       union all select 2, withheld from git_commits join git_trees using (tree) where commit = $1) x order by source limit 1`,
    [commit],
  );
  return rows[0]?.withheld ?? undefined;
}

export async function readAppliedWithheld(db: Db): Promise<Withheld[]> {
  const { rows } = await db.query<{ withheld: Withheld[] | null }>(
    "select s.withheld from snapshots s join gitops_state g on g.applied_commit = s.commit",
  );
  return rows[0]?.withheld ?? [];
}
