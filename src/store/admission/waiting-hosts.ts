/** Finds the pending attempts of a rollout, with the facts that `admit` needs about each host. */
import { BRAND } from "../../domain/brand.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { decodeReport } from "../../domain/data-flow/wire.ts";
import type { HostReadiness } from "../../domain/rollout/admission/admit.ts";
import type { Intent } from "../../domain/rollout/blockers.ts";
import { LONGEST_BASELINE_WAIT_MS, type BaselineFacts } from "../../domain/data-flow/gate/await-baseline.ts";
import { BASELINE_MS } from "../../domain/data-flow/gate/baseline.ts";
import type { Direction } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import { adoptionOf, congestionOf, queueingOf, strandingOf } from "../data-flow/stranded-queues.ts";
import { msOf } from "../epoch-ms.ts";
import { ITS_TARGET, type WaveScope, hasAttemptInFlight } from "../rollout/counts.ts";
import { HAS_UPDATER, isOneWay } from "./one-way-hosts.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { awaitedBacklog, type Queueing } from "../../domain/data-flow/gate/await-queue.ts";

export type WaitingHost = HostReadiness & { host: string; intent: Intent | null; direction: Direction };
/** With `isOrdered`, hosts are returned in offer order, which requires sorting the entire wave. */
export type Search = WaveScope & {
  /** Only these hosts are read. */
  among?: readonly string[] | undefined;
  intents: readonly Intent[];
  limit: number;
  isOrdered: boolean;
};

/**
 * SQL for the collectors whose first install is in progress. They are matched by host name, because the updater reports
 * the collector's UID some seconds after the collector has connected.
 */
const IN_FIRST_INSTALL = `select c.uid from offers o join agents u on u.uid = o.host
  join agents c on lower(c.host_name) = lower(u.host_name) and c.credential = u.credential
  where o.n is null and o.closed_at is null`;

const REPORTS_EFFECTIVE_CONFIG = 0x4;
/**
 * SQL condition: the collector does not report its effective configuration. Only then do data flow reports decide
 * whether it has traffic, because they may come from a pod that it replaced.
 */
const HIDES_CONFIG = `c.capabilities & ${REPORTS_EFFECTIVE_CONFIG} = 0`;

const ATTEMPTS = `select t.host, t.ord, t.first_config, t.to_config_hash, t.from_version, t.to_version, t.way_back, a.intent, a.direction, a.wave, a.not_before,
    case when t.to_version is null then null when a.direction = 'back' then t.from_version else t.to_version end as goal
  from attempts a ${ITS_TARGET} where a.fleet = $1 and a.n = $2`;
const IS_PENDING = "a.finished_at is null and a.phase = 'pending'";

/**
 * SQL for the facts of the attempts that `pending` selects. `$3` is the current time, `$4` is whether the policy checks
 * data flow, and `$5` is whether it names a failure domain.
 */
const factsOf = (pending: string): string => `
  select x.host, x.intent, x.direction, x.wave, ${msOf("x.not_before")} as "notBeforeMs", c.connected as "isConnected",
      (select true from offers where host = x.host and closed_at is null) is true
        or ${hasAttemptInFlight("x.host")} as "isBusy",
      x.host in (${IN_FIRST_INSTALL}) as "isInstalling",
      coalesce(c.version <> x.goal
        and (c.service_name, x.goal, c.os, c.arch) in (select distribution, version, os, arch from lost_artifacts), false) as "isArchiveLost",
      ${isOneWay("x")} is true as "isOneWay", x.way_back <> 'yes' and ${HAS_UPDATER} as "hasUpdater",
      case when $2 > 0 and x.direction = 'forward' then (select min(coalesce(b.intent, 'catch_up')) from attempts b
        where (b.fleet, b.n, b.host) = ($1, 0, x.host) and (b.phase = 'pending') is true
          and (b.intent is not null or (select first_config from targets where (fleet, n, host) = ($1, 0, x.host)))) end as "dueFirst",
      case when $5 then coalesce((select failure_domain from wanted where host = x.host), '') end as "failureDomain",
      s.is_adopted as "isAdopted",
      s.is_adopted and ($4 or (select host_references <> '{}' from configs where hash = x.to_config_hash) is true) as "needsUpdater",
      coalesce(u.connected, false) as "isUpdaterConnected", ${msOf("e.at")} as "connectedMs",
      case when $4 and u.reports_flow and e.at > $3::timestamptz - interval '${LONGEST_BASELINE_WAIT_MS} ms' then jsonb_build_object(
        'reportedMs', (select ${msOf("at")} from flow_hosts where host = x.host),
        'isUnavailable', (select rates is null from flow_hosts where host = x.host) is true,
        'oldest', (select jsonb_build_object('atMs', ${msOf("at")}, 'report', report) from flow_samples
          where host = x.host and at > $3::timestamptz - interval '${BASELINE_MS} ms' order by at limit 1)) end as flow,
      ${queueingOf("x")} as queueing, ${adoptionOf("x")} as adoption,
      ${strandingOf("x")} as stranding, ${congestionOf("x")} as congestion
    from (${pending}) x join agents c on c.uid = x.host
      cross join lateral (select x.first_config and (c.receives_data or ${HIDES_CONFIG} and (select delivery = 'delivering'
        and at > $3::timestamptz - interval '${FLOW_TIMING.staleAfterMs} ms' from flow_hosts where host = x.host) is true) as is_adopted) s
      left join lateral (select connected,
            '${BRAND.features.dataFlow}' = any(string_to_array(attributes->>'${BRAND.attributes.features}', ',')) as reports_flow
          from agents where ($4 or x.first_config) and collector_uid = x.host and link = 'linked'
         order by connected desc, last_seen_at desc limit 1) u on true
      cross join lateral (select greatest(c.first_seen_at, max(at)) as at from agent_connections
         where ($4 or x.first_config) and uid = x.host and event = 'connected') e`;

