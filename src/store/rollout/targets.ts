/** The targets of a wave: its members, which can get an offer now, why others cannot, and their progress. */
import { BRAND } from "../../domain/brand.ts";
import type { ErrorCode } from "../../domain/errors.ts";
import type { TargetChange } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { OfferHost } from "../../domain/rollout/attempt/check-offer.ts";
import type { Direction, Phase } from "../../domain/rollout/phases.ts";
import type { Member } from "../../domain/rollout/waves.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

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
  /** It is in this fleet still. */
  isMember: boolean;
  isFirstConfig: boolean;
  target: TargetChange;
};

/** Targets whose current attempt waits, with everything that decides whether it can be offered. `$1` fleet, `$2` n. */
const CANDIDATES = `
  select t.host, a.attempt, a.wave, t.ord, t.way_back as "wayBack", t.first_config as "isFirstConfig", c.host_name as "hostName",
    c.service_name as "serviceName", c.os, c.arch, c.capabilities, c.version, c.connected,
    missing_components(case when a.direction = 'back' then t.from_config_hash else t.to_config_hash end, c.credential,
      c.components_hash) as missing, encode(c.remote_config_hash, 'hex') as config, c.remote_config_status as "configStatus",
    c.unhealthy_components as unhealthy, coalesce(w.fleet = t.fleet, false) as "isMember", a.not_before,
    case when u.uid is null then null else jsonb_build_object('capabilities', u.capabilities::text, 'link', u.link,
      'linkReason', u.link_reason) end as updater, coalesce(u.connected, false) as "updaterConnected",
    u.attributes->>'${BRAND.attributes.features}' as "updaterFeatures",
    (select encode(hash, 'hex') from configs where hash = c.applied_config_hash) as "lastApplied",
    case when a.direction = 'back' then t.from_version else t.to_version end as goal_version,
    jsonb_build_object('fromVersion', t.from_version, 'toVersion', t.to_version,
      'fromConfig', encode(t.from_config_hash, 'hex'), 'toConfig', encode(t.to_config_hash, 'hex'),
      'unhealthyBefore', t.unhealthy_before) as target
  from targets t join attempts a using (fleet, n, host, attempt) join agents c on c.uid = t.host
    left join wanted w on w.host = t.host
    left join lateral (select * from agents where collector_uid = t.host and kind = 'updater'
      order by (link = 'linked') desc, connected desc, last_seen_at desc limit 1) u on true
  where t.fleet = $1 and t.n = $2 and a.finished_at is null and a.phase = 'pending'`;

/** The same targets with no more than it takes to count and choose: read on every look at a wave. */
const WAITING = `
  select t.host, t.ord, t.first_config, a.wave, c.connected, a.not_before,
    t.to_version is not null and c.version is distinct from case when a.direction = 'back' then t.from_version else t.to_version end
      and coalesce((c.service_name, case when a.direction = 'back' then t.from_version else t.to_version end, c.os, c.arch)
        in (select distribution, version, os, arch from lost_artifacts), false) as lost
  from targets t join attempts a using (fleet, n, host, attempt) join agents c on c.uid = t.host
  where t.fleet = $1 and t.n = $2 and a.finished_at is null and a.phase = 'pending'`;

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
 * host tries a first configuration for the others, and for a host whose own is about to be offered.
 */
const AFTER_FIRST_CONFIGS = `($2 = 0 or $4 = 'back' or not ${CATCH_UP_RUNS}
  or not exists (select from wanted w join agents d on d.uid = w.host
      where w.fleet = $1 and w.left_code = 'awaiting_first_host' and d.connected)
    and x.host not in (select b.host from attempts b where b.fleet = $1 and b.n = 0 and b.phase = 'pending' and b.finished_at is null
      and exists (select from targets u where (u.fleet, u.n, u.host) = (b.fleet, b.n, b.host) and u.first_config offset 0)))`;

/**
 * Can be offered now: connected, its archive can be downloaded, backoff over, nothing else open for the host; and going back,
 * no newer wave is on its way. `$3` now, `$4` direction. Why `not in`: store/statistics.
 */
const READY = `x.connected and not x.lost and (x.not_before is null or x.not_before <= $3)
  and x.host not in (select host from offers where closed_at is null)
  and x.host not in (select host from attempts where finished_at is null and phase <> 'pending')
  and x.host not in (${IN_FIRST_INSTALL}) and ${AFTER_FIRST_CONFIGS}
  and ($4 = 'forward' or coalesce(x.wave, -1) >= (select max(coalesce(b.wave, -1)) from attempts b join agents d on d.uid = b.host
    where b.fleet = $1 and b.n = $2 and b.finished_at is null
      and (b.phase <> 'pending' or (b.direction = 'back' and d.connected))))`;

