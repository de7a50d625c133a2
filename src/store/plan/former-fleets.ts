/** The last fleets of the hosts that have none now. */
import { fleets, type Objects } from "../../domain/gitops/snapshot.ts";
import type { RiskInput } from "../../domain/risks/find-risks.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

/** `applied` is the current snapshot. */
export async function readFormerFleets(
  db: Db,
  applied: Objects,
): Promise<Pick<RiskInput, "formerFleets" | "deletedFleets">> {
  // `fleet` counts too, because the planner may not have seen the applied snapshot yet.
  const { rows } = await db.query<{ host: string; fleet: string }>(
    "select host, coalesce(fleet, former_fleet) as fleet from wanted where coalesce(fleet, former_fleet) is not null",
  );
  const existing = new Set(fleets(applied).map(({ name }) => name));
  const deletedFleets = new Map<string, Objects>();
  for (const name of new Set(rows.map(({ fleet }) => fleet))) {
    if (existing.has(name)) continue;
    // `offset 0` makes PostgreSQL read the newest snapshots first and stop at a match, instead of searching them all.
    const found = await db.query<Objects>(
      "select objects from (select objects from snapshots order by generation desc offset 0) s where objects @> $1 limit 1",
      [jsonb([{ kind: "Fleet", name }])],
    );
    if (found.rows[0] !== undefined) deletedFleets.set(name, found.rows[0]);
  }
  return { formerFleets: new Map(rows.map(({ host, fleet }) => [host, fleet])), deletedFleets };
}
