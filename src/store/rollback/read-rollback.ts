/** Reads what `planRollback` needs, for the start of a rollback, its preview and the check of its sender's roles. */
import { planRollback, splitsOf, type OtherFleet, type RollbackPlan } from "../../domain/rollout/rollback-scope.ts";
import type { Db } from "../database.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { readFleet, type RolloutRow, snapshotIdOf } from "../rollout/rollouts.ts";
import { readReturns } from "./read-returns.ts";
import { readRollbackScope, type RollbackScope } from "./rollback-scope.ts";
import { readSnapshotOf } from "../fleet/desired-state.ts";

/** `reached`: the other fleets that the rollback changes. */
export type Rollback = { scope: RollbackScope; plan: RollbackPlan; reached: string[] };

export async function readRollback(db: Db, row: RolloutRow): Promise<Rollback> {
  const known = await readRollbackScope(db, row);
  const isCurrent = (await readFleet(db, row.fleet)).changeKey === row.wantedKey;
  const returning = await readReturning(db, row, known);
  const others = await readOtherFleets(db, known, returning);
  const splits = splitsOf({ ...known, others }).map(({ name }) => name);
  const scope = { ...known, splits };
  const rivals = await readRivals(db, scope, splits.length === 0 ? returning : await readReturning(db, row, scope));
  return {
    scope,
    plan: planRollback({ ...scope, rollout: row, isCurrent, others, rivals }),
    reached: others.flatMap(({ name, hasReturns }) => (hasReturns || splits.includes(name) ? name : [])),
  };
}

/** Only other fleets need this before the rollback begins, so it is empty if no host has moved. */
async function readReturning(db: Db, row: RolloutRow, scope: RollbackScope): Promise<ReadonlySet<string>> {
  if (Object.keys(scope.moved).length === 0) return new Set();
  return new Set((await readReturns(db, row, scope)).returns.map(({ uid }) => uid));
}

async function readOtherFleets(
  db: Db,
  { moved, baseline }: RollbackScope,
  returning: ReadonlySet<string>,
): Promise<OtherFleet[]> {
  if (Object.keys(moved).length === 0) return [];
  const objects = baseline === null ? undefined : (await readSnapshotOf(db, snapshotIdOf(baseline)))?.objects;
  const { rows } = await db.query<RolloutName>(
    "select fleet, n from rollouts where fleet = any($1) and n > 0 and next_fleet_n is null and state = 'succeeded' order by fleet, n",
    [Object.keys(moved)],
  );
  return Object.entries(moved).map(([name, hosts]) => ({
    name,
    hosts,
    isNew: objects?.some((it) => it.kind === "Fleet" && it.name === name) === false,
    hasReturns: hosts.some((host) => returning.has(host)),
    succeeded: rows.filter(({ fleet }) => fleet === name),
  }));
}

async function readRivals(db: Db, { moved }: RollbackScope, returning: ReadonlySet<string>): Promise<RolloutName[]> {
  if (returning.size === 0) return [];
  const { rows } = await db.query<RolloutName>(
    `select fleet, n from rollouts r where fleet = any($1) and n > 0 and next_fleet_n is null and finished_at is null
        and exists (select from targets t where (t.fleet, t.n) = (r.fleet, r.n) and t.host = any($2::uuid[])) order by fleet`,
    [Object.keys(moved), [...returning]],
  );
  return rows;
}