type RawCandidate = Omit<Candidate, "updater" | "artifactState"> & {
  updater: { capabilities: string; link: "none" | "linked" | "mismatch"; linkReason: string } | null;
  artifactState: Candidate["artifactState"];
};

/** The next targets to offer, at most `limit`. Forward in the order of the plan; back the newest wave first. */
export async function readCandidates(
  db: Db,
  at: {
    fleet: string;
    n: number;
    k: number | null;
    direction: Direction;
    now: Date;
    limit: number;
    isFirstOnly?: boolean;
  },
): Promise<Candidate[]> {
  const order = at.direction === "back" ? "x.wave desc nulls last, x.ord desc" : "x.ord";
  const { rows } = await db.query<RawCandidate>(
    `with chosen as materialized (
       select x.host from (${WAITING} and a.direction = $4 and ($5::int is null or a.wave = $5)) x
        where ${READY} and (x.first_config or not $7) order by x.first_config desc, ${order} limit $6)
     select x.*, f.state as "artifactState" from (${CANDIDATES} and t.host in (select host from chosen)) x
       left join artifacts f on f.distribution = x."serviceName" and f.version = x.goal_version and f.os = x.os and f.arch = x.arch
         and f.state <> 'removed' and revoked_hold(f.distribution, f.version) is null
      order by ${order}`,
    [at.fleet, at.n, at.now, at.direction, at.k, at.limit, at.isFirstOnly ?? false],
  );
  return rows.map(({ updater, ...row }) => ({
    ...row,
    updater: updater === null ? null : { ...updater, capabilities: BigInt(updater.capabilities) },
  }));
}

/** All targets that wait for their first wave, connected or not: who counts, and who cannot be offered at all. */
export async function readUnassigned(db: Db, fleet: string, n: number): Promise<Candidate[]> {
  const { rows } = await db.query<RawCandidate>(
    `select x.*, null as "artifactState" from (${CANDIDATES} and a.wave is null and a.direction = 'forward') x order by x.ord`,
    [fleet, n],
  );
  return rows.map(({ updater, ...row }) => ({
    ...row,
    updater: updater === null ? null : { ...updater, capabilities: BigInt(updater.capabilities) },
  }));
}

/** Everybody who counts for shares. */
export async function readMembers(db: Db, fleet: string, n: number): Promise<Member[]> {
  const { rows } = await db.query<Member & { phase: Phase; offered: boolean; wave: number | null }>(
    `select t.host, t.ord, t.matches, t.joined, a.phase, t.wave
       from targets t join attempts a using (fleet, n, host, attempt) where t.fleet = $1 and t.n = $2 order by t.ord`,
    [fleet, n],
  );
  return rows.map(({ host, ord, matches, joined, phase, wave }) => ({
    host,
    ord,
    matches,
    joined,
    state: phase === "cancelled" ? "out" : wave === null ? "free" : "taken",
  }));
}

/** Puts these hosts into wave `k`. */
export async function assignWave(tx: Db, fleet: string, n: number, k: number, hosts: readonly string[]): Promise<void> {
  await tx.query(
    `with moved as (update targets set wave = $3 where fleet = $1 and n = $2 and host = any($4::uuid[]) returning host, attempt)
     update attempts a set wave = $3 from moved m where a.fleet = $1 and a.n = $2 and a.host = m.host and a.attempt = m.attempt`,
    [fleet, n, k, hosts],
  );
}

export type Cancellation = { host: string; code: ErrorCode | CancelCode; message: string };
/** Why a target ends without having been tried; none of them is a failure. */
export type CancelCode =
  | "moved"
  | "deleted"
  | "aborted"
  | "superseded"
  | "rolled_back"
  | "withdrawn"
  | "offline"
  | "host_changed";

/** Ends attempts that wait. Returns how many did. */
export async function cancelPending(
  tx: Db,
  fleet: string,
  n: number,
  cancellations: readonly Cancellation[],
  now: Date,
): Promise<number> {
  const { rowCount } = await tx.query(
    `update attempts a set phase = 'cancelled', code = x.code, error = x.message, finished_at = $3, since = $3,
        failure_class = case when x.code = 'incompatible' then x.code else a.failure_class end
       from unnest($4::uuid[], $5::text[], $6::text[]) as x(host, code, message), targets t
      where a.fleet = $1 and a.n = $2 and a.host = x.host and a.phase = 'pending' and a.finished_at is null
        and t.fleet = a.fleet and t.n = a.n and t.host = a.host and t.attempt = a.attempt`,
    [
      fleet,
      n,
      now,
      cancellations.map((one) => one.host),
      cancellations.map((one) => one.code),
      cancellations.map((one) => one.message),
    ],
  );
  return rowCount ?? 0;
}

