/** Reads all planner input for a set of fleets at once. The plan preview uses the same input. */
import { isFailedPhase } from "../../domain/rollout/phases.ts";
import { shareBlueprints, type Objects } from "../../domain/gitops/snapshot.ts";
import { hasNewInventory, isRedefined } from "../../domain/commit/fleet-inputs.ts";
import { countsServices } from "../../domain/fleet/count-services.ts";
import { forgetAfterMsOf } from "../../domain/fleet/ephemeral.ts";
import { followsOf } from "../../domain/promotion/follows.ts";
import { ownGoodOf } from "../../domain/rollout/plan/host-goal.ts";
import { needsAllowDowngrade, type Origin, type WantedState } from "../../domain/rollout/plan/plan-target.ts";
import type { PlanHost } from "../../domain/rollout/plan/plan.ts";
import type { ActiveRollout, PlanInput } from "../../domain/rollout/plan/plan-input.ts";
import type { Stop } from "../../domain/rollout/plan/stops.ts";
import type { Downgrades } from "../../domain/rollout/rollback-target.ts";
import { compareVersions } from "../../domain/updater/version.ts";
import { readDeparted } from "../../store/agent/departures.ts";
import type { Db } from "../../store/database.ts";
import { readHostFreezes, type HostFreeze } from "../../store/freeze/freezes.ts";
import { readBaselineStates, type BaselineStates, type Configs } from "../../store/plan/baseline-states.ts";
import {
  buildText,
  readHistories,
  readOfferable,
  readTargetHosts,
  type HostHistory,
} from "../../store/plan/plan-read.ts";
import { readDowngrades, readOrigins, readReturners } from "../../store/rollout/host-history.ts";
import { createSettingsReader } from "../../store/rollout/rollout-change.ts";
import { type FleetRow, snapshotIdOf } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { readSnapshotOf, type DesiredState, type PlanAgent } from "../../store/fleet/desired-state.ts";
import { readFleetHistories, type FleetHistory } from "./plan-history.ts";
import { hex, type FleetWork, type Rendered } from "./plan-render.ts";
import { readRecreated, type PlannedSnapshot } from "./plan-recreated.ts";

export type FleetInput = Pick<FleetHistory, "replaces" | "freezesFrom"> & {
  work: FleetWork;
  row: FleetRow;
  /** This is the first plan of a new fleet that has the name of a deleted one. */
  isRecreated: boolean;
  plan: PlanInput;
  active: ActiveRollout | null;
  /** The last known good configurations that the planner rendered. They are stored before a target refers to them. */
  configs: Configs;
  /** A host's stored desired state. */
  wantedOf: (uid: string) => DesiredState | null;
  /** Freezes of other fleets that must keep applying to the hosts that this plan moves into this fleet. */
  covered: { freeze: string; hosts: readonly string[] }[];
};
export type InputContext = PlannedSnapshot & {
  successors: ReadonlyMap<string, string>;
  proven: ProvenSnapshots;
  /** Names of all fleets of the commit, except the keys of `renamed`. */
  fleets: ReadonlySet<string>;
  /** Every desired configuration. */
  configs: Configs;
  /** Why each fleet's version choice was dropped. Lists only fleets with no change planned since the drop. */
  drops: ReadonlyMap<string, string>;
  now: Date;
};

/** A caller that writes the plan must have locked `rows`. The preview passes them unlocked. */
export async function readFleetInputs(
  db: Db,
  rows: ReadonlyMap<string, FleetRow>,
  works: readonly FleetWork[],
  context: InputContext,
): Promise<FleetInput[]> {
  const uids = works.flatMap(({ hosts }) => hosts.map(({ agent }) => agent.uid));
  const historyOf = await readHistories(db, uids, context.now);
  const stored = works.map((work) => ({ work, row: mustFind(rows, work.fleet.name) }));
  const recreated = await readRecreated(db, stored, historyOf, context);
  const asked = works.map(({ fleet, hosts, choice }) => {
    const row = recreated.get(fleet.name) ?? mustFind(rows, fleet.name);
    const isSeen = row.seenCommit === context.commit && row.seenChoice === (choice?.id ?? null);
    return {
      row,
      isSeen,
      formerFleets: Map.groupBy(
        hosts.map(({ agent }) => agent.uid),
        (uid) => historyOf(uid).formerFleet,
      ),
    };
  });
  const histories = await readFleetHistories(db, asked, context.fleets);
  // The earlier state of targets (their origin) is not needed while their rollout runs normally.
  const running = asked.flatMap(({ row, isSeen }) => {
    const { active } = mustFind(histories, row.name);
    const isRunning = active?.ending === null && isSeen && row.changeKey === row.plannedKey;
    return isRunning ? [{ fleet: row.name, n: active.n }] : [];
  });
  const origins = await readAllOrigins(db, works, running, historyOf);
  const actives = [...histories].flatMap(([fleet, { active }]) => (active === null ? [] : [{ fleet, n: active.n }]));
  const targets = await readTargetHosts(db, actives);
  const offerable = await readOfferable(db);
  const downgrades = await readDowngrades(
    db,
    works.flatMap((work) => mayGoDown(work, mustFind(histories, work.fleet.name).row, origins)),
  );
  const shared = {
    historyOf,
    offerable,
    origins,
    targets,
    downgrades,
    freezes: await readHostFreezes(db, context.now),
    departed: await readDeparted(db),
  };
  const inputs: FleetInput[] = [];
  for (const work of works) {
    const input = await readFleetInput(db, work, mustFind(histories, work.fleet.name), shared, context);
    inputs.push({ ...input, isRecreated: recreated.has(work.fleet.name) });
  }
  return inputs;
}

