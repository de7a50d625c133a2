/**
 * Plans the fleets whose inputs changed, and decides whether a change needs a plan now
 * (docs/internals/rollout-engine.md#the-planner).
 */
import { assignAgents } from "../../domain/fleet/assign.ts";
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { deferMsFor, needsFullPass, scopeOf, type Mark } from "../../domain/rollout/plan/plan-scope.ts";
import type { Db } from "../../store/database.ts";
import { readAgentsOf } from "../../store/fleet/desired-state.ts";
import { readSnapshot } from "../../store/gitops/gitops.ts";
import * as store from "../../store/plan/plan-marks.ts";
import { planAll, type PlanDeps, type PlanReport } from "./plan-fleets.ts";
import { createProvenSnapshots, type ProvenSnapshots } from "./plan-input.ts";

export type Planned = PlanReport & {
  /** The revision of the planned snapshot. */
  revision: string;
  /** The fleets that were planned, or null if all were. */
  fleets: string[] | null;
  /** True if the installation is large enough that non-urgent changes are deferred. */
  defers: boolean;
};
export type Planner = {
  /** `beat` is called between chunks of work. */
  plan(beat: () => void): Promise<Planned>;
  /** Whether a commit other than `revision`, or an urgent change, waits for a plan. */
  isDue(revision: string): Promise<boolean>;
  /** Whether `plan` would do anything now, including work that is not urgent. */
  hasWork(): Promise<boolean>;
};

/** A mark records a changed input. If the marks outnumber both this and the agents, planning all fleets is cheaper. */
const MANY_MARKS = 1_000;
/** The maximum number of urgent marks in one check. */
const CHECKED_MARKS = 5_000;

export function createPlanner(deps: PlanDeps, deferFor = deferMsFor): Planner {
  const { pool, now } = deps;
  const proven = createProvenSnapshots();
  const readApplied = createApplied(pool, proven);
  // Another release may have made the last plans, so a process starts with all fleets.
  let hasPlanned = false;

  async function plan(beat: () => void): Promise<Planned> {
    const startedAt = now();
    const last = await store.readFullPass(pool);
    const deferMs = deferFor(last?.agents ?? 0);
    // Read the marks first. A change that the later reads miss then keeps its mark for the next plan.
    const marks = await store.readMarks(pool, { deferMs, now: startedAt });
    const { revision, commit } = await store.readRevision(pool);
    const agents = last?.agents ?? 0;
    const nothing = {
      commit,
      agents,
      created: [],
      superseded: [],
      failures: [],
      revision,
      fleets: [],
      defers: deferMs > 0,
    };
    const isFull = !hasPlanned || needsFullPass(last, revision, startedAt.getTime());
    if (!isFull && !marks.some(({ isDue }) => isDue)) return nothing;
    const snapshot = await readApplied(revision);
    if (snapshot === undefined) {
      await store.settleMarks(pool, marks);
      return nothing;
    }
    const isWide = marks.some(({ kind }) => kind === "all") || marks.length > Math.max(MANY_MARKS, agents);
    if (!isFull && !isWide && snapshot.commit === commit)
      return { ...nothing, ...(await planMarked(deps, snapshot, marks, beat, proven)), agents };
    const report = await planAll(deps, snapshot, beat, proven);
    await store.writeFullPass(pool, { revision, agents: report.agents, atMs: startedAt.getTime() });
    await store.settleMarks(pool, marks);
    hasPlanned = true;
    return { ...nothing, ...report, fleets: null };
  }

  async function isDue(planned: string): Promise<boolean> {
    const { revision } = await store.readRevision(pool);
    if (revision !== planned) return true;
    const urgent = await store.readUrgentMarks(pool, CHECKED_MARKS);
    if (urgent.length === 0) return false;
    if (urgent.some(({ kind }) => kind !== "host") || urgent.length === CHECKED_MARKS) return true;
    const snapshot =
      deferFor((await store.readFullPass(pool))?.agents ?? 0) > 0 ? await readApplied(revision) : undefined;
    const hosts = [...new Set(urgent.map(({ key }) => key))];
    if (snapshot === undefined || !(await areLeftToRollouts(pool, snapshot, hosts))) return true;
    await store.deferMarks(
      pool,
      urgent.map(({ id }) => id),
    );
    return false;
  }

  return { plan, isDue, hasWork: () => hasWork(deps, hasPlanned) };
}