const orderOf = ({ direction }: WaveScope): string =>
  `x.intent is null, ${direction === "back" ? "x.wave desc nulls last, x.ord desc" : "x.ord"}`;

type Sample = { atMs: number; report: string };
type Row = Omit<WaitingHost, "flow" | "backlog"> & {
  queueing: Queueing | null;
  flow: (Pick<BaselineFacts, "reportedMs" | "isUnavailable"> & { oldest: Sample | null }) | null;
};

/** The connected hosts that are due. `admit` would make the others wait, so they are not read. */
export async function findWaitingHosts(db: Db, row: RolloutRow, at: Search, now: Date): Promise<WaitingHost[]> {
  // Each case has its own SQL text, so that PostgreSQL can keep its plan, and the wave narrows the index scan.
  const isDue = `${IS_PENDING} and a.direction = $6 and ${at.k === null ? "$7::int is null" : "a.wave = $7"}
    and ${at.n > 0 ? "$8::text[] is not null" : "coalesce(a.intent, 'catch_up') = any($8)"}
    and coalesce(a.not_before <= $3, true)`;
  const inScope = `${ATTEMPTS} and ${at.among === undefined ? `$10::uuid[] is null and ${isDue}` : `a.host = any($10::uuid[]) and (${isDue}) is true`}`;
  const order = at.isOrdered ? `order by ${orderOf(at)}` : "";
  const chosen = `select x.* from (select * from (${inScope}) x ${order}) x
    where (select connected from agents where uid = x.host) ${order} limit (select $9::int)`;
  const { rows } = await db.query<Row>(`${factsOf(chosen)} ${order}`, [
    ...parametersOf(row, now),
    at.direction,
    at.k,
    at.intents,
    at.limit,
    at.among ?? null,
  ]);
  return rows.map((it) => withPolicy(it, row));
}

/** The next pending hosts of a wave, for `Search.among`. Ordering them reads every pending attempt of the wave. */
export async function readNextHosts(db: Db, at: WaveScope, limit: number): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    `select x.host from (${ATTEMPTS} and ${IS_PENDING} and a.direction = $3 and a.wave = $4) x order by ${orderOf(at)} limit $5`,
    [at.fleet, at.n, at.direction, at.k, limit],
  );
  return rows.map(({ host }) => host);
}

/** Reads the facts of each of `hosts` that has a pending attempt. */
export async function readWaitingHosts(
  db: Db,
  row: RolloutRow,
  hosts: readonly string[],
  now: Date,
): Promise<WaitingHost[]> {
  // `is true` keeps PostgreSQL off the partial indexes of open attempts, where it would scan the entire rollout.
  const { rows } = await db.query<Row>(
    factsOf(`${ATTEMPTS} and a.host = any($6::uuid[]) and (${IS_PENDING}) is true`),
    [...parametersOf(row, now), hosts],
  );
  return rows.map((it) => withPolicy(it, row));
}

/** When the next postponed attempt is due. */
export async function readNextDueMs(db: Db, { fleet, n, k, direction }: WaveScope, now: Date): Promise<number | null> {
  const { rows } = await db.query<{ at: Date | null }>(
    `select min(not_before) as at from attempts where fleet = $1 and n = $2 and finished_at is null and phase = 'pending'
        and direction = $4 and ${k === null ? "$5::int is null" : "wave = $5"} and not_before > $3`,
    [fleet, n, now, direction, k],
  );
  return rows[0]?.at?.getTime() ?? null;
}

const parametersOf = ({ fleet, n, policy }: RolloutRow, now: Date): unknown[] => [
  fleet,
  n,
  now,
  policy.dataFlow !== undefined,
  policy.failureDomain !== undefined,
];

function withPolicy({ queueing, ...it }: Row, { policy: { dataFlow } }: RolloutRow): WaitingHost {
  const backlog = awaitedBacklog(queueing);
  if (dataFlow === undefined || it.flow === null) return { ...it, flow: null, backlog };
  const { oldest, ...latest } = it.flow;
  const { windowMs, maxWaitMs } = dataFlow;
  return { ...it, backlog, flow: { ...latest, oldestMs: oldest && startOf(oldest), windowMs, maxWaitMs } };
}

function startOf({ atMs, report }: Sample): number {
  const decoded = decodeReport(report);
  return decoded === undefined || "unavailable" in decoded ? atMs : atMs - decoded.windowMs;
}
