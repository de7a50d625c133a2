/**
 * Plans fleets: assign, render, compare, decide and write, several fleets per transaction. Replicas that plan at
 * the same time wait on the fleets' row locks, and the later one finds the change already planned. A fleet whose plan
 * throws is stored as broken, and the others are still planned.
 */
import { assignAgents, type Assignment } from "../../domain/fleet/assign.ts";
import { createLossExplainer, type ExplainLoss } from "../../domain/fleet/loss-causes.ts";
import { findSuccessors } from "../../domain/fleet/successors.ts";
import { fleets as fleetsOf, type Snapshot } from "../../domain/gitops/snapshot.ts";
import { planFleet } from "../../domain/rollout/plan/plan.ts";
import { findGainedTeams } from "../../domain/teams/credential-teams.ts";
import { addCredentialTeams } from "../../store/auth/credential-teams.ts";
import { readMissing } from "../../store/agent/agent-components.ts";
import { appendAudits } from "../../store/auth/audit.ts";
import { readChoices, readOpenDrops, unchangedFleets } from "../../store/fleet/choices.ts";
import { transaction } from "../../store/database.ts";
import { orphanedRollouts } from "../../store/rollout/open-rollouts.ts";
import { lockReleases, lockFleets, tunePlanning } from "../../store/plan/plan-read.ts";
import { addMarks } from "../../store/plan/plan-marks.ts";
import { supersedeRollout } from "../../store/plan/plan-write.ts";
import { lockFleet, type FleetRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { readOpenAttempts, type OpenAttempt } from "../../store/plan/stray-targets.ts";
import {
  putConfigs,
  readAgentsOf,
  readPlanAgents,
  writeUnassigned,
  type PlanAgent,
} from "../../store/fleet/desired-state.ts";
import type { Configs } from "../../store/plan/baseline-states.ts";
import { createIsolation, type Isolation, type PlanFailure } from "./isolate-fleets.ts";
import { createProvenSnapshots, readFleetInputs, type InputContext } from "./plan-input.ts";
import { endLeaving } from "./plan-leaving.ts";
import { recordLosses } from "./plan-losses.ts";
import { noteMissing, renderAll, type FleetWork } from "./plan-render.ts";
import { writePlans, type PlannedFleet } from "./plan-write.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { endRolloutRow } from "../../store/rollout/rollout-end.ts";
import { isReplaced } from "../../store/gitops/replace-snapshot.ts";
import { readRenamed } from "./plan-recreated.ts";
import { dropKeptPolicies } from "./drop-kept-policies.ts";
import { readKeptPolicies } from "../../store/gitops/kept-policies.ts";
import { notifyNamesakes } from "./plan-namesakes.ts";

/** Planning itself starts no workflow and never waits. */
export type PlanDeps = Pick<RolloutDeps, "pool" | "now">;
export type PlanReport = {
  commit: string | null;
  agents: number;
  created: string[];
  superseded: string[];
  /** The fleets that could not be planned. */
  failures: PlanFailure[];
};

/** `hosts` lists the hosts whose fleet may have changed. The fleets that they leave or join must be among `fleets`. */
export type PlanScope = { fleets: ReadonlySet<string>; hosts: readonly string[] };

/**
 * Plans every fleet of the snapshot, or those of `scope`. `beat` is called between chunks of work. `proven` caches last
 * known good snapshots. Reuse it between plans, because rendering is cached per snapshot.
 */
export async function planAll(
  deps: PlanDeps,
  snapshot: Snapshot,
  beat: () => void,
  proven = createProvenSnapshots(),
  scope?: PlanScope,
): Promise<PlanReport> {
  const { pool } = deps;
  const opened = await readOpenAttempts(pool, scope?.hosts);
  const agents = await readAgents(deps, snapshot, scope);
  const assigned = assignAgents(snapshot, agents);
  const successors = findSuccessors(agents);
  const isolation = createIsolation(deps, assigned);
  const fleets = new Set(fleetsOf(snapshot).map(({ name }) => name));
  const isInScope = (fleet: string): boolean => scope?.fleets.has(fleet) ?? true;
  const choices = await readChoices(pool);
  const kept = await readKeptPolicies(pool, snapshot.commit);
  const work: FleetWork[] = [];
  const configs: Configs = new Map();
  await isolation.run([...fleets].filter(isInScope), String, async (names) => {
    const rendered = await renderAll(snapshot, choices, agents, assigned, beat, new Set(names), kept);
    await putConfigs(pool, rendered.configs);
    await noteMissing(rendered.work, (pairings) => readMissing(pool, pairings));
    work.push(...rendered.work);
    for (const [hash, bytes] of rendered.configs) configs.set(hash, bytes);
  });
  const { failures } = isolation;
  const report: PlanReport = { commit: snapshot.commit, agents: agents.length, created: [], superseded: [], failures };
  const explainLoss = createLossExplainer(snapshot, agents, assigned);
  const planned = { commit: snapshot.commit, generation: snapshot.generation, head: snapshot };
  const renamed = await readRenamed(pool, work, planned, proven);
  for (const name of renamed.keys()) fleets.delete(name);
  const context = {
    ...planned,
    renamed,
    successors,
    proven,
    fleets,
    configs,
    assigned,
    explainLoss,
    report,
    isolation,
    finished: new Set<string>(),
  };
  await releaseHosts(deps, opened, context);
  await planInOrder(deps, work, context, beat);
  await isolation.recover(isInScope);
  await dropKeptPolicies(deps, snapshot, context.finished);
  await unassign(deps, context);
  await notifyNamesakes(deps, snapshot, agents, assigned);
  return report;
}

/** First gives credentials the teams that already have their hosts, so that further hosts can join those too. */
async function readAgents({ pool, now }: PlanDeps, snapshot: Snapshot, scope?: PlanScope): Promise<PlanAgent[]> {
  const read = (): Promise<PlanAgent[]> =>
    scope === undefined ? readPlanAgents(pool) : readAgentsOf(pool, { hosts: scope.hosts, fleets: [...scope.fleets] });
  const agents = await read();
  const gained = findGainedTeams(snapshot, agents);
  if (gained.length === 0) return agents;
  await addCredentialTeams(pool, gained, now());
  return read();
}

type PlanContext = Omit<InputContext, "now" | "drops"> & {
  generation: number;
  assigned: ReadonlyMap<string, Assignment>;
  explainLoss: ExplainLoss;
  report: PlanReport;
  isolation: Isolation;
  /** Collects the fleets that have a kept policy, but no unfinished change. */
  finished: Set<string>;
};

/** A renamed fleet must take over its state before the new fleet of its former name drops that state. */
async function planInOrder(
  deps: PlanDeps,
  work: readonly FleetWork[],
  context: PlanContext,
  beat: () => void,
): Promise<void> {
  const { renamed, isolation } = context;
  for (const isReused of [false, true]) {
    for (const [name, heir] of renamed)
      if (isolation.hasFailed(heir))
        await isolation.fail(name, `fleet ${heir}, which had this name, must be planned first`);
    const isDue = ({ fleet: { name } }: FleetWork): boolean =>
      renamed.has(name) === isReused && !isolation.hasFailed(name);
    await planChunks(deps, chunksOf(work.filter(isDue)), context, beat);
  }
}

async function unassign({ pool, now }: PlanDeps, context: PlanContext): Promise<void> {
  const rows = [...context.assigned].flatMap(([host, { fleet, reason }]) =>
    fleet === null ? { host, fleet, reason } : [],
  );
  if (rows.length === 0) return;
  await transaction(pool, async (tx) => {
    await recordLosses(tx, rows, { ...context, now: now() });
    await writeUnassigned(tx, rows, context.commit);
  });
}

/** The host limit for the fleets of one transaction. Controls on those fleets wait for it, so it must stay short. */
const CHUNK_HOSTS = 2_500;
/** How many chunks are planned concurrently, so that one is computed while the database writes another. */
const WIDTH = 2;

function chunksOf(work: readonly FleetWork[]): FleetWork[][] {
  const chunks: FleetWork[][] = [];
  let room = 0;
  for (const one of work) {
    const chunk = chunks.at(-1);
    if (chunk === undefined || room < one.hosts.length) {
      chunks.push([one]);
      room = CHUNK_HOSTS - one.hosts.length;
    } else {
      chunk.push(one);
      room -= one.hosts.length;
    }
  }
  return chunks;
}

/** Only a failure that cannot be stored is thrown. It stops the other chunks, and is thrown once all have stopped. */
async function planChunks(
  deps: PlanDeps,
  chunks: readonly FleetWork[][],
  context: PlanContext,
  beat: () => void,
): Promise<void> {
  const left = [...chunks];
  const work = async (): Promise<void> => {
    for (let chunk = left.shift(); chunk !== undefined; chunk = left.shift()) {
      try {
        await context.isolation.run(
          chunk,
          ({ fleet }) => fleet.name,
          (some) => planChunk(deps, some, context),
        );
      } catch (error) {
        left.length = 0;
        throw error;
      }
      beat();
    }
  };
  const ended = await Promise.allSettled(Array.from({ length: WIDTH }, work));
  const failed = ended.find((one) => one.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}

async function planChunk(
  { pool, now }: PlanDeps,
  works: readonly FleetWork[],
  { report, assigned, finished, ...context }: PlanContext,
): Promise<void> {
  const { created, superseded, idle } = await transaction(pool, async (tx) => {
    await tunePlanning(tx);
    await lockReleases(
      tx,
      works.flatMap(({ wants }) => wants ?? []),
    );
    const rows = await lockFleets(
      tx,
      works.map(({ fleet }) => fleet.name),
    );
    const at = now();
    const same = await unchangedFleets(
      tx,
      context.commit,
      works.map((work) => toPlanned(work, rows.get(work.fleet.name))),
    );
    // The commit, a choice or the rules for teams changed since this plan began. The next plan handles it.
    const current = (await isReplaced(tx, context)) ? [] : works.filter(({ fleet }) => same.has(fleet.name));
    if (current.length < works.length) await addMarks(tx, [{ kind: "all", key: "" }]);
    const drops = await readOpenDrops(tx);
    const inputs = await readFleetInputs(tx, rows, current, { ...context, drops, now: at });
    const planned = inputs.map((input): PlannedFleet => ({ ...input, decided: planFleet(input.plan) }));
    return { ...(await writePlans(tx, planned, { ...context, assigned, now: at })), idle: planned.filter(isIdle) };
  });
  for (const { work } of idle) if (work.policy.kept !== undefined) finished.add(work.fleet.name);
  report.created.push(...created);
  report.superseded.push(...superseded);
}

const isIdle = ({ active, decided }: PlannedFleet): boolean =>
  decided.stage === "good" && active === null && decided.action.do !== "create";

/** A commit brings its stops with it. A plan of an earlier commit would use them up on the wrong change. */
const toPlanned = ({ fleet, choice }: FleetWork, row: FleetRow | undefined) => ({
  fleet: fleet.name,
  choice: choice?.id ?? null,
  mustBeCurrent: fleet.spec.version?.choice !== undefined || (row?.receivedStops.length ?? 0) > 0,
});

/**
 * Ends the rollouts of fleets that were deleted from Git, and the attempts of hosts that left their fleet. If that fails,
 * the fleets that those hosts join are not planned either: two rollouts would work on one host.
 */
async function releaseHosts(deps: PlanDeps, opened: readonly OpenAttempt[], context: PlanContext): Promise<void> {
  const { fleets, assigned, isolation, report } = context;
  const orphans = Map.groupBy(await orphanedRollouts(deps.pool, [...fleets]), ({ fleet }) => fleet);
  const attempts = Map.groupBy(opened, ({ fleet }) => fleet);
  for (const fleet of new Set([...orphans.keys(), ...attempts.keys()])) {
    const own = attempts.get(fleet) ?? [];
    try {
      // End the rollouts first. Otherwise one that lost its targets to another fleet could end as a success.
      for (const orphan of orphans.get(fleet) ?? []) await endOrphan(deps, orphan, report);
      await endLeaving(deps, own, context);
    } catch (error) {
      const leaving = own.map(({ host }) => host).filter((host) => assigned.get(host)?.fleet !== fleet);
      const joined = leaving.flatMap((host) => assigned.get(host)?.fleet ?? []);
      for (const name of new Set([fleet, ...joined])) await isolation.fail(name, error, leaving);
    }
  }
}

async function endOrphan({ pool, now }: PlanDeps, { fleet, n }: RolloutName, report: PlanReport): Promise<void> {
  await transaction(pool, async (tx) => {
    const at = now();
    await lockFleet(tx, fleet);
    const because = "the fleet was removed from Git";
    // An idle catch-up has no workflow that could end it.
    if (n === 0) await endRolloutRow(tx, fleet, n, "superseded", because, at);
    else await appendAudits(tx, await supersedeRollout(tx, fleet, n, because, at), at);
  });
  if (n > 0) report.superseded.push(`${fleet}/${n}`);
}
