/** The targets of a wave: its members, which can get an offer now, why others cannot, and their progress. */
import { BRAND } from "../../domain/brand.ts";
import type { ErrorCode } from "../../domain/errors.ts";
import type { TargetChange } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { OfferHost } from "../../domain/rollout/attempt/check-offer.ts";
import type { AttemptEvent, CancelCode } from "../../domain/rollout/attempt/transition.ts";
import type { Intent } from "../../domain/rollout/blockers.ts";
import { NEW_HOST_INTENTS } from "../../domain/rollout/offer-queues.ts";
import { hasInFlight, type Phase } from "../../domain/rollout/phases.ts";
import type { GoodVersion, StepBack } from "../../domain/rollout/way-back.ts";
import { changeAttempts, type CurrentAttempt } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { countByPhase, IN_FLIGHT_PHASES, ITS_ATTEMPT, ITS_TARGET, OFFLINE_BY_WAVE, type WaveScope } from "./counts.ts";
import { UNHEALTHY_PARTS } from "./evidence.ts";
import { allowsDowngradeOf, stepDownOf } from "./host-history.ts";

export type Candidate = OfferHost & {
  host: string;
  attempt: number;
  wave: number | null;
  wayBack: string;
  /** Null: the platform's artifact is not there yet, or its release was revoked. */
  artifactState: "verified" | "fetching" | "failed" | null;
  /** What the collector reports now. */
  version: string;
  config: string | null;
  configStatus: number;
  /** The configuration of ours that it reported APPLIED last. */
  lastApplied: string | null;
  unhealthy: string[];
  updaterConnected: boolean;
  /** The start time of the last attempt that its updater has reported. */
  seenAttempt: string | null;
  /** It is in this fleet still. */
  isMember: boolean;
  intent: Intent | null;
  /** Null: no unfinished rollout has changed its version, or the server cannot return it. */
  good: GoodVersion | null;
  target: TargetChange;
};

/** Not after the updater has refused that version: the host could then never get the fix. */
const GOOD_VERSION = `case when t.was_changed and a.direction = 'forward' and t.to_version is not null then (
    select jsonb_build_object('version', f.version, 'config', encode(coalesce(t.back_config_hash, t.from_config_hash), 'hex'),
        'stepDown', ${stepDownOf("c")}, 'allowsDowngrade', ${allowsDowngradeOf("c")})
      from artifacts f where (f.distribution, f.version, f.os, f.arch) = (c.service_name, coalesce(t.back_version, t.from_version), c.os, c.arch)
       and f.state = 'verified' and revoked_hold(f.distribution, f.version) is null
       and c.version is distinct from (select baseline->>'version' from rollouts r where (r.fleet, r.n) = (t.fleet, t.n) and not t.is_newcomer)
       and not exists (select from attempts b where (b.fleet, b.n, b.host) = (a.fleet, a.n, a.host)
         and b.step_back is not null and b.failure_class = 'policy_refused')) end`;

/** The targets `t` of `from` with their attempts `a`, and everything that decides whether they can be offered. */
const candidatesOf = (from: string): string => `
  select t.host, a.attempt, a.wave, t.ord, t.way_back as "wayBack", a.intent, ${GOOD_VERSION} as good,
    c.host_name as "hostName",
    c.service_name as "serviceName", c.os, c.arch, c.capabilities, c.version, c.connected,
    missing_components(case when a.direction = 'back' then t.from_config_hash else t.to_config_hash end, c.credential,
      c.components_hash) as missing, encode(c.remote_config_hash, 'hex') as config, c.remote_config_status as "configStatus",
    ${UNHEALTHY_PARTS} as unhealthy, coalesce(w.fleet = t.fleet, false) as "isMember", a.not_before,
    case when u.uid is null then null else jsonb_build_object('capabilities', u.capabilities::text, 'link', u.link,
      'linkReason', u.link_reason) end as updater, coalesce(u.connected, false) as "updaterConnected",
    u.attributes->>'${BRAND.attributes.features}' as "updaterFeatures",
      case when u.link = 'linked' then u.update_attempt->>'startNanos' end as "seenAttempt",
    (select encode(hash, 'hex') from configs where hash = c.applied_config_hash) as "lastApplied",
    case when a.direction = 'back' then t.from_version else t.to_version end as goal_version,
    jsonb_build_object('fromVersion', t.from_version, 'toVersion', t.to_version,
      'fromConfig', encode(t.from_config_hash, 'hex'), 'toConfig', encode(t.to_config_hash, 'hex'),
      'unhealthyBefore', t.unhealthy_before) as target
  from ${from} cross join lateral (select * from agents where uid = t.host offset 0) c
    left join lateral (select fleet from wanted where host = t.host offset 0) w on true
    left join lateral (select uid, capabilities, link, link_reason, connected, attributes, update_attempt from agents
      where collector_uid = t.host and kind = 'updater'
      order by (link = 'linked') desc, connected desc, last_seen_at desc limit 1) u on true`;