/**
 * Reads the hosts' origins, skipping the `running` rollouts. For a host that changed fleets, only the rollout of its
 * current fleet is skipped, because the host may still run its former fleet's change.
 */
async function readAllOrigins(
  db: Db,
  works: readonly FleetWork[],
  running: readonly RolloutName[],
  historyOf: Facts["historyOf"],
): Promise<Map<string, Origin>> {
  const own = Map.groupBy(running, ({ fleet }) => fleet);
  const hosts = works.flatMap(({ fleet: { name }, hosts: members }) =>
    members.map(({ agent: { uid } }) => {
      const { hasMoved, formerFleet } = historyOf(uid);
      return { uid, skip: hasMoved || (formerFleet ?? name) !== name ? own.get(name) : running };
    }),
  );
  const origins = new Map<string, Origin>();
  for (const [skip, group] of Map.groupBy(hosts, (host) => host.skip)) {
    const uids = group.map(({ uid }) => uid);
    for (const [uid, origin] of await readOrigins(db, uids, skip)) origins.set(uid, origin);
  }
  return origins;
}

/** The hosts that a plan might downgrade. Downgrade facts are read only for these. */
const mayGoDown = ({ hosts }: FleetWork, { baseline }: FleetRow, origins: Facts["origins"]): string[] =>
  hosts.flatMap(({ agent: { uid, version }, want }) => {
    const isAbove = (other: string | null = null): boolean =>
      other !== null && version !== "" && other !== version && compareVersions(version, other) > 0;
    return origins.has(uid) || isAbove(want.version) || isAbove(baseline?.version) ? uid : [];
  });

type Shared = Omit<Facts, "history" | "work" | "states">;

async function readFleetInput(
  db: Db,
  work: FleetWork,
  history: FleetHistory,
  shared: Shared,
  context: InputContext,
): Promise<Omit<FleetInput, "isRecreated">> {
  const { row, active, replaces, freezesFrom, stops = [] } = history;
  const { historyOf, origins } = shared;
  const wantedOf = (uid: string): DesiredState | null => historyOf(uid).wanted;
  const isArriving = (uid: string): boolean => wantedOf(uid) !== null && wantedOf(uid)?.fleet !== row.name;
  const states = await readProven(
    db,
    row,
    work,
    context,
    ({ uid, hasConfig }) =>
      hasConfig && (isArriving(uid) || historyOf(uid).hasMoved || origins.get(uid)?.isNewcomer === true),
  );
  const arriving = Map.groupBy(
    work.hosts.map(({ agent }) => agent.uid).filter(isArriving),
    (uid) => historyOf(uid).formerFleet,
  );
  const foreign = shared.freezes.filter(({ fleet }) => fleet !== null && fleet !== row.name);
  // A freeze that is copied to the whole fleet need not follow each host too.
  const bring = ({ fleet, policy }: HostFreeze): string[] =>
    policy === null && freezesFrom.includes(fleet ?? "") ? [] : (arriving.get(fleet) ?? []);
  const covered = foreign.map((one) => ({ freeze: one.id, hosts: bring(one) })).filter(({ hosts }) => hosts.length > 0);
  const freezes = foreign
    .map((one) => ({ ...one, hosts: new Set([...one.hosts, ...bring(one)]) }))
    .filter(({ hosts }) => hosts.size > 0);
  const input = toPlanInput({ ...shared, history, work, states, freezes }, context);
  const rendered = (config: string): Uint8Array | undefined =>
    context.configs.get(config) ?? states.configs.get(config);
  const settingsOf = await createSettingsReader(db, ownConfigsToCompare(stops, input.hosts), rendered);
  const leader = followsOf(work.fleet);
  const follows = leader && { fleet: leader.fleet, soakMs: leader.soakMs, at: context.now.toISOString() };
  const plan = { ...input, settingsOf, follows, ...(await readRedefined(db, row, input.hosts, context)) };
  return { work, row, plan, active, replaces, freezesFrom, covered, configs: states.configs, wantedOf };
}

