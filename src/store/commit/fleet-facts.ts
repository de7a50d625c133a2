/** Reads the rollouts and hosts of the fleets that a commit changes. */
import { combineOutcomes } from "../../domain/commit/change-outcome.ts";
import {
  carriersOf,
  countHosts,
  nameOf,
  type FleetFacts,
  type FleetRollout,
  type HostFacts,
} from "../../domain/commit/fleet-progress.ts";
import { carriersWithoutHosts, type Carrier, type StopFacts } from "../../domain/commit/plan-stop.ts";
import { isDelayedBy, withServerWait } from "../../domain/explain/server-wait.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { hasDeparted } from "../agent/departures.ts";
import { readConsistently, type Db, type Pool } from "../database.ts";
import { readServerWait } from "../views/server-wait.ts";
import { belongsTo } from "../rollout/rollout-name.ts";
import { stateKey, type ChangedHost, type Compared, type Impact } from "./commit-impact.ts";

type Subject = Compared & { arrival: number; impact: Impact };
type FleetRow = Pick<FleetFacts, "fleet" | "plan" | "blockedBy" | "nextN">;
/** `isProven`: hosts ran the commit before they left. */
export type HostlessFacts = Pick<StopFacts, "fleet" | "nextN" | "carriers"> & { isProven: boolean };
type HostlessRow = Omit<HostlessFacts, "carriers"> & { rollouts: (Carrier & { isCurrent: boolean })[] };
type RolloutRow = FleetRollout & { heir: string; isComplete: boolean };
type HostRow = Pick<HostFacts, "connected" | "hasLeft" | "leftCode"> & {
  uid: string;
  version: string;
  config: string | null;
  /** The rollout of the host's most recently started attempt. */
  rollout: string | null;
  attempt: HostFacts["attempt"] | null;
};

export async function readFleetFacts(pool: Pool, subject: Subject): Promise<FleetFacts[]> {
  const { impact } = subject;
  if (impact.fleets.size === 0) return [];
  const changed = [...impact.fleets.values()].flat();
  const { fleets, rollouts, hosts } = await readConsistently(pool, async (tx) => {
    // Read consistently, so that a fleet never appears as planned without its new rollout.
    return {
      fleets: await readFleets(tx, subject),
      rollouts: Map.groupBy(await readRollouts(tx, subject), ({ heir }) => heir),
      hosts: await readHosts(tx, changed),
    };
  });
  await learnStates(pool, impact, changed, hosts);
  const facts: FleetFacts[] = [];
  for (const row of fleets) facts.push(await factsOf(subject, row, rollouts.get(row.fleet) ?? [], hosts));
  return facts;
}

async function factsOf(
  { commit, arrival, impact }: Subject,
  row: FleetRow,
  all: readonly RolloutRow[],
  reported: ReadonlyMap<string, HostRow>,
): Promise<FleetFacts> {
  const changed = impact.fleets.get(row.fleet) ?? [];
  const outcome = combineOutcomes(changed.flatMap((host) => (host.isChanged ? host.outcome : [])));
  const hosts = changed.flatMap(({ agent, known, isBroken }) => {
    const host = reported.get(agent.uid);
    return host === undefined ? [] : { ...host, isBroken, hasChange: !isBroken && known.get(stateKey(host)) === true };
  });
  const rollouts = all.filter(({ n }) => n > 0);
  const isMissing = outcome === "kept" && hosts.some(({ hasChange, isBroken }) => !hasChange && !isBroken);
  const carriers: FleetRollout[] = [];
  for (const one of carriersOf(rollouts, arrival, isMissing))
    if (await carries(impact, row.fleet, one, arrival)) carriers.push(one);
  const names = new Set<string | null>([...carriers.map(nameOf), `${row.fleet}/0`]);
  // Commits of one poll share the rollout of its head.
  const isOwn = (one: RolloutRow): boolean => one.commit === commit || one.generation === arrival;
  const own = rollouts.findLast((one) => isOwn(one) && carriers.includes(one));
  return {
    ...row,
    outcome,
    carriers,
    own: own && { rollout: own, isComplete: own.isComplete },
    hosts: countHosts(hosts.map((host) => ({ ...host, attempt: (names.has(host.rollout) && host.attempt) || "none" }))),
    open: rollouts.find(({ state }) => !isFinalState(state)),
    catchUp: all.find(({ fleet, n }) => n === 0 && fleet === row.fleet),
  };
}

/** A rollout from before the commit arrived counts only if the change was new in it. */
async function carries(impact: Impact, fleet: string, rollout: FleetRollout, arrival: number): Promise<boolean> {
  const { commit, generation, baselineCommit, state } = rollout;
  if (!(await impact.isIn(commit, fleet))) return false;
  if (generation >= arrival) return true;
  return baselineCommit === null || baselineCommit === commit
    ? state !== "succeeded"
    : !(await impact.isIn(baselineCommit, fleet));
}

/** SQL: the last known good state of fleet `f` is from before the snapshot of generation `$3`. */
const BASELINE_IS_OLDER = `coalesce((select generation from snapshots where commit = f.baseline->>'commit'), 0) < $3::float8`;

