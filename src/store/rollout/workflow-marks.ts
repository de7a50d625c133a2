/** Remembers where a rollout's workflow was running, so that its deletion can be told from the loss of Temporal's data. */
import type { Db } from "../database.ts";
import type { RolloutName } from "./rollout-name.ts";

export type WorkflowMark = { namespaceId: string; run: number };

/** Without `run`, the mark is for the rollout's current run. */
export async function markWorkflows(
  db: Db,
  rollouts: readonly (RolloutName & { run?: number })[],
  namespaceId: string,
): Promise<void> {
  await db.query(
    `insert into rollout_workflows as w (fleet, n, namespace_id, marked_run)
     select fleet, n, $4, coalesce(x.run, r.run) from unnest($1::text[], $2::int[], $3::int[]) as x(fleet, n, run) join rollouts r using (fleet, n)
     on conflict (fleet, n) do update set namespace_id = excluded.namespace_id, marked_run = excluded.marked_run
       where (w.namespace_id, w.marked_run) is distinct from (excluded.namespace_id, excluded.marked_run)`,
    [rollouts.map(({ fleet }) => fleet), rollouts.map(({ n }) => n), rollouts.map(({ run }) => run), namespaceId],
  );
}

export async function readWorkflowMark(db: Db, { fleet, n }: RolloutName): Promise<WorkflowMark | undefined> {
  const { rows } = await db.query<WorkflowMark>(
    `select namespace_id as "namespaceId", marked_run as run from rollout_workflows
      where fleet = $1 and n = $2 and namespace_id is not null`,
    [fleet, n],
  );
  return rows[0];
}

/** Returns whether there was a mark. */
export async function unmarkWorkflow(db: Db, { fleet, n }: RolloutName): Promise<boolean> {
  const { rowCount } = await db.query(
    "update rollout_workflows set namespace_id = null where fleet = $1 and n = $2 and namespace_id is not null",
    [fleet, n],
  );
  return rowCount === 1;
}
