/** What the hosts of each fleet run and are offered, counted in the database. Hosts that have left are not counted. */
import type { Phase } from "../../domain/rollout/phases.ts";
import { hasDeparted } from "../agent/departures.ts";
import { IS_HEALTHY_AGENT } from "../agent/is-healthy.ts";
import type { Db } from "../database.ts";
import { regressedTargets, ROLLBACK_COUNTS, type RollbackCounts } from "../rollout/counts.ts";

export type FleetCounts = {
  fleet: string | null;
  version: string;
  hosts: number;
  connected: number;
  healthy: number;
  /** Hosts that no plan has matched to the fleets yet. */
  unplanned: number;
  configPending: number;
  renderErrors: number;
  /** Hosts whose effective configuration differs from the one that was sent. */
  drift: number;
};

/** RemoteConfigStatuses_APPLIED of OpAMP. */
const APPLIED = 1;

/** Collectors by fleet (null: unassigned) and the version that they report. */
export async function countFleetHosts(db: Db): Promise<FleetCounts[]> {
  const { rows } = await db.query<FleetCounts>(
    `select w.fleet, a.version, count(*)::int as hosts, count(*) filter (where a.connected)::int as connected,
        count(*) filter (where a.connected and ${IS_HEALTHY_AGENT})::int as healthy, count(*) filter (where w.host is null)::int as unplanned,
        count(*) filter (where w.config_hash is not null and (a.remote_config_hash is distinct from w.config_hash
          or a.remote_config_status <> ${APPLIED}))::int as "configPending",
        count(*) filter (where w.render_error is not null)::int as "renderErrors",
        count(*) filter (where cardinality(a.drift) > 0)::int as drift
       from agents a left join wanted w on w.host = a.uid where a.kind = 'collector' and not ${hasDeparted("a.uid")}
      group by 1, 2 order by 1, 2`,
  );
  return rows;
}

export type ConfigUse = {
  fleet: string;
  /** Hexadecimal. Null if no configuration from Myriarch is reported as applied. */
  hash: string | null;
  hosts: number;
  /** How many of those hosts are at their desired state. */
  wanted: number;
  /** The commit that specifies it for one of these hosts. Null if it is no longer desired. */
  commit: string | null;
  /** The number of distinct configurations in the fleet. */
  kinds: number;
};
/** The limit per fleet, since every host may have its own configuration. */
const MOST_CONFIGS = 20;

/** Configurations that collectors report as applied, by fleet, the most used first. */
export async function countConfigs(db: Db): Promise<ConfigUse[]> {
  const { rows } = await db.query<ConfigUse>(
    `select fleet, encode(hash, 'hex') as hash, hosts, wanted, commit, kinds from (
       select x.*, row_number() over (partition by fleet order by hosts desc, hash) as place, count(*) over (partition by fleet)::int as kinds
         from (select w.fleet, case when a.remote_config_status = ${APPLIED} then a.remote_config_hash end as hash,
             count(*)::int as hosts, count(*) filter (where w.config_hash = a.remote_config_hash)::int as wanted,
             max(w.commit) filter (where w.config_hash = a.remote_config_hash) as commit
           from agents a join wanted w on w.host = a.uid where a.kind = 'collector' and not ${hasDeparted("a.uid")} and w.fleet is not null group by 1, 2) x) y
      where place <= ${MOST_CONFIGS} order by fleet, place`,
  );
  return rows;
}

export type LeftCounts = { fleet: string; code: string; hosts: number; note: string };

/** Counts skipped collectors by fleet and reason code, largest count first. `note` is an example message. */
export async function countLeftOut(db: Db): Promise<LeftCounts[]> {
  const { rows } = await db.query<LeftCounts>(
    `select w.fleet, w.left_code as code, count(*)::int as hosts, min(w.left_note) as note
       from wanted w where w.left_code is not null and w.fleet is not null and not ${hasDeparted("w.host")}
      group by 1, 2 order by 1, 3 desc, 2`,
  );
  return rows;
}

export type OfferCounts = {
  fleet: string;
  kind: "package" | "config" | "withdraw";
  version: string | null;
  hosts: number;
};

/** Open offers by fleet, kind and version. */
export async function countOpenOffers(db: Db): Promise<OfferCounts[]> {
  const { rows } = await db.query<OfferCounts>(
    `select fleet, kind, version, count(*)::int as hosts from offers where closed_at is null
      group by 1, 2, 3 order by 1, 2, 3`,
  );
  return rows;
}

export type NewestRollout = RollbackCounts & {
  fleet: string;
  n: number;
  state: string;
  reason: string;
  createdAt: Date;
  finishedAt: Date | null;
  regressed: number;
  /** The number of current attempts in each phase. Empty phases are omitted. */
  counts: Partial<Record<Phase, number>>;
};

/** Each fleet's newest rollout, excluding catch-up. */
export async function newestRollouts(db: Db): Promise<NewestRollout[]> {
  const { rows } = await db.query<NewestRollout>(
    `select r.*, (select coalesce(jsonb_object_agg(phase, count), '{}') from (select phase, sum(count) as count
           from attempt_counts c where (c.fleet, c.n) = (r.fleet, r.n) group by phase) x) as counts, b.*,
        ${regressedTargets("r")} as regressed
       from (select distinct on (fleet) fleet, n, state, reason, created_at as "createdAt",
           finished_at as "finishedAt" from rollouts where kind = 'change' and next_fleet_n is null order by fleet, n desc) r
         cross join lateral (select ${ROLLBACK_COUNTS} from attempt_counts c where (c.fleet, c.n) = (r.fleet, r.n)) b`,
  );
  return rows;
}
