/** The targets of a wave: what each host runs and would be offered, and their progress. */
import { BRAND } from "../../domain/brand.ts";
import type { OfferedHost, Refusal } from "../../domain/rollout/admission/plan-offer.ts";
import type { AttemptEvent } from "../../domain/rollout/attempt/transition.ts";
import type { Intent } from "../../domain/rollout/blockers.ts";
import { hasInFlight, type Phase } from "../../domain/rollout/phases.ts";
import type { StepBack } from "../../domain/rollout/rollback-target.ts";
import { changeAttempts, type CurrentAttempt } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { countByPhase, ITS_TARGET, OFFLINE_BY_WAVE, type WaveScope } from "./counts.ts";
import { UNHEALTHY_PARTS } from "./evidence.ts";
import { allowsDowngradeOf, stepDownOf } from "./host-history.ts";
import { recordHosts } from "./decisions.ts";

type RolloutName = { fleet: string; n: number };

export type Candidate = OfferedHost & {
  host: string;
  attempt: number;
  wave: number | null;
  wayBack: string;
  /** The hash of the last Myriarch configuration that the collector reported as applied. */
  lastApplied: string | null;
  /** The collector has reported its components, and lacks the `nop` receiver or exporter. */
  lacksNop: boolean;
  unhealthy: string[];
  /** The start time of the last attempt that its updater has reported. */
  seenAttempt: string | null;
  intent: Intent | null;
  isFirstConfig: boolean;
};

const stepBackPart = (part: string): string => `coalesce(t.step_back_${part}, t.back_${part}, t.from_${part})`;

/**
 * SQL for the last known good state that a host can step back to before it gets the change. Null once the updater has
 * refused that step, or the host could never get the fix.
 */
const GOOD_VERSION = `case when t.was_changed and a.direction = 'forward' and t.to_version is not null then (
    select jsonb_build_object('version', f.version, 'config', encode(${stepBackPart("config_hash")}, 'hex'),
        'stepDown', ${stepDownOf("c")}, 'allowsDowngrade', ${allowsDowngradeOf("c")})
      from artifacts f where (f.distribution, f.version, f.os, f.arch) = (c.service_name, ${stepBackPart("version")}, c.os, c.arch)
       and f.state = 'verified' and revoked_hold(f.distribution, f.version) is null
       and c.version is distinct from (select baseline->>'version' from rollouts r where (r.fleet, r.n) = (t.fleet, t.n) and not t.is_newcomer)
       and not exists (select from attempts b where (b.fleet, b.n, b.host) = (a.fleet, a.n, a.host)
         and b.step_back is not null and b.failure_class = 'policy_refused')) end`;

/** The targets `t` of `from` with their attempts `a`, and everything that decides whether they can be offered. */
const candidatesOf = (from: string): string => `
  select t.host, a.attempt, a.wave, t.ord, t.way_back as "wayBack", a.intent, t.first_config as "isFirstConfig", ${GOOD_VERSION} as good,
    c.host_name as "hostName",
    c.service_name as "serviceName", c.os, c.arch, c.capabilities, c.version, c.connected,
    missing_components(case when a.direction = 'back' then t.from_config_hash else t.to_config_hash end, c.credential,
      c.components_hash) as missing, encode(c.remote_config_hash, 'hex') as config, c.remote_config_status as "configStatus",
    ${UNHEALTHY_PARTS} as unhealthy, coalesce((select fleet from wanted where host = t.host) = t.fleet, false) as "isMember", a.not_before,
    case when u.uid is null then null else jsonb_build_object('capabilities', u.capabilities::text, 'link', u.link,
      'linkReason', u.link_reason) end as updater, coalesce(u.connected, false) as "updaterConnected",
    u.attributes->>'${BRAND.attributes.features}' as "updaterFeatures",
      case when u.link = 'linked' then u.update_attempt->>'startNanos' end as "seenAttempt",
    (select encode(hash, 'hex') from configs where hash = c.applied_config_hash) as "lastApplied",
    coalesce((select not names @> '{receivers/nop,exporters/nop}' from component_sets
      where credential = c.credential and hash = c.components_hash), false) as "lacksNop",
    case when a.direction = 'back' then t.from_version else t.to_version end as goal_version,
    jsonb_build_object('fromVersion', t.from_version, 'toVersion', t.to_version,
      'fromConfig', encode(t.from_config_hash, 'hex'), 'toConfig', encode(t.to_config_hash, 'hex'),
      'unhealthyBefore', t.unhealthy_before) as target
  from ${from} join agents c on c.uid = t.host
    left join lateral (select uid, capabilities, link, link_reason, connected, attributes, update_attempt from agents
      where collector_uid = t.host and kind = 'updater'
      order by (link = 'linked') desc, connected desc, last_seen_at desc limit 1) u on true`;