/** The last known good configurations that `markStop` needs to compare these stops with the new change. */
function ownConfigsToCompare(stops: readonly Stop[], all: readonly PlanHost[]): string[] {
  return stops.flatMap((stop) => {
    const own = stop.hosts && new Set(stop.hosts);
    const hosts = own === undefined ? all : all.filter(({ uid }) => own.has(uid));
    const known = new Set(stop.configs.flatMap((change) => change.hosts));
    const changing = known.size === 0 ? [] : hosts.filter((host) => host.want.config !== ownGoodOf(host).config);
    const compared = changing.filter(({ uid }, at) => at === 0 || known.has(uid));
    return compared.flatMap((host) => ownGoodOf(host).config ?? []);
  });
}

async function readRedefined(
  db: Db,
  { seenCommit, name }: FleetRow,
  hosts: readonly PlanHost[],
  { commit, proven }: InputContext,
): Promise<Pick<PlanInput, "isRedefined" | "hasNewInventory">> {
  if (seenCommit === null || seenCommit === commit || hosts.some(({ before }) => before !== null)) return {};
  const [seen, head] = [await proven(db, seenCommit), await proven(db, commit)];
  return { isRedefined: isRedefined(seen, head, name), hasNewInventory: hasNewInventory(seen, head) };
}

function mustFind<T>(byFleet: ReadonlyMap<string, T>, name: string): T {
  const found = byFleet.get(name);
  if (found === undefined) throw new Error(`fleet ${name} has no database row`);
  return found;
}

type Facts = {
  history: FleetHistory;
  origins: ReadonlyMap<string, Origin>;
  /** The targets of each fleet's active rollout. */
  targets: ReadonlyMap<string, ReadonlySet<string>>;
  work: FleetWork;
  states: BaselineStates;
  downgrades: ReadonlyMap<string, Downgrades>;
  freezes: readonly HostFreeze[];
  historyOf: (uid: string) => HostHistory;
  offerable: ReadonlySet<string>;
  departed: ReadonlySet<string>;
};

function toPlanInput(
  { history: { row, ...history }, work: { fleet, hosts, wants, choice }, states, historyOf, ...facts }: Facts,
  { commit, successors, drops }: InputContext,
): PlanInput {
  const rollback = hosts
    .map(({ agent }) => facts.origins.get(agent.uid)?.owed)
    .find((owed) => owed?.isOpen === true && (owed.fleet !== fleet.name || owed.n < row.firstN));
  const isEphemeral = forgetAfterMsOf(fleet) !== null;
  // Waves then finish one failure domain before they start the next.
  const domains = new Map(
    hosts.flatMap(({ agent, failureDomain }) => (failureDomain === null ? [] : [[agent.uid, `${failureDomain}\0`]])),
  );
  return {
    ...history,
    awaits: history.awaits ?? (rollback ? `${rollback.fleet}/${rollback.n}` : null),
    fleet: fleet.name,
    commit,
    choice: choice?.id ?? null,
    dropped: drops.get(fleet.name) ?? null,
    allowDowngrade: wants?.allowDowngrade ?? false,
    hosts: hosts.map((host) => {
      const { uid, serviceName, os, arch } = host.agent;
      const hasArchive = (of: string): boolean =>
        facts.offerable.has(buildText({ distribution: serviceName, version: of, os, arch }));
      const { wanted, last } = historyOf(uid);
      // A failure in a former fleet is ignored, because no retry can reach the host now. Its new fleet tries once.
      const past = last?.fleet === fleet.name ? historyOf(uid) : { ...historyOf(uid), last: null, failed: null };
      const mayDowngradeNow = needsAllowDowngrade(wanted?.left?.code) && wants?.allowDowngrade === true;
      return toPlanHost(host, past, {
        stepDown: facts.downgrades.get(uid)?.stepDown ?? null,
        allowsDowngrade: facts.downgrades.get(uid)?.allowsDowngrade ?? null,
        isAdmitted: wanted !== null && (wanted.fleet !== fleet.name || mayDowngradeNow),
        isNewcomer: states.newcomers.has(uid) || facts.origins.get(uid)?.isNewcomer === true,
        freezes: facts.freezes.filter((freeze) => freeze.hosts.has(uid)),
        isTarget: facts.targets.get(fleet.name)?.has(uid) === true,
        hasLeft: isEphemeral && facts.departed.has(uid) && host.agent.live !== true,
        supersededBy: successors.get(uid) ?? null,
        origin: facts.origins.get(uid) ?? null,
        hasArchive,
      });
    }),
    state: row,
    version: wants?.version ?? null,
    hasProvenRun: row.baseline?.hasRun ?? false,
    hasUnprovenChange: row.baseline?.hasUnprovenChange === true,
    proven: row.baseline === null ? null : states.of,
    order: (uid) => (domains.get(uid) ?? "") + hex(`${fleet.name}/${uid}`),
    keyOf: hex,
  };
}

