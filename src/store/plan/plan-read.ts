/**
 * The planner's reads for many fleets at once. Each kind of row takes one statement, so planning 200 fleets needs as
 * many statements as planning one.
 */
import type { FailureClass } from "../../domain/brand.ts";
import type { Phase } from "../../domain/rollout/phases.ts";
import type { RefusedChange, TriedChange } from "../../domain/rollout/plan/plan-target.ts";
import type { Db } from "../database.ts";
import { FLEET_COLUMNS, NEW_FLEET, type FleetRow } from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import type { DesiredState } from "../fleet/desired-state.ts";

/**
 * Tunes PostgreSQL for the planner until the transaction ends. JIT is off: the cost of these statements is
 * overestimated, and compiling them takes longer than running them. Cached query plans are discarded, including those
 * of foreign key checks: one that was made for a small table would scan that table once per target. `myriarch.planning`
 * keeps the planner's own writes from adding a mark per host (migration 0073).
 */
export async function tunePlanning(tx: Db): Promise<void> {
  await tx.query("discard plans");
  await tx.query(
    "select set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true), set_config('myriarch.planning', 'on', true)",
  );
}

/**
 * Locks the plan's releases against revocation. Call it before locking fleets, which is the order that revocation uses.
 */
export async function lockReleases(
  tx: Db,
  releases: readonly { distribution: string; version: string }[],
): Promise<void> {
  await tx.query(
    `select from releases where (distribution, version) in (select * from unnest($1::text[], $2::text[]))
      order by distribution, version for share`,
    [releases.map((one) => one.distribution), releases.map((one) => one.version)],
  );
}

/**
 * Creates missing fleet rows and locks all of them in name order, so that only one planner works on a fleet at a time.
 */
export async function lockFleets(tx: Db, names: readonly string[]): Promise<Map<string, FleetRow>> {
  await tx.query(
    "insert into fleets (name) select name from unnest($1::text[]) as f(name) order by name on conflict do nothing",
    [names],
  );
  const { rows } = await tx.query<FleetRow>(
    `select ${FLEET_COLUMNS} from fleets where name = any($1) order by name for update`,
    [names],
  );
  return new Map(rows.map((row) => [row.name, row]));
}

/** Reads fleet rows without locking. A fleet that has no row gets the defaults. */
export async function readFleetRows(db: Db, names: readonly string[]): Promise<Map<string, FleetRow>> {
  const { rows } = await db.query<FleetRow>(`select ${FLEET_COLUMNS} from fleets where name = any($1)`, [names]);
  const known = new Map(rows.map((row) => [row.name, row]));
  return new Map(names.map((name) => [name, known.get(name) ?? { ...NEW_FLEET, name }]));
}

export type HostHistory = {
  /** The stored desired state. Null if the host was never planned. */
  wanted: DesiredState | null;
  /** The host's current fleet, or its last one if it is now unassigned. */
  formerFleet: string | null;
  openIn: "none" | "catch_up" | "rollout";
  /** The change that the host's pending catch-up attempt will make. */
  waiting: TriedChange | null;
  hasMoved: boolean;
  last: (TriedChange & { fleet: string; phase: Phase; direction: string; failureClass: FailureClass | null }) | null;
  /** The change that catch-up recently could not offer to the host, if the reason still applies. */
  refused: RefusedChange | null;
  /** The change of the host's last attempt, if that was a catch-up attempt and failed. */
  failed: TriedChange | null;
  /** The change of the host's last catch-up, if a user aborted it. */
  aborted: TriedChange | null;
  isUnfit: boolean;
};
export const NO_HISTORY: HostHistory = {
  wanted: null,
  formerFleet: null,
  openIn: "none",
  waiting: null,
  hasMoved: false,
  last: null,
  refused: null,
  failed: null,
  aborted: null,
  isUnfit: false,
};

/**
 * Refusals that last until something changes on the host. They are retried after a while, since not every change is
 * visible.
 */
const LASTING_REFUSALS = [
  "destination_not_allowed",
  "capability_off",
  "updater_missing",
  "updater_mismatch",
  "wrong_distribution",
  "unsupported_platform",
  "incompatible",
  "artifact_incomplete",
];
const UPDATER_REFUSALS = ["updater_missing", "updater_mismatch"];
const REFUSED_MS = 10 * 60_000;

/** Reads each host's stored desired state, open attempt and last finished attempt. */
export async function readHistories(
  db: Db,
  hosts: readonly string[],
  now: Date,
): Promise<(host: string) => HostHistory> {
  const histories = new Map<string, HostHistory>();
  const note = (host: string, facts: Partial<HostHistory>): void => {
    histories.set(host, { ...(histories.get(host) ?? NO_HISTORY), ...facts });
  };
  for (const { formerFleet, hasMoved, ...wanted } of await readWanted(db, hosts))
    note(wanted.host, { wanted, formerFleet, hasMoved });
  for (const { host, ...open } of await readOpen(db, hosts)) note(host, open);
  for (const { host, ...facts } of await readEnded(db, hosts, now)) note(host, facts);
  return (host) => histories.get(host) ?? NO_HISTORY;
}

type Former = Pick<HostHistory, "formerFleet" | "hasMoved">;