/** The columns are listed, because a statement with `*` is not prepared. */
const CANDIDATE = `x.host, x.attempt, x.wave, x."wayBack", x.intent, x."isFirstConfig", x.good, x."hostName", x."serviceName", x.os, x.arch,
  x.capabilities, x.version, x.connected, x.missing, x.config, x."configStatus", x.unhealthy, x."isMember", x.updater,
  x."updaterConnected", x."updaterFeatures", x."seenAttempt", x."lastApplied", x."lacksNop", x.target`;

type RawCandidate = Omit<Candidate, "updater" | "artifactState"> & {
  updater: { capabilities: string; link: "none" | "linked" | "mismatch"; linkReason: string } | null;
  artifactState: Candidate["artifactState"];
};

/** Reads the targets of `hosts`, in the given order. */
export async function readCandidates(
  db: Db,
  { fleet, n }: RolloutName,
  hosts: readonly string[],
): Promise<Candidate[]> {
  if (hosts.length === 0) return [];
  const { rows } = await db.query<RawCandidate>(
    `select ${CANDIDATE}, f.state as "artifactState" from (${candidatesOf(`attempts a ${ITS_TARGET}`)}
         where a.fleet = $1 and a.n = $2 and a.host = any($3::uuid[]) and not a.is_replaced) x
       left join artifacts f on f.distribution = x."serviceName" and f.version = x.goal_version and f.os = x.os and f.arch = x.arch
         and f.state <> 'removed' and revoked_hold(f.distribution, f.version) is null
      order by array_position($3::uuid[], x.host)`,
    [fleet, n, hosts],
  );
  return rows.map(({ updater, ...row }) => ({
    ...row,
    updater: updater === null ? null : { ...updater, capabilities: BigInt(updater.capabilities) },
  }));
}

/** All targets without a wave, connected or not. Used to count them and to find those that cannot get an offer. */
export async function readUnassigned(db: Db, fleet: string, n: number): Promise<Candidate[]> {
  const { rows } = await db.query<RawCandidate>(
    `select ${CANDIDATE}, null as "artifactState" from (${candidatesOf(`attempts a ${ITS_TARGET}`)}
        where a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.wave is null
          and a.direction = 'forward') x order by x.ord`,
    [fleet, n],
  );
  return rows.map(({ updater, ...row }) => ({
    ...row,
    updater: updater === null ? null : { ...updater, capabilities: BigInt(updater.capabilities) },
  }));
}

/** Puts these hosts into wave `k`, or into none. */
export async function assignWave(
  tx: Db,
  fleet: string,
  n: number,
  k: number | null,
  hosts: readonly string[],
): Promise<void> {
  if (hosts.length === 0) return;
  await tx.query("update targets set wave = $3 where fleet = $1 and n = $2 and host = any($4::uuid[])", [
    fleet,
    n,
    k,
    hosts,
  ]);
  await changeAttempts(tx, { fleet, n }, hosts, { is: "assigned", wave: k }, new Date());
}

export type Cancellation = { host: string } & Refusal;

/** Cancels the pending attempts of these hosts, and returns how many were cancelled. */
export async function cancelPending(
  tx: Db,
  fleet: string,
  n: number,
  cancellations: readonly Cancellation[],
  now: Date,
): Promise<number> {
  const events = new Map(
    cancellations.map(({ host, code, message }): [string, AttemptEvent] => [
      host,
      { is: "cancelled", code, error: message, only: "pending" },
    ]),
  );
  const cancelled = await changeAttempts(tx, { fleet, n }, [...events.keys()], ({ host }) => events.get(host), now);
  const hosts = cancelled.map(({ host }) => host);
  await recordHosts(tx, { fleet, n }, "skip", hosts, now);
  return hosts.length;
}

/** Postpones targets whose prerequisites are not ready yet. */
export async function postpone(tx: Db, fleet: string, n: number, hosts: readonly string[], until: Date): Promise<void> {
  await changeAttempts(tx, { fleet, n }, hosts, { is: "postponed", untilMs: until.getTime() }, until);
}

