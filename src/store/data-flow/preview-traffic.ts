/** Reads the recent traffic of the hosts that a preview would change. */
import type { FlowSample } from "../../domain/data-flow/summary.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { flowOf } from "./flow-reports.ts";

/** Reads each host's latest report and its samples in `slots`, oldest first. Hosts without reports are omitted. */
export async function readSpreadSamples(
  db: Db,
  hosts: readonly string[],
  slots: readonly number[],
  sinceMs: number,
): Promise<FlowSample[][]> {
  const { rows } = await db.query<{ host: string; at: Date; report: string }>(
    `select h.host, s.at, s.report from flow_hosts h cross join lateral (
         select h.at, h.report union all
         select at, report from flow_samples where host = h.host and slot = any($2::smallint[]) and at < h.at) s
      where h.host = any($1::uuid[]) and s.at > $3 order by s.at`,
    [hosts, slots, new Date(sinceMs)],
  );
  return [...Map.groupBy(rows, ({ host }) => host).values()].map((same) =>
    same.map(flowOf).flatMap((it) => ("unavailable" in it ? [] : it)),
  );
}

/**
 * `among`: how many of the fleet's members are in `hosts`. `changedMs`: when a rollout last ended. `isChanging`: a
 * rollout is open.
 */
export type FleetPast = { members: number; among: number; changedMs: number | null; isChanging: boolean };

export async function readFleetPast(db: Db, fleet: string, hosts: readonly string[]): Promise<FleetPast | undefined> {
  const { rows } = await db.query<FleetPast>(
    `select (select count(*)::int from wanted where fleet = $1) as members,
        (select count(*)::int from wanted where fleet = $1 and host = any($2::uuid[])) as among,
        ${msOf("max(finished_at)")} as "changedMs", coalesce(bool_or(finished_at is null), false) as "isChanging"
       from rollouts where fleet = $1 and n > 0`,
    [fleet, hosts],
  );
  return rows[0];
}
