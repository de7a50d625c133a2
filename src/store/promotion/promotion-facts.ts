/** What the promotion rule reads. Each query covers all fleets that are involved. */
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import type { FleetStanding, Release } from "../../domain/promotion/leader.ts";
import type { Promotion } from "../../domain/promotion/promotion.ts";
import type { LeaderHealth } from "../../domain/promotion/soak.ts";
import { CONFIG_STATUS } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { Holds } from "../../domain/rollout/holds.ts";
import { hasDeparted } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { isStalled } from "../data-flow/flow-reports.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { isUnresponsive } from "../agent/is-healthy.ts";

/** A fingerprint of the applied commit and of these fleets' plans, open rollouts and holds. It ignores their hosts. */
export async function promotionFingerprint(
  db: Db,
  fleets: readonly string[],
): Promise<{ commit: string | null; print: string }> {
  const { rows } = await db.query<{ commit: string | null; print: string }>(
    `select applied_commit as commit, concat_ws(':', applied_commit,
        (select sum(hashtextextended(concat_ws('|', name, seen_commit, seen_choice, change_key, planned_key, next_n), 0))
           from fleets where name = any($1)),
        (select sum(hashtextextended(concat_ws('|', fleet, n, run, ending, holds, promotion_due), 0))
           from rollouts where finished_at is null and fleet = any($1))) as print
       from gitops_state`,
    [fleets],
  );
  return rows[0] ?? { commit: null, print: "" };
}

export type StandingRow = Omit<FleetStanding, "desired" | "isCompared"> & {
  seenCommit: string | null;
  seenChoice: string | null;
};

export async function readStandings(db: Db, fleets: readonly string[]): Promise<Map<string, StandingRow>> {
  const { rows } = await db.query<StandingRow>(
    `select x.name, f.seen_commit as "seenCommit", f.seen_choice::text as "seenChoice", f.change_key as "changeKey",
        f.planned_key as "plannedKey", case when f.held->>'n' is null then f.held->>'because' end as blocked,
        coalesce((select holds from rollouts where fleet = x.name and n = 0 and finished_at is null), '{}') as "catchUpHolds",
        (select jsonb_build_object('n', r.n, 'wantedKey', r.wanted_key, 'commit', r.commit, 'state', r.state,
            'newVersion', nullif(r.version, r.baseline->>'version'), 'holds', r.holds, 'ending', r.ending,
            'endedBy', r.ended_by, 'finishedMs', ${msOf("r.finished_at")}, 'promotion', r.promotion)
           from rollouts r where r.fleet = x.name and r.n >= f.first_n order by r.n desc limit 1) as newest
       from unnest($1::text[]) as x(name) left join fleets f using (name)`,
    [fleets],
  );
  return new Map(rows.map((row) => [row.name, row]));
}

export type GatedRollout = RolloutName & {
  wantedKey: string;
  commit: string;
  release: Release | null;
  hasStarted: boolean;
  holds: Holds;
  promotion: Promotion | null;
  isDue: boolean;
};

/**
 * Open forward rollouts, keyed by fleet: those of `followers`, and those that still have promotion state from a former
 * leader.
 */
export async function readGatedRollouts(db: Db, followers: readonly string[]): Promise<Map<string, GatedRollout>> {
  const { rows } = await db.query<GatedRollout>(
    `select r.fleet, r.n, r.wanted_key as "wantedKey", r.commit, r.holds, r.promotion, r.promotion_due as "isDue",
        r.started_at is not null and exists (select from waves v
          where v.fleet = r.fleet and v.n = r.n and v.started_at is not null) as "hasStarted",
        case when r.version is not null and r.version is distinct from r.baseline->>'version' 
            and (exists (select from targets t where t.fleet = r.fleet and t.n = r.n and t.to_version is not null)
              or not exists (select from wanted w join agents c on c.uid = w.host where w.fleet = r.fleet and c.version = r.version))
          then jsonb_build_object('distribution', r.distribution, 'version', r.version) end as release
       from rollouts r
      where r.finished_at is null and r.n > 0 and r.ending is null and not r.is_revert
        and (r.fleet = any($1) or r.promotion is not null or r.holds ? 'promotion' or r.promotion_due)`,
    [followers],
  );
  return new Map(rows.map((row) => [row.fleet, row]));
}