async function hasWork({ pool, now }: PlanDeps, hasPlanned: boolean): Promise<boolean> {
  if (await store.hasDueMarks(pool, { deferMs: 0, now: now() })) return true;
  const { revision, commit } = await store.readRevision(pool);
  return commit !== null && (!hasPlanned || needsFullPass(await store.readFullPass(pool), revision, now().getTime()));
}

/**
 * True if all these hosts are in a rollout and stay in their fleet. Such hosts reconnect and report a new version as
 * part of the update, which needs no new plan.
 */
async function areLeftToRollouts(db: Db, snapshot: Snapshot, hosts: readonly string[]): Promise<boolean> {
  const rolling = await store.readRollingHosts(db, hosts);
  if (rolling.size < hosts.length) return false;
  const agents = await readAgentsOf(db, { hosts });
  const names = new Set(agents.map(({ hostName }) => hostName.toLowerCase()));
  if (agents.length !== hosts.length || names.size !== hosts.length) return false;
  const assigned = assignAgents(snapshot, agents);
  return agents.every(({ uid, hasConfig }) => hasConfig && rolling.get(uid) === assigned.get(uid)?.fleet);
}

async function planMarked(
  deps: PlanDeps,
  snapshot: Snapshot,
  marks: readonly store.StoredMark[],
  beat: () => void,
  proven: ProvenSnapshots,
): Promise<PlanReport & { fleets: string[] }> {
  const { pool } = deps;
  const of = (kind: Mark["kind"]): Mark[] => marks.filter((mark) => mark.kind === kind);
  const hosts = await readMarkedHosts(pool, snapshot, of);
  const others = await store.readFleetsOfTargets(pool, keysOf(of("rollout")));
  const ended = [...keysOf(of("rollout")).map((name) => name.slice(0, name.lastIndexOf("/"))), ...others];
  const { due, deferred } = scopeOf({
    fleets: [
      ...of("fleet"),
      ...of("timer").filter(({ isDue }) => isDue),
      ...ended.map((key) => ({ key, isDue: true, atMs: 0 })),
    ],
    hosts,
    heirs: await store.readHeirs(pool),
  });
  const scope = { fleets: due, hosts: hosts.map(({ uid }) => uid) };
  const report = await planAll(deps, snapshot, beat, proven, scope);
  const settled = marks.filter(({ kind, key }) => kind !== "timer" || due.has(key));
  await store.settleMarks(pool, settled, deferred);
  return { ...report, fleets: [...due] };
}

const keysOf = (marks: readonly Mark[]): string[] => [...new Set(marks.map(({ key }) => key))];

/** The marked hosts, plus hosts with the same name, which compete for an inventory entry and may replace each other. */
async function readMarkedHosts(db: Db, snapshot: Snapshot, of: (kind: Mark["kind"]) => Mark[]) {
  const byHash = new Map(of("hash").map((mark) => [mark.key, mark]));
  const reporting = await store.readHostsWithHashes(db, [...byHash.keys()]);
  const marks = [
    ...of("host"),
    ...reporting.map(({ uid, hash }) => ({ isDue: true, atMs: 0, ...byHash.get(hash), key: uid })),
  ];
  const byHost = Map.groupBy(marks, ({ key }) => key);
  const agents = await readAgentsOf(db, { hosts: [...byHost.keys()], names: keysOf(of("name")) });
  const assigned = assignAgents(snapshot, agents);
  const uids = [...new Set([...byHost.keys(), ...assigned.keys()])];
  const planned = await store.readPlannedFleets(db, uids);
  return uids.map((uid) => {
    const own = byHost.get(uid) ?? [{ isDue: true, atMs: 0 }];
    const atMs = own.reduce((oldest, mark) => Math.min(oldest, mark.atMs), Number.POSITIVE_INFINITY);
    return { uid, was: planned.get(uid), is: assigned.get(uid)?.fleet, isDue: own.some(({ isDue }) => isDue), atMs };
  });
}

/** Caches the applied snapshot and shares its objects with `proven`, because rendering is cached by object identity. */
function createApplied(db: Db, proven: ProvenSnapshots): (revision: string) => Promise<Snapshot | undefined> {
  let kept: { revision: string; snapshot: Snapshot | undefined } | undefined;
  return async (revision) => {
    if (revision === kept?.revision) return kept.snapshot;
    const read = await readSnapshot(db);
    if (read !== undefined) proven.forget?.(read.commit);
    kept = { revision, snapshot: read && { ...read, ...(await proven(db, read.commit)) } };
    return kept.snapshot;
  };
}