function toPlanHost(
  { agent, want, error, matches, missing, failureDomain }: Rendered,
  { wanted, last, refused, failed, aborted, openIn, waiting, isUnfit }: HostHistory,
  facts: Required<
    Pick<
      PlanHost,
      "isTarget" | "supersededBy" | "origin" | "hasArchive" | "isAdmitted" | "isNewcomer" | "freezes" | "hasLeft"
    > &
      Downgrades
  >,
): PlanHost {
  const isSame = (to: string | null, wanted: string | null): boolean => to === null || to === wanted;
  const hasEndedBadly = last !== null && last.direction === "forward" && isFailedPhase(last.phase);
  return {
    uid: agent.uid,
    hostName: agent.hostName,
    want,
    renderError: error,
    isIncompatible: missing.length > 0,
    before: wanted === null ? null : { version: wanted.version, config: wanted.config },
    is: { version: agent.version, config: agent.appliedConfig, hasConfig: agent.hasConfig },
    isAdopted: !agent.hasConfig && agent.receivesData === true,
    isConnected: agent.live ?? true,
    failureDomain,
    matches,
    unhealthy: agent.unhealthy,
    wayBack: facts.hasArchive(agent.version) ? "yes" : "no_way_back",
    hasFailed: hasEndedBadly && isSame(last.toVersion, want.version) && isSame(last.toConfig, want.config),
    failure: last?.failureClass ?? null,
    refused,
    failed,
    aborted,
    openIn,
    waiting,
    isUnfit,
    ...facts,
  };
}

/** The last known good state of each host. */
async function readProven(
  db: Db,
  row: FleetRow,
  { fleet, hosts, wants }: FleetWork,
  { commit, proven }: InputContext,
  hasMoved: (agent: PlanAgent) => boolean,
): Promise<BaselineStates> {
  const { baseline } = row;
  const isApplied =
    baseline !== null &&
    snapshotIdOf(baseline) === commit &&
    baseline.fleet === fleet.name &&
    baseline.renderVersion === (wants?.version ?? null);
  const agents = hosts.map(({ agent }) => agent);
  if (!isApplied) {
    const read = await readBaselineStates(db, baseline, agents, hasMoved, proven);
    const returners = await readReturners(
      db,
      row,
      agents.filter(hasMoved).map(({ uid }) => uid),
    );
    return { ...read, newcomers: new Set([...read.newcomers, ...returners]) };
  }
  // The applied commit is rendered already.
  const states = new Map(
    hosts.map(({ agent, want }) => [
      agent.uid,
      { ...want, version: agent.hasImageVersion === true ? null : baseline.version },
    ]),
  );
  const of = (uid: string): WantedState | null => states.get(uid) ?? null;
  if (!countsServices(fleet)) return { of, newcomers: new Set(), configs: new Map() };
  // The counting also depends on the version that a host returns to.
  const read = await readBaselineStates(db, baseline, agents, () => false, proven);
  return { ...read, of: (uid, returnsTo = null) => (returnsTo === null ? null : read.of(uid, returnsTo)) ?? of(uid) };
}

/** Loads a snapshot that is, or is about to be, last known good. Undefined if it was pruned. */
export type ProvenSnapshots = ((db: Db, commit: string) => Promise<Objects | undefined>) & {
  /** For a commit that is applied, because it may have had other objects before. */
  forget?: (commit: string) => void;
};

/**
 * Caches the most recently used snapshots. Most fleets share a few commits, so each is parsed and compiled only once.
 */
export function createProvenSnapshots(): ProvenSnapshots {
  const kept = new Map<string, Objects>();
  const read: ProvenSnapshots = async (db, commit) => {
    const snapshot = await readSnapshotOf(db, commit);
    return snapshot && shareBlueprints(snapshot, [...kept.values()]);
  };
  const cached: ProvenSnapshots = async (db, commit) => {
    const known = kept.get(commit) ?? (await read(db, commit));
    kept.delete(commit);
    // Misses are not cached, because a revert can apply the commit again.
    if (known !== undefined) kept.set(commit, known);
    const [oldest] = kept.keys();
    if (kept.size > KEPT_SNAPSHOTS && oldest !== undefined) kept.delete(oldest);
    return known;
  };
  return Object.assign(cached, { forget: (commit: string) => void kept.delete(commit) });
}
const KEPT_SNAPSHOTS = 5;
