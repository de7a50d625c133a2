/** The waves that wait for a signal instead of watching rows. */
import type { Db } from "../database.ts";
import { IN_FLIGHT_PHASES } from "./counts.ts";
import type { RolloutName } from "./rollout-name.ts";
import { IS_DESERTED } from "./deserted-waves.ts";

/** Later times are stored as null. A window that never opens has a time beyond the range of a date. */
const LAST_DATE_MS = Date.UTC(9999, 0);

export type ParkedWave = RolloutName & { workflowId: string; token: string };

/**
 * Parks the wave only if it waits for an operator, a time or an offline host, and otherwise returns false. Other waits,
 * such as for a slot or for another fleet's offer to a host, can end without any change of this rollout or of its
 * hosts.
 */
export async function parkWave(
  db: Db,
  workflowId: string,
  { fleet, n, k }: RolloutName & { k: number | null },
  untilMs: number | null,
): Promise<boolean> {
  const { rowCount } = await db.query(
    `insert into parked_waves (workflow_id, fleet, n, rev, until)
     select $1, r.fleet, r.n, r.rev, $5 from rollouts r where r.fleet = $2 and r.n = $3
        and not exists (select from attempts a where a.fleet = $2 and a.n = $3 and a.finished_at is null and a.phase in ${IN_FLIGHT_PHASES})
        and (r.state in ('paused', 'baking', 'waiting_window') or r.state = 'running' and $4::int is not null and not exists (
          select from attempts a where a.fleet = $2 and a.n = $3 and a.wave = $4 and a.finished_at is null and a.phase = 'pending'
            and (select connected from agents where uid = a.host)))
     on conflict (workflow_id) do update set rev = excluded.rev, until = excluded.until, token = gen_random_uuid()`,
    [workflowId, fleet, n, k, untilMs === null || untilMs > LAST_DATE_MS ? null : new Date(untilMs)],
  );
  return rowCount === 1;
}

/** `isAll`: anything may have changed. */
export type Changes = { isAll: boolean; fleets: readonly string[]; hosts: readonly string[] };

/**
 * The parked waves that these changes concern, that are due by our clock, or whose rollout has changed unnoticed. Also
 * those that bake without hosts, because no change of a host that has left names its former fleet.
 */
export async function readWavesToWake(db: Db, { isAll, fleets, hosts }: Changes, now: Date): Promise<ParkedWave[]> {
  const { rows } = await db.query<ParkedWave>(
    `select p.workflow_id as "workflowId", p.fleet, p.n, p.token from parked_waves p
      where $1 or p.until <= $4 or p.fleet = any($2) or p.rev is distinct from (select rev from rollouts r where r.fleet = p.fleet and r.n = p.n)
        or p.fleet in (select (select fleet from wanted where host = h.uid) from unnest($3::uuid[]) as h(uid))
        or (select bool_or(${IS_DESERTED}) from waves v join rollouts r using (fleet, n)
             where (v.fleet, v.n) = (p.fleet, p.n) and r.state = 'baking' and v.state = 'baking' and v.grace_since is null)`,
    [isAll, fleets, hosts, now],
  );
  return rows;
}

export async function readParkedRollouts(db: Db): Promise<RolloutName[]> {
  return (await db.query<RolloutName>("select distinct fleet, n from parked_waves")).rows;
}

export async function unparkWave(db: Db, { workflowId, token }: ParkedWave): Promise<void> {
  await db.query("delete from parked_waves where workflow_id = $1 and token = $2", [workflowId, token]);
}