/** Attempts `a` that wait. `$1` fleet, `$2` n, `$4` direction, `$5` wave. Two texts, so that the wave narrows the index scan. */
const isWaitingIn = (k: number | null): string =>
  `a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.direction = $4
    and ${k === null ? "$5::int is null" : "a.wave = $5"}`;

/** Selects only the columns needed to count and pick targets. */
const waitingIn = (k: number | null): string => `
  select t.host, t.ord, a.intent, a.wave, a.not_before,
    case when t.to_version is null then null when a.direction = 'back' then t.from_version else t.to_version end as goal
  from attempts a ${ITS_TARGET} where ${isWaitingIn(k)}`;

/** `$7`: the intents that may be offered. All attempts of a change have the same one. */
const hasIntent = ({ n }: WaveScope): string =>
  n > 0 ? "$7::text[] is not null" : "coalesce(x.intent, 'catch_up') = any($7)";

const ITS_COLLECTOR =
  "cross join lateral (select connected, version, service_name, os, arch from agents where uid = x.host offset 0) c";

/**
 * Collectors whose first install is still in its health check, which a configuration would disturb. Found by name, because
 * the updater reports the collector's UID some seconds after the collector has connected.
 */
const IN_FIRST_INSTALL = `select c.uid from offers o join agents u on u.uid = o.host
    join agents c on lower(c.host_name) = lower(u.host_name) and c.credential = u.credential
  where o.n is null and o.closed_at is null`;

const CATCH_UP_RUNS =
  "exists (select from rollouts where fleet = $1 and n = 0 and finished_at is null and holds = '{}')";
/**
 * First configurations go before a rollout's offers, so that a canary proves its version with a configuration: while one
 * host tries a first configuration for the others, and for a host whose own, or whose late rollback, is about to be offered.
 */
const AFTER_FIRST_CONFIGS = `(not ${CATCH_UP_RUNS}
  or not exists (select from wanted w join agents d on d.uid = w.host
      where w.fleet = $1 and w.left_code = 'awaiting_first_host' and d.connected)
    and x.host not in (select b.host from attempts b where b.fleet = $1 and b.n = 0 and b.phase = 'pending' and b.finished_at is null
      and b.intent is not null))`;

/**
 * Can be offered now: connected, its archive can be downloaded, backoff over, nothing else open for the host; and going back,
 * no host of a newer wave is returning or able to. `$3` now. Each case has its own text, so that
 * PostgreSQL can keep its plan. Why `offset 0` and `not in`: store/statistics.
 */
const isReady = ({ n, direction }: WaveScope): string => `c.connected and (x.not_before is null or x.not_before <= $3)
  and not coalesce(c.version <> x.goal
    and (c.service_name, x.goal, c.os, c.arch) in (select distribution, version, os, arch from lost_artifacts), false)
  and not exists (select from offers where host = x.host and closed_at is null offset 0)
  and not exists (select from attempts where host = x.host and (finished_at is null and phase <> 'pending') is true offset 0)
  and x.host not in (${IN_FIRST_INSTALL})
  and ${direction === "back" ? NEWEST_WAVE_FIRST : n > 0 ? AFTER_FIRST_CONFIGS : "true"}`;
const NEWEST_WAVE_FIRST = `(coalesce(x.wave, -1) >= (select coalesce(max(b.wave), -1) from attempts b join agents d on d.uid = b.host
    where b.fleet = $1 and b.n = $2 and b.finished_at is null
      and b.direction = 'back' and d.connected
      and (b.phase <> 'pending' or b.not_before is null and b.host not in (select host from offers where closed_at is null))))`;

/** SQL: the failure domain of the host with this UID. */
const domainOf = (host: string): string => `coalesce((select failure_domain from wanted where host = ${host}), '')`;

type Queue = WaveScope & { now: Date; limit: number; intents: readonly Intent[] };

const orderOf = ({ direction }: WaveScope): string =>
  direction === "back" ? "x.wave desc nulls last, x.ord desc" : "x.ord";

const readyInOrder = (at: WaveScope, condition = "true"): string =>
  `select x.host from (select * from (${waitingIn(at.k)}) x where ${hasIntent(at)}
       order by x.intent is null, ${orderOf(at)} offset 0) x ${ITS_COLLECTOR}
    where ${isReady(at)} and ${condition} order by x.intent is null, ${orderOf(at)} limit (select $6::int)`;

/**
 * The failure domain of the next host in line. Undefined: no host is ready, or another domain is still being updated. A rollback
 * does not wait for updates, which may be stuck.
 */
