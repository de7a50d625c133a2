/** Reads each fleet's newest rollout, and what stopped it, for the planner. */
import type { Attribution, Holds } from "../../domain/rollout/holds.ts";
import type { Ending, RolloutState } from "../../domain/rollout/phases.ts";
import type { Stop } from "../../domain/rollout/plan/stops.ts";
import type { Db } from "../database.ts";
import { changesPart } from "../rollout/rollout-change.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

export type EarlierRollout = RolloutName & {
  wantedKey: string;
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  endedBy: Attribution | null;
  /**
   * Always `supersede` while the rollout waits for promotion, because its leader has moved on, or has an inherited
   * stop, because the new change may be the fix.
   */
  onNewChange: "supersede" | "queue";
  isRevert: boolean;
  /** A new fleet has taken the name of the rollout's fleet. */
  isNameReused: boolean;
  hasFailedOnHosts: boolean;
  earlierStops: Stop[];
  hasLosses: boolean;
  /** Always false for a rollout that has succeeded. */
  hasTargets: boolean;
  hasNewcomers: boolean;
  isDeserted: boolean;
  replacesConfig: boolean;
  changesConfig: boolean;
  /**
   * When the bake of the rollout's interrupted wave would have ended. `inheritedBakeUntil` is the end of the bake that
   * the rollout itself inherited.
   */
  bakeUntil: Date | null;
  inheritedBakeUntil: Date | null;
};

const hasTarget = (condition: string): string =>
  `r.state <> 'succeeded' and exists (select from targets t where t.fleet = r.fleet and t.n = r.n and ${condition})`;

/** Reads the named rollouts, keyed by `fleet/n`. */
export async function readEarlier(db: Db, names: readonly RolloutName[]): Promise<Map<string, EarlierRollout>> {
  const { rows } = await db.query<EarlierRollout>(
    `select r.fleet, r.n, r.wanted_key as "wantedKey", r.state, r.holds, r.ending, r.ended_by as "endedBy",
        case when r.holds ?| '{promotion,earlier_stop}' then 'supersede' else r.policy->>'onNewChange' end as "onNewChange",
        r.is_revert as "isRevert", r.earlier_stops as "earlierStops", r.next_fleet_n is not null as "isNameReused",
        exists (select from flow_losses l where (l.fleet, l.n) = (r.fleet, r.n)) as "hasLosses",
        r.state = 'failed' and (select sum(count) from attempt_counts c
          where (c.fleet, c.n) = (r.fleet, r.n) and c.phase in ('failed', 'rolled_back')) > 0 is true as "hasFailedOnHosts",
        ${hasTarget("true")} as "hasTargets", ${hasTarget("t.is_newcomer")} as "hasNewcomers",
        r.state in ('aborted', 'rolled_back') and not (${hasTarget("(select w.fleet = t.fleet from wanted w where w.host = t.host)")}) as "isDeserted",
        r.baseline is not null or ${hasTarget(`coalesce(t.back_config_hash, t.from_config_hash) is not null and ${changesPart("config_hash")}`)} as "replacesConfig",
        ${hasTarget(changesPart("config_hash"))} as "changesConfig",
        (select max(coalesce(w.bake_until, w.finished_at + w.bake_ms * interval '1 ms')) from waves w
          where w.fleet = r.fleet and w.n = r.n and w.state = 'cancelled' and w.started_at is not null and w.bake_ms > 0) as "bakeUntil",
        case when r.state in ('superseded', 'aborted') then
          (select max(t.bake_until) from targets t where t.fleet = r.fleet and t.n = r.n) end as "inheritedBakeUntil"
       from unnest($1::text[], $2::int[]) as x(fleet, n) join rollouts r using (fleet, n)`,
    [names.map(({ fleet }) => fleet), names.map(({ n }) => n)],
  );
  return new Map(rows.map((row) => [`${row.fleet}/${row.n}`, row]));
}

/** The targets that run the rollout's configuration, and those that had no inherited bake to wait for. */
export async function readBakingHosts(
  db: Db,
  { fleet, n }: RolloutName,
): Promise<Record<"own" | "inherited", string[]>> {
  const { rows } = await db.query<{ host: string; hasConfig: boolean; hadNoWait: boolean }>(
    `select t.host, t.bake_until is null as "hadNoWait",
        (select remote_config_hash from agents where uid = t.host) = coalesce(t.to_config_hash, t.from_config_hash) as "hasConfig"
       from targets t where t.fleet = $1 and t.n = $2`,
    [fleet, n],
  );
  return {
    own: rows.flatMap(({ host, hasConfig }) => (hasConfig ? host : [])),
    inherited: rows.flatMap(({ host, hadNoWait }) => (hadNoWait ? host : [])),
  };
}

/** The newest rollout of each of these fleets that has one. `open` can be an older one that is rolling back. */
export async function readNewest(
  db: Db,
  fleets: readonly string[],
): Promise<Map<string, { n: number; open: number | null }>> {
  // An earlier fleet of the name may be rolling back too. `+ 0` keeps PostgreSQL on the index of open rollouts.
  const { rows } = await db.query<RolloutName & { open: number | null }>(
    `select f.name as fleet, l.n, (select max(n + 0) from rollouts where fleet = f.name and kind = 'change'
          and state not in ('succeeded', 'failed', 'aborted', 'rolled_back', 'superseded')) as open
       from unnest($1::text[]) as f(name)
         join lateral (select n from rollouts where fleet = f.name and n > 0 order by n desc limit 1) l on true`,
    [fleets],
  );
  return new Map(rows.map(({ fleet, ...numbers }) => [fleet, numbers]));
}
