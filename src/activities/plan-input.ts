/** Everything that the planner is told of some fleets, read at once. The preview reads the same, and writes nothing. */
import { shareBlueprints, type Objects } from "../domain/gitops/snapshot.ts";
import type { ActiveRollout, PlanHost, PlanInput, WantedState } from "../domain/rollout/plan.ts";
import type { Db } from "../store/database.ts";
import {
  buildText,
  readChanges,
  readHistories,
  readOfferable,
  type FleetChanges,
  type HostHistory,
} from "../store/plan-read.ts";
import type { FleetRow } from "../store/rollouts.ts";
import { readSnapshotOf, type Wanted } from "../store/wanted.ts";
import { createProven, hex, type Configs, type FleetWork, type Rendered } from "./plan-render.ts";

export type FleetInput = {
  work: FleetWork;
  row: FleetRow;
  plan: PlanInput;
  active: ActiveRollout | null;
  /** Of the proven state, as far as the planner asked for it: kept before a target refers to them. */
  configs: Configs;
  /** What was written of a host last. */
  wantedOf: (uid: string) => Wanted | null;
};
export type InputContext = {
  commit: string;
  successors: ReadonlyMap<string, string>;
  proven: ProvenSnapshots;
  /** Fleets whose choice was dropped with nothing planned since: why. */
  drops: ReadonlyMap<string, string>;
  now: Date;
};

/** `rows` as the caller has locked them, or as they are. */
export async function readFleetInputs(
  db: Db,
  rows: ReadonlyMap<string, FleetRow>,
  works: readonly FleetWork[],
  context: InputContext,
): Promise<FleetInput[]> {
  const changes = await readChanges(
    db,
    works.map(({ fleet }) => fleet.name),
  );
  const active = [...changes].flatMap(([fleet, one]) => (one.active === null ? [] : [{ fleet, n: one.active.n }]));
  const uids = works.flatMap(({ hosts }) => hosts.map(({ agent }) => agent.uid));
  const historyOf = await readHistories(db, uids, active, context.now);
  const offerable = await readOfferable(db);
  const inputs: FleetInput[] = [];
  for (const work of works) {
    const row = rows.get(work.fleet.name);
    if (row === undefined) throw new Error(`the row of fleet ${work.fleet.name} is gone`);
    const states = await readProven(db, row, work, context);
    const { active, newest } = changes.get(work.fleet.name) ?? NO_CHANGE;
    const plan = toPlanInput({ row, work, active, newest, states, historyOf, offerable }, context);
    inputs.push({ work, row, plan, active, configs: states.configs, wantedOf: (uid) => historyOf(uid).wanted });
  }
  return inputs;
}

const NO_CHANGE: FleetChanges = { active: null, newest: null };

type Facts = FleetChanges & {
  row: FleetRow;
  work: FleetWork;
  states: Proven;
  historyOf: (uid: string) => HostHistory;
  offerable: ReadonlySet<string>;
};

function toPlanInput(
  { row, work: { fleet, hosts, wants, choice }, active, newest, states, historyOf, offerable }: Facts,
  { commit, successors, drops }: InputContext,
): PlanInput {
  return {
    fleet: fleet.name,
    commit,
    choice: choice?.id ?? null,
    dropped: drops.get(fleet.name) ?? null,
    allowDowngrade: wants?.allowDowngrade ?? false,
    hosts: hosts.map((host) => {
      const { uid, serviceName, version, os, arch } = host.agent;
      const canReturn = offerable.has(buildText({ distribution: serviceName, version, os, arch }));
      const facts = { isTarget: historyOf(uid).targetIn.includes(fleet.name), canReturn };
      return toPlanHost(host, historyOf(uid), { ...facts, supersededBy: successors.get(uid) ?? null });
    }),
    state: row,
    active,
    newest,
    proven: states.of,
    order: (uid) => hex(`${fleet.name}/${uid}`),
    keyOf: hex,
  };
}

function toPlanHost(
  { agent, want, error, matches, missing }: Rendered,
  { wanted, last, stepDown, refused, failed, aborted, openIn, waiting }: HostHistory,
  facts: { isTarget: boolean; canReturn: boolean; supersededBy: string | null },
): PlanHost {
  const isSame = (to: string | null, wanted: string | null): boolean => to === null || to === wanted;
  const hasEndedBadly =
    last !== null && last.direction === "forward" && (last.phase === "failed" || last.phase === "rolled_back");
  return {
    uid: agent.uid,
    hostName: agent.hostName,
    want,
    renderError: error,
    isIncompatible: missing.length > 0,
    before: wanted === null ? null : { version: wanted.version, config: wanted.config },
    is: { version: agent.version, config: agent.appliedConfig, hasConfig: agent.hasConfig },
    matches,
    unhealthy: agent.unhealthy,
    stepDown,
    wayBack: facts.canReturn ? "yes" : "no_way_back",
    hasFailed: hasEndedBadly && isSame(last.toVersion, want.version) && isSame(last.toConfig, want.config),
    refused,
    failed,
    aborted,
    supersededBy: facts.supersededBy,
    openIn,
    waiting,
    isTarget: facts.isTarget,
  };
}

/** `of` null: nothing has succeeded yet. */
type Proven = { of: ((uid: string) => WantedState | null) | null; configs: Configs };

/** What the commit of the last success wants of each host. */
async function readProven(
  db: Db,
  row: FleetRow,
  { fleet, hosts, wants }: FleetWork,
  { commit, proven }: InputContext,
): Promise<Proven> {
  if (row.provenCommit === null) return { of: null, configs: new Map() };
  // The commit in force is the proven one: it is rendered already.
  if (row.provenCommit === commit && row.provenVersion === (wants?.version ?? null)) {
    const wants = new Map(hosts.map(({ agent, want }) => [agent.uid, want]));
    return { of: (uid) => wants.get(uid) ?? null, configs: new Map() };
  }
  const snapshot = await proven(db, row.provenCommit);
  if (snapshot === undefined) return { of: () => null, configs: new Map() };
  return createProven(snapshot, fleet.name, row.provenVersion, hosts);
}

/** Snapshots that were proven, or are about to be; undefined when it is not kept any more. */
export type ProvenSnapshots = (db: Db, commit: string) => Promise<Objects | undefined>;

/** Most fleets share a few commits: the ones read last stay, so that each is parsed and compiled once. */
export function createProvenSnapshots(): ProvenSnapshots {
  const kept = new Map<string, Objects>();
  const read: ProvenSnapshots = async (db, commit) => {
    const snapshot = await readSnapshotOf(db, commit);
    return snapshot && shareBlueprints(snapshot, [...kept.values()]);
  };
  return async (db, commit) => {
    const known = kept.get(commit) ?? (await read(db, commit));
    kept.delete(commit);
    // One that is not there may come again: a revert applies it once more.
    if (known !== undefined) kept.set(commit, known);
    const [oldest] = kept.keys();
    if (kept.size > KEPT_SNAPSHOTS && oldest !== undefined) kept.delete(oldest);
    return known;
  };
}
const KEPT_SNAPSHOTS = 5;