export async function readOpenDomain(db: Db, at: Omit<Queue, "limit">): Promise<string | undefined> {
  const { rows } = await db.query<{ domain: string }>(
    `select next.domain from (select ${domainOf("x.host")} as domain from (${readyInOrder(at)}) x) next
      where not exists (select from attempts b where b.fleet = $1 and b.finished_at is null and b.phase in ${IN_FLIGHT_PHASES}
        and b.code is distinct from 'moved' and coalesce(b.intent, '') <> all($8) and ($4 = 'forward' or b.direction = 'back')
        and ${domainOf("b.host")} <> next.domain)`,
    [at.fleet, at.n, at.now, at.direction, at.k, 1, at.intents, NEW_HOST_INTENTS],
  );
  return rows[0]?.domain;
}

const CHOSEN = `chosen cross join lateral (select * from targets
  where fleet = $1 and n = $2 and host = chosen.host offset 0) t ${ITS_ATTEMPT}`;
/** Named, because a statement with `*` is not prepared. */
const CANDIDATE = `x.host, x.attempt, x.wave, x."wayBack", x.intent, x.good, x."hostName", x."serviceName", x.os, x.arch,
  x.capabilities, x.version, x.connected, x.missing, x.config, x."configStatus", x.unhealthy, x."isMember", x.updater,
  x."updaterConnected", x."updaterFeatures", x."seenAttempt", x."lastApplied", x.target`;

type RawCandidate = Omit<Candidate, "updater" | "artifactState"> & {
  updater: { capabilities: string; link: "none" | "linked" | "mismatch"; linkReason: string } | null;
  artifactState: Candidate["artifactState"];
};

/** The next targets to offer, at most `limit`. Forward in the order of the plan; back the newest wave first. */
export async function readCandidates(db: Db, at: Queue, domain: string | null = null): Promise<Candidate[]> {
  const { rows } = await db.query<RawCandidate>(
    `with chosen as materialized (${readyInOrder(at, domain === null ? "$8::text is null" : `${domainOf("x.host")} = $8`)})
     select ${CANDIDATE}, f.state as "artifactState" from (${candidatesOf(CHOSEN)}) x
       left join artifacts f on f.distribution = x."serviceName" and f.version = x.goal_version and f.os = x.os and f.arch = x.arch
         and f.state <> 'removed' and revoked_hold(f.distribution, f.version) is null
      order by ${orderOf(at)}`,
    [at.fleet, at.n, at.now, at.direction, at.k, at.limit, at.intents, domain],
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

export type Cancellation = { host: string; code: ErrorCode | CancelCode; message: string };

/** Ends attempts that wait. Returns how many did. */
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
  return (await changeAttempts(tx, { fleet, n }, [...events.keys()], ({ host }) => events.get(host), now)).length;
}

/** Postpones targets whose prerequisites are not ready yet. */
export async function postpone(tx: Db, fleet: string, n: number, hosts: readonly string[], until: Date): Promise<void> {
  await changeAttempts(tx, { fleet, n }, hosts, { is: "postponed", untilMs: until.getTime() }, until);
}

/** Of first configurations whose version cannot be offered now: `alone` lose the version, `waiting` need it and wait for it. */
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
  /** Hexadecimal: what a failure reverts to when the target has no `fromConfig`. */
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
  /** Waiting for a collector or an updater that is not connected. Zero while attempts are in flight, when it decides nothing. */
  offline: number;
};

/**
 * Attempts that were postponed, and need a version from an updater that is offline. Catch-up keeps asking for those, because
 * only a collector's return starts it again.
 */
const WITHOUT_UPDATER = `select count(*) from attempts a ${ITS_TARGET}
  where $2 > 0 and a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.not_before is not null
    and a.direction = $3 and coalesce(a.wave = $4, $4::int is null) and t.to_version is not null
    and exists (select from agents where uid = a.host and connected
      and version is distinct from case a.direction when 'back' then t.from_version else t.to_version end offset 0)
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

export type Ready = {
  /** Targets that can be offered now, counted up to the limit. */
  count: number;
  /** When the next backoff is over. Only read when the count is below the limit. */
  nextBeforeMs: number | null;
};

export async function countReady(db: Db, at: Queue): Promise<Ready> {
  const { rows } = await db.query<{ count: number; next: Date | null }>(
    `select count, case when count < $6 then (select min(a.not_before) from attempts a
          where ${isWaitingIn(at.k)} and a.not_before > $3) end as next
       from (select count(*)::int as count from (select from (${waitingIn(at.k)}) x ${ITS_COLLECTOR}
          where ${hasIntent(at)} and ${isReady(at)} limit (select $6::int)) x) ready`,
    [at.fleet, at.n, at.now, at.direction, at.k, at.limit, at.intents],
  );
  return { count: rows[0]?.count ?? 0, nextBeforeMs: rows[0]?.next?.getTime() ?? null };
}
