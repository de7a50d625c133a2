/** Which rollouts run the activity `watchGates`. Temporal restarts that activity, so these rows need no lease. */
import type { Db } from "../database.ts";
import type { RolloutName } from "./rollout-name.ts";

export async function setWatchesGates(db: Db, { fleet, n }: RolloutName, isWatching: boolean): Promise<void> {
  await db.query(
    `insert into rollout_workflows (fleet, n, watches_gates) values ($1, $2, $3)
     on conflict (fleet, n) do update set watches_gates = excluded.watches_gates`,
    [fleet, n, isWatching],
  );
}

export async function readGateWatchers(db: Db, only?: RolloutName): Promise<RolloutName[]> {
  const { rows } = await db.query<RolloutName>(
    `select fleet, n from rollout_workflows where watches_gates ${only === undefined ? "" : "and fleet = $1 and n = $2"}`,
    only === undefined ? [] : [only.fleet, only.n],
  );
  return rows;
}
