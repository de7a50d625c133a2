/** Reads and deletes the rows that release 0.3.0 left in `parked_waits`. Nothing else uses that table. */
import type { Db } from "./database.ts";

export async function readParkedWorkflows(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ id: string }>("select workflow_id as id from parked_waits");
  return rows.map(({ id }) => id);
}

export const forgetParkedWait = (db: Db, workflowId: string): Promise<unknown> =>
  db.query("delete from parked_waits where workflow_id = $1", [workflowId]);
