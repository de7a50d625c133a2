/** Finds the hosts that may have a problem. */
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { STARTING_MS } from "../../domain/first-install/starting.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import type { HostFacts } from "../../domain/problems/symptoms.ts";
import { NOT_AS_WANTED } from "../agent/agent-list.ts";
import { hasDeparted } from "../agent/departures.ts";
import { isHealthyAgent, isUnresponsive } from "../agent/is-healthy.ts";
import { withinLimit } from "../auth/fleet-limit.ts";
import { REFUSAL } from "../auth/refusal.ts";
import { isNotDelivering } from "../data-flow/flow-reports.ts";
import type { Db } from "../database.ts";
import { fullDiskOf } from "../diagnostics/full-disks.ts";
import { isNotReceiving } from "../delivery/host-silence.ts";
import { msOf } from "../epoch-ms.ts";
import { APPLIED } from "../flow-graph/graph-hosts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

const HOSTS = `agents a left join wanted w on w.host = a.uid left join flow_hosts h on h.host = a.uid
  where a.kind = 'collector' and not ${hasDeparted("a.uid")} and ${withinLimit("$1", "w.fleet")}`;
/** While a fleet has a rollout, that is why its hosts lack their desired state. */
const IS_SETTLED =
  "w.fleet not in (select fleet from rollouts where kind = 'change' and next_fleet_n is null and finished_at is null)";

/** The rollout that is updating the host, or whose running wave will not skip it. */
const AWAITED_BY = `(select t.n from attempts t where t.host = a.uid and t.finished_at is null and (t.fleet = w.fleet and case
    when t.offered_at is not null then (t.fleet, t.n) in (select fleet, n from rollouts where kind = 'change' and state in ('running', 'rolling_back'))
    else (t.fleet, t.n, t.wave) in (select fleet, n, wave from rollouts where kind = 'change' and state = 'running'
      and policy #>> '{offline,action}' = 'wait') end) is true limit 1)`;

export async function readTroubledHosts(
  db: Db,
  visible: FleetLimit,
  now: Date,
  only?: readonly string[],
): Promise<HostFacts[]> {
  const { rows } = await db.query<HostFacts>(
    `select * from (select a.uid, a.host_name as "hostName", w.fleet, w.host is not null and w.fleet is null as "isUnassigned",
        not (a.connected and ${isHealthyAgent("a")}) and (a.applied_config_hash is null and a.first_seen_at > $2
          or (select true from attempts where host = a.uid and finished_at is null and offered_at is not null limit 1) is true) as "isStarting",
        case when not a.connected then ${msOf("a.last_seen_at")} end as "offlineMs", ${REFUSAL} as refusal,
        case when not a.connected then ${AWAITED_BY} end as "awaitedBy", encode(${APPLIED}, 'hex') as config,
        case when not ${isHealthyAgent("a")} then a.last_error end as unhealthy,
        case when not a.healthy then ${msOf("a.unhealthy_since")} end as "unhealthyMs",
        case when a.uid in (select collector_uid from agents where collector_restarts is not null) then (select collector_restarts from agents u
          where u.collector_uid = a.uid and u.collector_restarts is not null and u.connected and u.link = 'linked' limit 1) end as restarts,
        case when ${isUnresponsive("h")} then ${msOf("coalesce((select max(at) from flow_samples where host = h.host), h.at)")} end as "unresponsiveMs",
        case when ${isNotReceiving("h")} then ${msOf("h.received_at")} end as "silentMs",
        case when ${isNotDelivering("h")} then jsonb_build_object('sinceMs', ${msOf("h.stalled_since")}, 'atMs', ${msOf("h.stalled_at")}) end as stall,
        ${msOf("h.at")} as "reportMs", h.troubles, w.render_error as "renderError", w.left_code as "leftCode",
        coalesce(w.left_note, '') as "leftNote", a.drift, ${fullDiskOf("a.uid")} as "fullDisk",
        case when a.connected and ${IS_SETTLED} and ${NOT_AS_WANTED} then (select case when phase in ('failed', 'rolled_back') then error end
          from attempts where host = a.uid and (fleet = w.fleet) is true order by finished_at desc nulls first limit 1) end as failure
       from ${HOSTS} and ($3::uuid[] is null or a.uid = any($3)) offset 0) x
      where "isUnassigned" or cardinality(drift) > 0
         or num_nonnulls("offlineMs", unhealthy, "unresponsiveMs", "silentMs", stall, troubles, restarts, "renderError", nullif("leftCode", 'held'), failure, "fullDisk") > 0
      order by "hostName", uid`,
    [visible, new Date(now.getTime() - STARTING_MS), only],
  );
  return rows;
}

/** The offline hosts that a rollout waits for. */
export async function findAwaitedHosts(db: Db, { fleet, n }: RolloutName): Promise<string[]> {
  const { rows } = await db.query<{ uid: string }>(
    `select a.uid from wanted w join agents a on a.uid = w.host where w.fleet = $1 and case when not a.connected then ${AWAITED_BY} end = $2`,
    [fleet, n],
  );
  return rows.map(({ uid }) => uid);
}

export type FleetSize = { fleet: string | null; total: number; reporting: number };

export async function readFleetSizes(db: Db, visible: FleetLimit, now: Date): Promise<FleetSize[]> {
  const { rows } = await db.query<FleetSize>(
    `select w.fleet, count(*)::int as total, count(*) filter (where a.connected and h.rates is not null and h.at > $2)::int as reporting
       from ${HOSTS} group by 1`,
    [visible, new Date(now.getTime() - FLOW_TIMING.staleAfterMs)],
  );
  return rows;
}

/** The collector that an agent is, or is linked to. Undefined if the caller cannot see it. */
export async function findCollector(
  db: Db,
  visible: FleetLimit,
  agent: string,
): Promise<{ uid: string; fleet: string | null } | undefined> {
  const { rows } = await db.query<{ uid: string; fleet: string | null }>(
    `select a.uid, w.fleet from ${HOSTS} and a.uid = (select case link when 'linked' then coalesce(collector_uid, uid) else uid end from agents where uid = $2)`,
    [visible, agent],
  );
  return rows[0];
}
