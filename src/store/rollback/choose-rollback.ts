/** Finds the rollout that the rollback of a fleet undoes. */
import { chooseAmong, type PastRollout, type RollbackChoice } from "../../domain/rollout/choose-rollback.ts";
import type { Db } from "../database.ts";
import { recallControl } from "../rollout/controls.ts";
import { readFleet } from "../rollout/rollouts.ts";
import { belongsTo, type RolloutName } from "../rollout/rollout-name.ts";

export async function chooseRollback(db: Db, fleet: string, to?: number): Promise<RollbackChoice> {
  const { rows } = await db.query<PastRollout>(
    `select r.fleet, r.n, r.state, r.ending, r.is_revert as "isRevert", r.undone_by is not null as "isUndone",
        r.state = 'succeeded' or exists (select from attempts a where (a.fleet, a.n) = (r.fleet, r.n) and a.offered_at is not null) as "hasBegun",
            r.finished_at is null and exists (select from attempt_counts c where (c.fleet, c.n) = (r.fleet, r.n) and c.target_changed and c.count > 0) as "hasChangedHosts"
       from fleets f join rollouts r on ${belongsTo("r", "f")}
      where f.name = $1 and r.n > 0 order by r.created_at, r.n`,
    [fleet],
  );
  const { baseline, firstN } = await readFleet(db, fleet);
  const choice = chooseAmong(fleet, rows, to, baseline?.hasUnprovenChange === true, firstN);
  const good = rows.findLast(({ state }) => state === "succeeded");
  if (to !== undefined || good === undefined || !("rollout" in choice) || !(await isUndoing(db, choice.rollout, good)))
    return choice;
  // Either one may be the bad change, and rolling back the wrong one would spread it.
  const [newer, older] = [choice.rollout, good].map((one) => `${one.fleet}/${one.n}`);
  return {
    because: `rollout ${newer} is reverting ${older}; to finish that now, run myrctl rollback ${older} --reason TEXT, or to undo it, myrctl rollback ${newer} --reason TEXT`,
  };
}

/** Whether the unfinished rollout `newer` returns all its hosts to the state that they had before `older`. */
async function isUndoing(db: Db, newer: RolloutName, older: RolloutName): Promise<boolean> {
  const returns = (part: string): string =>
    `coalesce(t.to_${part}, t.from_${part}) = coalesce(o.back_${part}, o.from_${part})`;
  const { rows } = await db.query<{ isUndoing: boolean | null }>(
    `select bool_and(${returns("version")} and ${returns("config_hash")}) as "isUndoing"
       from rollouts r join targets t using (fleet, n) join targets o on (o.fleet, o.n, o.host) = ($3, $4, t.host)
      where r.fleet = $1 and r.n = $2 and r.state <> 'succeeded' and r.ending is distinct from 'rollback'`,
    [newer.fleet, newer.n, older.fleet, older.n],
  );
  return rows[0]?.isUndoing === true;
}

/**
 * The rollout that this user already rolled back with this idempotency key, if any. A repeated request must not undo a
 * newer one.
 */
export async function recallRollback(
  db: Db,
  fleet: string,
  principal: string,
  key: string,
): Promise<RolloutName | undefined> {
  const { rows } = await db.query<RolloutName>(
    "select r.fleet, r.n from fleets f join rollouts r on r.fleet = f.name or f.former_names ? r.fleet where f.name = $1 and r.reopened_at is not null",
    [fleet],
  );
  for (const name of rows)
    if ((await recallControl(db, { ...name, control: "rollback", principal, key, via: "api" })) !== undefined)
      return name;
  return undefined;
}
