/** Reads the facts about hosts that `decideReturn` needs, and returns its decision for each host. */
import { BASE_HASHES } from "../rollout/base-hashes.ts";
import { findSuccessors } from "../../domain/fleet/successors.ts";
import {
  decideReturn,
  movedInWith,
  withBroughtChange,
  type HostHistory,
  type ReturnFacts,
  type UndoneChange,
} from "../../domain/rollout/decide-return.ts";
import type { HostReturn } from "../../domain/rollout/plan-rollback.ts";
import { keepsAll } from "../../domain/rollout/plan/config-changes.ts";
import type { Db } from "../database.ts";
import { readAgentsOf, readSnapshotOf, type PlanAgent } from "../fleet/desired-state.ts";
import { readBaselineStates, type Configs } from "../plan/baseline-states.ts";
import { buildText, readOfferable } from "../plan/plan-read.ts";
import { allowsDowngradeOf, readOrigins, stepDownOf } from "../rollout/host-history.ts";
import { createSettingsReader, readChanges } from "../rollout/rollout-change.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { CONCERNED, type Undone } from "./rollback-scope.ts";

/** `configs`: renderings that the returns refer to. */
export type Returns = { returns: HostReturn[]; newcomers: ReadonlySet<string>; configs: Configs };

/** Every host that may have the change. */
export async function findConcernedHosts(
  db: Db,
  { fleet, n }: RolloutName,
  { fleets, splits = [] }: Undone,
): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    `select h.host from rollouts r, lateral (${CONCERNED} union select host from wanted where fleet = any($3) or fleet = any($4)) h
      where r.fleet = $1 and r.n = $2`,
    [fleet, n, fleets, splits],
  );
  return rows.map(({ host }) => host);
}

/** Decides how to roll back each host that has the change. Pass `hosts` to consider only those. */
export async function readReturns(
  db: Db,
  row: RolloutRow,
  undone: Undone,
  hosts?: readonly string[],
): Promise<Returns> {
  const { byUid, change } = await readHosts(db, row, undone, hosts ?? (await findConcernedHosts(db, row, undone)));
  const agents = await readAgentsOf(db, { hosts: [...byUid.keys()] });
  const replaced = findSuccessors(agents);
  const hasMoved = ({ uid }: PlanAgent): boolean => {
    const host = byUid.get(uid);
    return (
      host !== undefined &&
      (host.targets[0]?.isNewcomer === true || movedInWith(host, "version") || movedInWith(host, "config"))
    );
  };
  const states = await readBaselineStates(db, undone.baseline, agents, hasMoved, readSnapshotOf);
  const offerable = await readOfferable(db);
  const returns = agents.flatMap(({ uid, hostName, serviceName: distribution, os, arch, live, firstSeenAt }) => {
    const host = byUid.get(uid);
    if (host === undefined) return [];
    const facts: ReturnFacts = {
      ...host,
      hostName,
      isConnected: live ?? true,
      isReplaced: replaced.has(uid),
      isNew: firstSeenAt > row.createdAt,
      isNewcomer: states.newcomers.has(uid),
      baseline: (returnsTo) => states.of(uid, returnsTo),
      hasArchive: (version) => offerable.has(buildText({ distribution, version, os, arch })),
    };
    return decideReturn(change, facts) ?? [];
  });
  return { returns, newcomers: states.newcomers, configs: states.configs };
}

type HostRow = HostHistory & Pick<ReturnFacts, "uid" | "incoming" | "stepDown" | "allowsDowngrade">;

const stateOf = (prefix: string): string =>
  `jsonb_build_object('version', t.${prefix}_version, 'config', encode(t.${prefix}_config_hash, 'hex'))`;
const HOSTS = `select c.uid, coalesce(w.fleet = any($2), false) as "isMember", coalesce(w.has_moved, false) as "hasMoved",
    jsonb_build_object('version', nullif(c.version, ''),
      'config', (select encode(hash, 'hex') from configs where hash = c.remote_config_hash and hash not in (${BASE_HASHES}))) as runs,
    ${stepDownOf("c")} as "stepDown", ${allowsDowngradeOf("c")} as "allowsDowngrade",
    (select (select ${stateOf("to")} from targets t where (t.fleet, t.n, t.host) = (a.fleet, a.n, a.host)) from attempts a
      where a.host = c.uid and (a.finished_at is null and a.phase <> 'pending') is true
        and a.direction = 'forward' and a.step_back is null limit 1) as incoming,
    array_remove(array(select (
        select jsonb_build_object('isOwn', u.at = 1, 'isNewcomer', t.is_newcomer, 'wasChanged', t.was_changed,
            'from', ${stateOf("from")}, 'to', ${stateOf("to")}, 'back', ${stateOf("back")}, 'stepBackTo', ${stateOf("step_back")})
          || (select jsonb_build_object('wasOffered', a.offered_at is not null or a.attempt > 1,
                'hasReturned', a.direction = 'back' and a.phase = 'succeeded')
              from attempts a where (a.fleet, a.n, a.host, a.attempt) = (t.fleet, t.n, t.host, t.attempt))
          from targets t where (t.fleet, t.n, t.host) = (u.fleet, u.n, c.uid))
      from unnest($3::text[], $4::int[]) with ordinality as u(fleet, n, at) order by u.at), null) as targets,
    array(select part from offers o, unnest(array[o.version, encode(o.config_hash, 'hex')]) as part
      where o.fleet = any($6::text[] || array(select jsonb_object_keys(former_names) from fleets where name = any($2)))
        and o.n = 0 and o.host = c.uid and o.sent_at > $5 and o.direction = 'forward' and part is not null
        and (w.fleet = any($2) or coalesce(o.sent_at < (select name_reused_at from rollouts
          where (fleet, n) = ($3[1], $4[1]) and fleet = o.fleet), o.fleet = any($6)))) as "caughtUp"
  from agents c left join wanted w on w.host = c.uid where c.uid = any($1::uuid[])`;

async function readHosts(
  db: Db,
  row: RolloutRow,
  { fleets, splits = [], later, hasSpread }: Undone,
  hosts: readonly string[],
): Promise<{ byUid: Map<string, HostRow>; change: UndoneChange }> {
  const undone = [row, ...later];
  const { rows } = await db.query<HostRow>(HOSTS, [
    hosts,
    fleets,
    undone.map(({ fleet }) => fleet),
    undone.map(({ n }) => n),
    row.createdAt,
    [...fleets, ...splits],
  ]);
  const strays = rows.flatMap(({ uid, isMember, targets }) => (isMember && targets.length === 0 ? uid : []));
  const origins = await readOrigins(db, strays);
  const moved = rows.filter((host) => !host.isMember || origins.has(host.uid) || movedInWith(host, "config"));
  const versions = undone.flatMap(({ version }) => version ?? []);
  const change = { hasSpread, versions, isIn: await createChangeCheck(db, row, moved) };
  const byUid = new Map(rows.map((host) => [host.uid, withBroughtChange(change, host, origins.get(host.uid))]));
  return { byUid, change };
}

async function createChangeCheck(db: Db, row: RolloutName, moved: readonly HostRow[]): Promise<UndoneChange["isIn"]> {
  const settings = moved.length === 0 ? [] : (await readChanges(db, row)).flatMap(({ configs }) => configs);
  const stored = settings.length === 0 ? [] : moved.flatMap(({ runs }) => runs.config ?? []);
  const read = await createSettingsReader(db, stored);
  return ({ config }) => config !== null && settings.some(({ changes }) => keepsAll(changes, read(config)));
}
