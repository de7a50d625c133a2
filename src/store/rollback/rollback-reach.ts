/** Finds the fleets that a rollback changes. It follows renamed fleets and moved hosts. */
import type { Db } from "../database.ts";
import { hasHosts } from "../fleet/applied-configs.ts";
import { readRollout } from "../rollout/rollouts.ts";
import { readReturns } from "./read-returns.ts";
import { readRollbackScope } from "./rollback-scope.ts";

/** The former names of a renamed fleet are omitted, because they have no hosts. */
export async function readRollbackReach(db: Db, { fleet, n }: { fleet: string; n: number }): Promise<string[]> {
  const row = await readRollout(db, fleet, n);
  if (row === undefined) return [];
  const scope = await readRollbackScope(db, row);
  const moved = Object.entries(scope.moved);
  const returns = moved.length === 0 ? [] : (await readReturns(db, row, scope)).returns;
  const returning = new Set(returns.map(({ uid }) => uid));
  const reach = moved.filter(([, hosts]) => hosts.some((host) => returning.has(host))).map(([name]) => name);
  for (const name of scope.fleets) if (await hasHosts(db, name)) reach.push(name);
  return reach;
}