async function readFleets(db: Db, { impact, head, arrival }: Subject): Promise<FleetRow[]> {
  const { rows } = await db.query<FleetRow>(
    `select x.name as fleet, coalesce(f.next_n, 1) as "nextN",
        case when f.seen_commit is distinct from $2 then 'due' when f.planned_key is distinct from f.change_key then 'queued'
          when f.baseline ? 'hasUnprovenChange' and ${BASELINE_IS_OLDER} then 'queued' else 'planned' end as plan,
        case when f.held->>'n' is null and f.held->>'wantedKey' = f.change_key then f.held->>'because' end as "blockedBy"
       from unnest($1::text[]) as x(name) left join fleets f using (name) order by 1`,
    [[...impact.fleets.keys()], head, arrival],
  );
  return rows;
}

export async function readHostlessFacts(db: Db, { impact, head, arrival }: Subject): Promise<HostlessFacts[]> {
  if (impact.hostless.length === 0) return [];
  const { rows } = await db.query<HostlessRow>(
    `select x.name as fleet, coalesce(f.next_n, 1) as "nextN",
        (not ${BASELINE_IS_OLDER} and (f.baseline->'hasRun')::boolean) is true as "isProven",
        (select coalesce(jsonb_agg(r order by n), '[]') from (
          select fleet, n, state, ending, holds, undone_by is not null as "isUndone",
              wanted_key = f.change_key and f.seen_commit = $2 as "isCurrent"
            from rollouts join snapshots using (commit) where fleet = f.name and n >= f.first_n and generation >= $3::float8) r) as rollouts
       from unnest($1::text[]) as x(name) left join fleets f using (name) order by 1`,
    [impact.hostless, head, arrival],
  );
  return rows.map(({ rollouts, ...row }) => ({ ...row, carriers: carriersWithoutHosts(rollouts, row.isProven) }));
}

/** The rollouts of the changed fleets, oldest first. Includes rollouts under a fleet's former names. */
async function readRollouts(db: Db, { impact, commit, base, arrival }: Subject): Promise<RolloutRow[]> {
  const { rows } = await db.query<RolloutRow>(
    `select f.name as heir, r.fleet, r.n, r.commit, r.state, r.reason, r.holds, r.ending, b.commit as "baselineCommit",
        r.chosen_by is not null as "isChosen", (r.wanted_key = f.change_key) is true as "isCurrent",
        r.undone_by is not null as "isUndone",
        coalesce(s.generation, 0)::float8 as generation, coalesce(b.generation, 0)::float8 as "baselineGeneration",
        case when (r.commit = $2 or s.generation = $3::float8) and r.state = 'succeeded' then (select coalesce(sum(count), 0) = 0 from attempt_counts c
          where (c.fleet, c.n) = (r.fleet, r.n) and c.phase <> 'succeeded') else false end as "isComplete"
       from fleets f cross join jsonb_each_text(f.former_names || jsonb_build_object(f.name, f.next_n)) as x(name, last)
         join rollouts r on r.fleet = x.name and r.n <= x.last::int and (r.n = 0 or ${belongsTo("r", "f")})
         left join snapshots s on s.commit = r.commit left join snapshots b on b.commit = r.baseline->>'commit'
      where f.name = any($1) and r.replaced_snapshot is distinct from $4 order by r.created_at, r.n`,
    [[...impact.fleets.keys()], commit, arrival, base],
  );
  const wait = await readServerWait(db);
  for (const row of rows)
    if (wait !== undefined && isDelayedBy(wait, row.state)) row.reason = withServerWait(row.reason, wait);
  return rows;
}

async function readHosts(db: Db, hosts: readonly ChangedHost[]): Promise<Map<string, HostRow>> {
  // A collector that is applying a configuration (status 2) counts as running its previous one.
  const { rows } = await db.query<HostRow>(
    `select a.uid, a.connected, not a.connected and ${hasDeparted("a.uid")} as "hasLeft", a.version, w.left_code as "leftCode", t.rollout, t.attempt,
        encode(case a.remote_config_status when 1 then a.remote_config_hash when 2 then a.applied_config_hash end, 'hex') as config
       from unnest($1::uuid[]) as x(uid) join agents a using (uid) left join wanted w on w.host = a.uid
         left join lateral (select fleet || '/' || n as rollout,
             case when finished_at is null then 'open' when direction = 'forward' and phase in ('failed', 'rolled_back') then 'failed' end as attempt
           from attempts where host = a.uid and phase not in ('pending', 'cancelled') order by finished_at desc limit 1) t on true`,
    [hosts.map(({ agent }) => agent.uid)],
  );
  return new Map(rows.map((row) => [row.uid, row]));
}

const BODIES = 200;

/** For hosts that run a state from another commit, records in `host.known` whether that state includes the change. */
async function learnStates(
  db: Db,
  impact: Impact,
  changed: readonly ChangedHost[],
  reported: ReadonlyMap<string, HostRow>,
): Promise<void> {
  const unknown = changed.flatMap((host) => {
    const runs = reported.get(host.agent.uid);
    return runs === undefined || host.known.has(stateKey(runs)) ? [] : { host, runs };
  });
  for (let at = 0; at < unknown.length; at += BODIES) {
    const chunk = unknown.slice(at, at + BODIES);
    const { rows } = await db.query<{ hash: string; body: Buffer }>(
      "select h as hash, body from unnest($1::text[]) as h join configs on configs.hash = decode(h, 'hex')",
      [[...new Set(chunk.map(({ runs }) => runs.config))]],
    );
    const bodies = new Map(rows.map(({ hash, body }) => [hash, body]));
    for (const { host, runs } of chunk) {
      const state = { ...runs, fleet: host.fleet, bytes: bodies.get(runs.config ?? "") };
      host.known.set(stateKey(runs), host.isChanged && impact.outcomeIn(host, state) === "kept");
    }
  }
}