async function readWanted(db: Db, hosts: readonly string[]): Promise<(DesiredState & Former)[]> {
  const { rows } = await db.query<Omit<DesiredState, "left"> & Former & { leftCode: string | null; leftNote: string }>(
    `select host, fleet, coalesce(fleet, former_fleet) as "formerFleet", has_moved as "hasMoved", fleet_reason as reason, distribution, version, encode(config_hash, 'hex') as config,
        render_error as "renderError", commit, failure_domain as "failureDomain", left_code as "leftCode", left_note as "leftNote"
       from wanted where host = any($1::uuid[])`,
    [hosts],
  );
  return rows.map(({ leftCode, leftNote, ...row }) => ({
    ...row,
    left: leftCode === null ? null : { code: leftCode, message: leftNote },
  }));
}

type Open = { host: string } & Pick<HostHistory, "openIn" | "waiting">;

/** Reads each host's open attempt. If a host has two, the catch-up attempt wins. */
async function readOpen(db: Db, hosts: readonly string[]): Promise<Open[]> {
  const { rows } = await db.query<Open>(
    `select distinct on (a.host) a.host, case when r.kind = 'catch_up' then 'catch_up' else 'rollout' end as "openIn",
        case when r.kind = 'catch_up' and a.phase = 'pending' then jsonb_build_object('toVersion', t.to_version,
          'toConfig', encode(t.to_config_hash, 'hex')) end as waiting
       from attempts a join rollouts r using (fleet, n) join targets t using (fleet, n, host)
      where a.host = any($1::uuid[]) and a.finished_at is null and a.attempt = t.attempt
        and (a.phase <> 'pending' or r.finished_at is null)
      order by a.host, (r.kind = 'catch_up') desc`,
    [hosts],
  );
  return rows;
}

type Ended = { host: string } & Pick<HostHistory, "last" | "refused" | "failed" | "aborted" | "isUnfit">;

/** Reads each host's most recently finished attempt. */
async function readEnded(db: Db, hosts: readonly string[], now: Date): Promise<Ended[]> {
  const { rows } = await db.query<
    Pick<Ended, "host" | "last"> & { error: string } & Record<
        "isRefused" | "isFailed" | "isAborted" | "isUnfit",
        boolean
      >
  >(
    `select host, last, error, n = 0 and phase = 'cancelled' and code = any($2) and finished_at > $3
          and (code not in ('incompatible', 'artifact_incomplete') or intent = 'rollback' or code = 'artifact_incomplete' and (
            select f.state = 'failed' from agents c join artifacts f on (f.distribution, f.os, f.arch) = (c.service_name, c.os, c.arch)
             where c.uid = l.host and f.version = last->>'toVersion')) is true
          and not (code = any($4) and exists (select from agents u where u.collector_uid = l.host and u.link = 'linked'))
          as "isRefused", n = 0 and phase in ('failed', 'rolled_back') as "isFailed",
        n = 0 and phase = 'cancelled' and (code = 'aborted' or failure_class = 'withdrawn') as "isAborted",
        n = 0 and failure_class in ('incompatible', 'unresolved_reference', 'disk_full') as "isUnfit"
       from (select distinct on (a.host) a.host, a.n, a.intent, coalesce(a.code, '') as code, a.phase,
             coalesce(a.failure_class, '') as failure_class, a.finished_at, coalesce(a.error, '') as error,
             jsonb_build_object('fromVersion', t.from_version, 'fromConfig', encode(t.from_config_hash, 'hex'), 'phase', a.phase,
               'fleet', a.fleet, 'direction', a.direction, 'failureClass', a.failure_class,
               'toVersion', t.to_version, 'toConfig', encode(t.to_config_hash, 'hex')) as last
           from attempts a join targets t using (fleet, n, host)
          where a.host = any($1::uuid[]) and a.finished_at is not null order by a.host, a.finished_at desc) l`,
    [hosts, LASTING_REFUSALS, new Date(now.getTime() - REFUSED_MS), UPDATER_REFUSALS],
  );
  return rows.map(({ host, last, error, isRefused, isFailed, isAborted, isUnfit }) => ({
    host,
    isUnfit,
    last,
    refused: isRefused && last !== null ? { ...last, error } : null,
    failed: isFailed ? last : null,
    aborted: isAborted ? last : null,
  }));
}

/** The targets of each of these rollouts, by fleet. */
export async function readTargetHosts(db: Db, rollouts: readonly RolloutName[]): Promise<Map<string, Set<string>>> {
  if (rollouts.length === 0) return new Map();
  const { rows } = await db.query<{ fleet: string; hosts: string[] }>(
    `select r.fleet, to_json(array(select host from targets t where t.fleet = r.fleet and t.n = r.n)) as hosts
       from unnest($1::text[], $2::int[]) as r(fleet, n)`,
    [rollouts.map(({ fleet }) => fleet), rollouts.map(({ n }) => n)],
  );
  return new Map(rows.map(({ fleet, hosts }) => [fleet, new Set(hosts)]));
}

export type Build = { distribution: string; version: string; os: string; arch: string };
export const buildText = ({ distribution, version, os, arch }: Build): string =>
  [distribution, version, os, arch].join(" ");

/** Archives that can be offered, as `buildText`: verified, kept and not revoked. A rollback needs one. */
export async function readOfferable(db: Db): Promise<Set<string>> {
  const { rows } = await db.query<Build>(
    `select f.distribution, f.version, f.os, f.arch from artifacts f left join releases r using (distribution, version)
      where f.state = 'verified' and r.revoked_at is null`,
  );
  return new Set(rows.map(buildText));
}