/** Not before that moment again: what it needs is on its way. */
export async function postpone(tx: Db, fleet: string, n: number, hosts: readonly string[], until: Date): Promise<void> {
  await tx.query(
    `update attempts a set not_before = $4 from targets t
      where t.fleet = $1 and t.n = $2 and t.host = any($3::uuid[]) and a.fleet = t.fleet and a.n = t.n and a.host = t.host
        and a.attempt = t.attempt and a.phase = 'pending'`,
    [fleet, n, hosts, until],
  );
}

/** Of first configurations that come with a version: `alone` lose the version, `together` no longer pass windows and freezes. */
export async function splitFirstConfigs(
  tx: Db,
  fleet: string,
  { alone, together }: Record<"alone" | "together", readonly string[]>,
): Promise<void> {
  if (alone.length + together.length === 0) return;
  await tx.query(
    `update targets set first_config = host = any($2::uuid[]), to_version = case when host = any($3::uuid[]) then to_version end
      where fleet = $1 and n = 0 and host = any($2::uuid[] || $3::uuid[])`,
    [fleet, alone, together],
  );
}

export type Begin = {
  host: string;
  attempt: number;
  part: "package" | "config" | null;
  phase: "offered" | "health_wait";
  unhealthy: string[];
  paired?: boolean;
  /** Hexadecimal: what a failure reverts to when the target has no `fromConfig`. */
  fallback?: string | null;
};

/** Marks attempts as offered; what was unhealthy before is what the health wait compares with. */
export async function beginAttempts(
  tx: Db,
  fleet: string,
  n: number,
  begins: readonly Begin[],
  now: Date,
  deadline: { offered: Date; healthWait: Date },
): Promise<void> {
  // As a column, `was` does not make the database expect a single attempt (store/statistics).
  await tx.query(
    `with b as (select *, 'pending' as was from jsonb_to_recordset($3)
       as b(host uuid, attempt int, part text, phase text, unhealthy text[], paired boolean, fallback text)),
     seen as (update targets t set unhealthy_before = b.unhealthy from b, attempts a
        where t.fleet = $1 and t.n = $2 and t.host = b.host and a.fleet = t.fleet and a.n = t.n and a.host = t.host
          and a.attempt = b.attempt and a.direction = 'forward')
     update attempts a set phase = b.phase, part = coalesce(b.part, 'package'), since = $4, progress_at = $4, offered_at = $4,
        paired = coalesce(b.paired, false), fallback_config_hash = decode(b.fallback, 'hex'),
        seen_attempt = (select u.update_attempt->>'startNanos' from agents u where u.collector_uid = a.host and u.link = 'linked'
          order by u.connected desc, u.last_seen_at desc limit 1),
        deadline_at = case when b.phase = 'offered' then $5::timestamptz else $6 end, not_before = null
       from b where a.fleet = $1 and a.n = $2 and a.host = b.host and a.attempt = b.attempt and a.phase = b.was`,
    [fleet, n, jsonb(begins), now, deadline.offered, deadline.healthWait],
  );
}

export type WaveCounts = {
  /** By phase, of current attempts. */
  phases: Partial<Record<Phase, number>>;
  /** Waiting and possible to offer now. */
  ready: number;
  /** Of those: first configurations, which no window or freeze delays. */
  readyFirst: number;
  /** Waiting for a host that is not connected. */
  offline: number;
  /** When the next backoff is over. */
  nextBeforeMs: number | null;
};

export async function countWave(
  db: Db,
  at: { fleet: string; n: number; k: number | null; direction: Direction; now: Date },
): Promise<WaveCounts> {
  const values = [at.fleet, at.n, at.now, at.direction, at.k];
  const phases = await db.query<{ phase: Phase; count: number }>(
    `select a.phase, count(*)::int as count from targets t join attempts a using (fleet, n, host, attempt)
      where t.fleet = $1 and t.n = $2 and a.direction = $3 and ($4::int is null or a.wave = $4) group by 1`,
    [at.fleet, at.n, at.direction, at.k],
  );
  const waiting = await db.query<{ ready: number; readyFirst: number; offline: number; next: Date | null }>(
    `select count(*) filter (where ${READY})::int as ready,
        count(*) filter (where x.first_config and ${READY})::int as "readyFirst", count(*) filter (where not x.connected)::int as offline,
        min(x.not_before) filter (where x.not_before > $3) as next
       from (${WAITING} and a.direction = $4 and ($5::int is null or a.wave = $5)) x`,
    values,
  );
  const { ready = 0, readyFirst = 0, offline = 0, next = null } = waiting.rows[0] ?? {};
  return {
    phases: Object.fromEntries(phases.rows.map((row) => [row.phase, row.count])),
    ready,
    readyFirst,
    offline,
    nextBeforeMs: next?.getTime() ?? null,
  };
}
