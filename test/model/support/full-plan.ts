/** Checks the incremental planner: once it has processed all `plan_marks`, a plan of all fleets must write nothing. */
import { planAll } from "../../../src/activities/plan/plan-fleets.ts";
import type { Pool } from "../../../src/store/database.ts";
import { readSnapshot } from "../../../src/store/gitops/gitops.ts";

const TABLES = ["wanted", "fleets", "rollouts", "targets", "attempts", "offers", "dropped_choices"];

async function readTables(pool: Pool): Promise<string[]> {
  const selects = TABLES.map((table) => `select '${table} ' || t::text as row from ${table} t`);
  return (await pool.query<{ row: string }>(selects.join(" union all "))).rows.map(({ row }) => row);
}

/**
 * Plans all fleets and returns the rows that this changed. Undefined if marks are unprocessed or there is no snapshot.
 */
export async function writtenByFullPlan(pool: Pool, now: Date): Promise<string[] | undefined> {
  const { rowCount } = await pool.query("select from plan_marks where kind <> 'timer' limit 1");
  const snapshot = rowCount === 0 ? await readSnapshot(pool) : undefined;
  if (snapshot === undefined) return undefined;
  const before = new Set(await readTables(pool));
  const [failure] = (await planAll({ pool, now: () => now }, snapshot, () => undefined)).failures;
  if (failure !== undefined) throw failure.error;
  return (await readTables(pool)).filter((row) => !before.has(row));
}
