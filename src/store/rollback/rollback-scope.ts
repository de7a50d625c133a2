/** Reads what the rollback of a rollout concerns: later names of its fleet, later rollouts, and the hosts. */
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { findSuccessors } from "../../domain/fleet/successors.ts";
import type { RolloutState } from "../../domain/rollout/phases.ts";
import { planReturn, undoneOn, type HostPast, type HostReturn } from "../../domain/rollout/plan-rollback.ts";
import { keepsAll } from "../../domain/rollout/plan/config-changes.ts";
import type { Origin, WantedState } from "../../domain/rollout/plan/plan-target.ts";
import type { Downgrades } from "../../domain/rollout/way-back.ts";
import type { Db } from "../database.ts";
import { readAgentsOf, readSnapshotOf, type PlanAgent } from "../fleet/desired-state.ts";
import { readBaselineStates, type Configs } from "../plan/baseline-states.ts";
import { buildText, readOfferable } from "../plan/plan-read.ts";
import { ITS_ATTEMPT, ITS_TARGET } from "../rollout/counts.ts";
import { allowsDowngradeOf, readOrigins, stepDownOf } from "../rollout/host-history.ts";
import { createSettingsReader, readChanges } from "../rollout/rollout-change.ts";
import type { Baseline, RolloutName, RolloutRow } from "../rollout/rollouts.ts";

export type RollbackScope = {
  /** The rollout's fleet, and the fleets that replaced it. */
  fleets: string[];
  /** Their rollouts after this one, oldest first. */
  later: (RolloutName & { state: RolloutState; version: string | null; isUndone: boolean })[];
  /** The last known good state from before the rollout. */
  baseline: Baseline | null;
  /** A fleet's good state is a newer one, so catch-up may have spread the change. */
  hasSpread: boolean;
  /** Hosts that have left those fleets since, by their present fleet. */
  moved: Record<string, string[]>;
};

/** Hosts that the rollout `r` was to change, or that the fleets `$3` have changed since. */
const CONCERNED = `select host from targets where (fleet, n) = (r.fleet, r.n)
  union select a.host from rollouts l join attempts a using (fleet, n)
    where l.fleet = any($3) and (l.n = 0 or l.created_at > r.created_at) and a.offered_at > r.created_at`;

export async function readRollbackScope(db: Db, { fleet, n }: RolloutName): Promise<RollbackScope> {
  const heirs = await db.query<{ name: string }>(
    "select name from fleets where name <> $1 and (former_names->>$1)::int >= $2",
    [fleet, n],
  );
  const fleets = [fleet, ...heirs.rows.map(({ name }) => name)];
  // Release 0.1.0 stored no baselines.
  const { rows } = await db.query<Omit<RollbackScope, "fleets">>(
    `select coalesce(r.baseline, (select jsonb_build_object('fleet', fleet, 'commit', commit, 'version', version, 'renderVersion', version, 'hasRun', true)
           from rollouts where fleet = $1 and n between 1 and $2 - 1 and state = 'succeeded' order by n desc limit 1)) as baseline,
        r.run > 1 or exists (select from fleets f where f.name = any($3) and f.baseline is distinct from r.baseline) as "hasSpread",
        array(select jsonb_build_object('fleet', l.fleet, 'n', l.n, 'state', l.state, 'version', l.version, 'isUndone', l.undone_by is not null)
          from rollouts l where l.fleet = any($3) and l.n > 0 and case when l.fleet = $1 then l.n > $2 else l.created_at > r.created_at end
          order by l.created_at, l.n) as later,
        (select coalesce(jsonb_object_agg(fleet, hosts), '{}') from (select fleet, jsonb_agg(host) as hosts from wanted
          where fleet <> all($3) and host in (${CONCERNED}) group by fleet) m) as moved
       from rollouts r where r.fleet = $1 and r.n = $2`,
    [fleet, n, fleets],
  );
  return { fleets, later: [], baseline: null, hasSpread: false, moved: {}, ...rows[0] };
}

type HostRow = Downgrades &
  Pick<HostPast, "isMember" | "targets" | "caughtUp"> & {
    uid: string;
    hasMoved: boolean;
    version: string;
    config: string | null;
    incoming: WantedState | null;
  };

const stateOf = (prefix: string): string =>
  `jsonb_build_object('version', t.${prefix}_version, 'config', encode(t.${prefix}_config_hash, 'hex'))`;
const HOSTS = `select c.uid, c.version, coalesce(w.fleet = any($3), false) as "isMember", coalesce(w.has_moved, false) as "hasMoved",
    (select encode(hash, 'hex') from configs where hash = c.remote_config_hash) as config,
    ${stepDownOf("c")} as "stepDown", ${allowsDowngradeOf("c")} as "allowsDowngrade",
    (select ${stateOf("to")} from attempts a ${ITS_TARGET} where a.host = c.uid and (a.finished_at is null and a.phase <> 'pending') is true
      and a.direction = 'forward' and a.step_back is null limit 1) as incoming,
    array(select jsonb_build_object('isOwn', u.at = 1, 'isNewcomer', t.is_newcomer, 'wasChanged', t.was_changed,
          'wasOffered', a.offered_at is not null or a.attempt > 1, 'hasReturned', a.direction = 'back' and a.phase = 'succeeded',
          'from', ${stateOf("from")}, 'to', ${stateOf("to")}, 'back', ${stateOf("back")})
        from unnest($4::text[], $5::int[]) with ordinality as u(fleet, n, at)
          cross join lateral (select * from targets where (fleet, n, host) = (u.fleet, u.n, c.uid) offset 0) t ${ITS_ATTEMPT} order by u.at) as targets,
    array(select part from offers o, unnest(array[o.version, encode(o.config_hash, 'hex')]) as part
      where o.fleet = any($3) and o.n = 0 and o.host = c.uid and o.sent_at > r.created_at and part is not null) as "caughtUp"
  from rollouts r cross join lateral (${CONCERNED} union select host from wanted where fleet = any($3)) h
    join agents c on c.uid = h.host left join wanted w on w.host = c.uid
  where r.fleet = $1 and r.n = $2 order by c.uid`;

