/** Reads what the rollback of a rollout concerns: later names of its fleet, later rollouts, and other fleets. */
import type { RolloutState } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import type { Baseline } from "../rollout/rollouts.ts";
import { belongsTo, inOneSeries, type RolloutName } from "../rollout/rollout-name.ts";

export type Undone = {
  /** The rollout's fleet, and the fleets that replaced it. Omits a name that a new fleet has taken. */
  fleets: string[];
  /** The later rollouts of those fleets, oldest first. */
  later: (RolloutName & { state: RolloutState; version: string | null; isUndone: boolean })[];
  /** The last known good state from before the rollout. */
  baseline: Baseline | null;
  /** Whether a fleet's last known good state has advanced since, so that catch-up may have spread the change. */
  hasSpread: boolean;
  /** Fleets that were split off with the change, so that their catch-up may have spread it too. */
  splits?: readonly string[];
};
export type RollbackScope = Undone & {
  /** Affected hosts that have since left `fleets`, grouped by their current fleet. */
  moved: Record<string, string[]>;
};

/** Hosts that the rollout `r` was to change, or that the fleets `$3` have changed since. */
export const CONCERNED = `select host from targets where (fleet, n) = (r.fleet, r.n)
  union select a.host from rollouts l join attempts a using (fleet, n)
    where l.fleet = any($3::text[] || r.fleet) and (l.fleet = any($3) or a.offered_at < r.name_reused_at)
      and (l.n = 0 or l.created_at > r.created_at) and a.offered_at > r.created_at`;

export async function readUndone(db: Db, { fleet, n }: RolloutName): Promise<Undone> {
  const owners = await db.query<{ name: string }>(
    `select f.name from rollouts r join fleets f on ${belongsTo("r", "f")} where r.fleet = $1 and r.n = $2 order by f.name <> $1`,
    [fleet, n],
  );
  const fleets = owners.rows.map(({ name }) => name);
  // Release 0.1.0 stored no baselines.
  const { rows } = await db.query<Omit<Undone, "fleets">>(
    `select coalesce(r.baseline, (select jsonb_build_object('fleet', fleet, 'commit', commit, 'version', version, 'renderVersion', version, 'hasRun', true)
           from rollouts e where ${inOneSeries("e", "r")} and n between 1 and $2 - 1 and state = 'succeeded' order by n desc limit 1)) as baseline,
        coalesce(case when r.ending = 'rollback' and r.finished_at is null and r.reopened_at >= (r.ended_by->>'at')::timestamptz then r.has_spread end,
          r.run > 1 or exists (select from fleets f where f.name = any($3) and f.baseline is distinct from r.baseline)) as "hasSpread",
        array(select jsonb_build_object('fleet', l.fleet, 'n', l.n, 'state', l.state, 'version', l.version, 'isUndone', l.undone_by is not null)
          from rollouts l where exists (select from fleets f where f.name = any($3) and ${belongsTo("l", "f")})
            and l.n > 0 and case when l.fleet = $1 then l.n > $2 else l.created_at > r.created_at end
          order by l.created_at, l.n) as later
       from rollouts r where r.fleet = $1 and r.n = $2`,
    [fleet, n, fleets],
  );
  return { fleets, later: [], baseline: null, hasSpread: false, ...rows[0] };
}

export async function readRollbackScope(db: Db, name: RolloutName): Promise<RollbackScope> {
  const undone = await readUndone(db, name);
  const { rows } = await db.query<{ fleet: string; hosts: string[] }>(
    `select m.fleet, m.hosts from rollouts r, lateral (select fleet, jsonb_agg(host) as hosts from wanted
        where fleet <> all($3) and host in (${CONCERNED}) group by fleet) m
      where r.fleet = $1 and r.n = $2 order by m.fleet`,
    [name.fleet, name.n, undone.fleets],
  );
  return { ...undone, moved: Object.fromEntries(rows.map(({ fleet, hosts }) => [fleet, hosts])) };
}