/**
 * Handles first configurations whose version cannot be offered now. The `alone` hosts get only the configuration. The
 * `waiting` hosts need the version, and wait for it.
 */
export async function splitFirstConfigs(
  tx: Db,
  fleet: string,
  { alone, waiting }: Record<"alone" | "waiting", readonly string[]>,
): Promise<void> {
  if (alone.length > 0)
    await tx.query("update targets set to_version = null where fleet = $1 and n = 0 and host = any($2::uuid[])", [
      fleet,
      alone,
    ]);
  await changeAttempts(tx, { fleet, n: 0 }, waiting, { is: "needs_version" }, new Date());
}

export type Begin = {
  host: string;
  attempt: number;
  part: "package" | "config" | null;

  unhealthy: string[];
  paired?: boolean;
  /** The hexadecimal hash of the configuration that a failure reverts to, if the target has no `fromConfig`. */
  fallback?: string | null;
  version?: string;
  stepBack?: StepBack | undefined;
  seenAttempt: string | null;
};

/** Marks attempts as offered, and records already unhealthy components as the baseline for the health wait. */
export async function beginAttempts(
  tx: Db,
  fleet: string,
  n: number,
  begins: readonly Begin[],
  now: Date,
  deadline: { offered: Date; healthWait: Date },
): Promise<void> {
  if (begins.length === 0) return;
  const byHost = new Map(begins.map((begin) => [begin.host, begin]));
  const eventOf = ({ host, attempt }: CurrentAttempt): AttemptEvent | undefined => {
    const it = byHost.get(host);
    if (it?.attempt !== attempt) return undefined;
    const { part, paired = false, fallback = null, version = "", stepBack = null, seenAttempt } = it;
    const deadlineMs = (part === null ? deadline.healthWait : deadline.offered).getTime();
    return {
      is: "offered",
      part,
      paired,
      fallbackConfig: fallback,
      ranVersion: version || null,
      stepBack,
      seenAttempt,
      deadlineMs,
    };
  };
  const begun = await changeAttempts(tx, { fleet, n }, [...byHost.keys()], eventOf, now);
  const forward = begun.flatMap(({ host, direction }) => (direction === "forward" ? host : []));
  await tx.query(
    `update targets t set unhealthy_before = array(select jsonb_array_elements_text($4::jsonb -> t.host::text))
      where fleet = $1 and n = $2 and host = any($3::uuid[]) and to_jsonb(unhealthy_before) <> $4::jsonb -> t.host::text`,
    [fleet, n, forward, jsonb(Object.fromEntries(begins.map(({ host, unhealthy }) => [host, unhealthy])))],
  );
}

export type WaveCounts = {
  /** The number of current attempts in each phase. */
  phases: Partial<Record<Phase, number>>;
  /**
   * Pending attempts whose collector or updater is offline. It is zero while attempts are in flight, because no
   * decision needs it then.
   */
  offline: number;
};

/**
 * Attempts that were postponed, and need a version from an updater that is offline. Catch-up is excluded and keeps
 * polling, because only a reconnecting collector, not an updater, would restart it.
 */
const WITHOUT_UPDATER = `select count(*) from attempts a ${ITS_TARGET}
  where $2 > 0 and a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.not_before is not null
    and a.direction = $3 and coalesce(a.wave = $4, $4::int is null) and t.to_version is not null
    and (select connected and version is distinct from case a.direction when 'back' then t.from_version else t.to_version end
           from agents where uid = a.host)
    and not (select bool_or(connected) from agents where collector_uid = a.host and kind = 'updater' and link = 'linked')`;

export async function countWave(db: Db, at: WaveScope): Promise<WaveCounts> {
  const phases = await countByPhase(db, at);
  if (phases.pending === undefined || hasInFlight(phases)) return { phases, offline: 0 };
  const { rows } = await db.query<{ offline: number }>(
    `select (coalesce(sum(count), 0) + (${WITHOUT_UPDATER}))::int as offline from (${OFFLINE_BY_WAVE}) x
      where direction = $3 and coalesce(wave = $4, $4::int is null)`,
    [at.fleet, at.n, at.direction, at.k],
  );
  return { phases, offline: rows[0]?.offline ?? 0 };
}