/** The hosts that have the change. `configs`: renderings that the returns refer to. */
export async function readReturns(
  db: Db,
  row: RolloutRow,
  scope: RollbackScope,
): Promise<{ returns: HostReturn[]; newcomers: ReadonlySet<string>; configs: Configs }> {
  const { byUid, versions, keepsChange } = await readHosts(db, row, scope);
  const agents = await readAgentsOf(db, { hosts: [...byUid.keys()] });
  const replaced = findSuccessors(agents);
  const hasMoved = ({ uid }: PlanAgent): boolean =>
    byUid.get(uid)?.targets[0]?.isNewcomer === true || isAdopted(byUid.get(uid));
  const states = await readBaselineStates(db, scope.baseline, agents, hasMoved, readSnapshotOf);
  const offerable = await readOfferable(db);
  const returns = agents.flatMap((agent) => {
    const { uid, hostName, serviceName: distribution, os, arch } = agent;
    const host = byUid.get(uid);
    if (host === undefined || replaced.has(uid)) return [];
    const runs = { version: agent.version || null, config: host.config === BASE_CONFIG.hash ? null : host.config };
    const past = {
      ...host,
      runs,
      hasSpread: scope.hasSpread,
      ...(isAdopted(host) &&
        !states.newcomers.has(uid) && { caughtUp: keepsChange(runs) ? [...versions, runs.config ?? ""] : versions }),
      baseline: (): WantedState | null => states.of(uid),
      joinedWith: agent.firstSeenAt > row.createdAt ? versions : [],
      keepsChange: () => keepsChange(runs),
    };
    const hasArchive = (version: string): boolean => offerable.has(buildText({ distribution, version, os, arch }));
    return (
      planReturn({ ...host, ...undoneOn(past), hostName, runs, hasArchive, isConnected: agent.live ?? true }) ?? []
    );
  });
  return { returns, newcomers: states.newcomers, configs: states.configs };
}

/** `versions`: those of the undone rollouts. */
type Hosts = { byUid: Map<string, HostRow>; versions: string[]; keepsChange: (runs: WantedState) => boolean };

async function readHosts(db: Db, row: RolloutRow, scope: RollbackScope): Promise<Hosts> {
  const undone = [row, ...scope.later];
  const { rows } = await db.query<HostRow>(HOSTS, [
    row.fleet,
    row.n,
    scope.fleets,
    undone.map(({ fleet }) => fleet),
    undone.map(({ n }) => n),
  ]);
  const strays = rows.flatMap(({ uid, isMember, targets }) => (isMember && targets.length === 0 ? uid : []));
  const origins = await readOrigins(db, strays);
  const keepsChange = await createChangeCheck(
    db,
    row,
    rows.filter((host) => !host.isMember || origins.has(host.uid) || isAdopted(host)),
  );
  const versions = undone.flatMap(({ version }) => version ?? []);
  const byUid = new Map(
    rows.map((host) => [host.uid, withBroughtChange(host, origins.get(host.uid), versions, keepsChange)]),
  );
  return { byUid, versions, keepsChange };
}

/** It moved in and needed no update. If its own attributes moved it, it returns like a host that caught up. */
const isAdopted = (host: HostRow | undefined): boolean =>
  host?.isMember === true && host.hasMoved && host.targets.length + host.caughtUp.length === 0;

/** A member that got the same change from another fleet's unfinished rollout is no target, but returns like one. */
function withBroughtChange(
  host: HostRow,
  origin: Origin | undefined,
  versions: readonly string[],
  keepsChange: (runs: WantedState) => boolean,
): HostRow {
  if (origin?.wasChanged !== true) return host;
  const brought = (value: string | null): string | null => origin.brought.find((one) => one === value) ?? null;
  const to = { version: brought(host.version), config: brought(host.config) };
  if (!versions.includes(to.version ?? "") && !keepsChange(to)) return host;
  const flags = { isOwn: false, isNewcomer: true, wasChanged: true, wasOffered: true, hasReturned: false };
  return { ...host, targets: [{ ...flags, from: host, to, back: origin }] };
}

/** Another fleet may have rendered the same settings into another configuration. */
async function createChangeCheck(
  db: Db,
  row: RolloutName,
  moved: readonly HostRow[],
): Promise<(runs: WantedState) => boolean> {
  const settings = moved.length === 0 ? [] : (await readChanges(db, row)).flatMap(({ configs }) => configs);
  const read = await createSettingsReader(db, settings.length === 0 ? [] : moved.flatMap(({ config }) => config ?? []));
  return ({ config }) => config !== null && settings.some(({ changes }) => keepsAll(changes, read(config)));
}

/** The open rollouts of other fleets that would move a returning host again. */
export async function readRivals(
  db: Db,
  { moved }: RollbackScope,
  returns: readonly HostReturn[],
): Promise<RolloutName[]> {
  const { rows } = await db.query<RolloutName>(
    `select fleet, n from rollouts r where fleet = any($1) and n > 0 and finished_at is null
        and exists (select from targets t where (t.fleet, t.n) = (r.fleet, r.n) and t.host = any($2::uuid[])) order by fleet`,
    [Object.keys(moved), returns.map(({ uid }) => uid)],
  );
  return rows;
}