export const NO_HOSTS: LeaderHealth = { healthy: 0, unhealthy: 0, sinceMs: null, restartsMs: [] };

/** SQL: the host delivered steadily before its update `a`, and has reported no delivery for ten minutes. */
const HAS_GONE_QUIET = `h.sent_at < now() - interval '10 minutes' and exists (select from flow_checks f
  where (f.fleet, f.n, f.host) = (a.fleet, a.n, w.host) and f.state in ('passed', 'suspect', 'unconfirmed')
    and h.sent_at > f.offered_at and f.baseline @? '$.signals[*] ? (@.minRate > 0)')`;

/**
 * A host that has stopped delivering is unhealthy. As for a wave, a component that was unhealthy before the host's last
 * update does not count. `versions` has each leader's desired version. Hosts whose image has another version are not
 * counted.
 */
export async function readLeaderHealth(
  db: Db,
  versions: Record<string, string | null>,
): Promise<Map<string, LeaderHealth>> {
  const { rows } = await db.query<LeaderHealth & { fleet: string }>(
    `with hosts as materialized (
       select w.fleet, c.healthy_since, a.finished_at, c.connected,
           case when c.connected then h.delivery = 'stalled' and h.at > now() - interval '${FLOW_TIMING.staleAfterMs} ms' or ${HAS_GONE_QUIET}
             else a.fleet = w.fleet and a.n = (select max(n) from rollouts where fleet = w.fleet) and a.n > 0 end as is_missing,
           c.connected and c.healthy and c.healthy_since is not null and not ${isStalled("h")} and ${isUnresponsive("h")} is not true
             and (c.unhealthy_components = '{}' or c.unhealthy_components <@ coalesce(
             (select t.unhealthy_before from targets t where (t.fleet, t.n, t.host) = (a.fleet, a.n, w.host)), '{}')) as is_healthy
         from wanted w join agents c on c.uid = w.host left join flow_hosts h on h.host = w.host
           left join lateral (select fleet, n, finished_at from attempts where host = w.host and phase not in ('pending', 'cancelled')
             order by finished_at desc nulls first limit 1) a on true
        where w.fleet = any($1) and not ${hasDeparted("w.host")} and c.version = coalesce(w.version, $3::jsonb->>w.fleet, c.version)
          and c.remote_config_hash = w.config_hash and c.remote_config_status = $2
          and (a.n is null or a.finished_at is not null))
     select fleet, count(*) filter (where is_healthy)::int as healthy, count(*) filter (where connected and not is_healthy)::int as unhealthy,
         count(*) filter (where is_missing)::int as missing,
         ${msOf("min(greatest(healthy_since, finished_at)) filter (where is_healthy)")} as "sinceMs",
         coalesce(array_agg(${msOf("healthy_since")} order by healthy_since desc)
           filter (where is_healthy and healthy_since > coalesce(finished_at, '-infinity')), '{}') as "restartsMs"
       from hosts group by fleet`,
    [Object.keys(versions), CONFIG_STATUS.applied, jsonb(versions)],
  );
  return new Map(rows.map(({ fleet, ...health }) => [fleet, health]));
}

/** How many distinct configurations are sampled from a fleet. */
const SAMPLES = 5;

/** The most common pairs of running and desired configuration, among the fleet's hosts where the two differ. */
export async function readPendingConfigs(db: Db, fleet: string): Promise<{ before: Buffer; after: Buffer }[]> {
  const { rows } = await db.query<{ before: Buffer; after: Buffer }>(
    `select b.body as before, a.body as after
       from (select c.remote_config_hash as before, w.config_hash as after, count(*) as hosts, min(w.host::text) as first
             from wanted w join agents c on c.uid = w.host where w.fleet = $1 and c.remote_config_hash <> w.config_hash
            group by 1, 2 order by hosts desc, first limit $2) p
         join configs b on b.hash = p.before join configs a on a.hash = p.after order by p.hosts desc, p.first`,
    [fleet, SAMPLES],
  );
  return rows;
}

export async function readDesiredConfigs(db: Db, fleet: string): Promise<Buffer[]> {
  const { rows } = await db.query<{ body: Buffer }>(
    `select body from configs where hash in (select config_hash from wanted where fleet = $1
       group by 1 order by count(*) desc, min(host::text) limit $2)`,
    [fleet, SAMPLES],
  );
  return rows.map(({ body }) => body);
}
