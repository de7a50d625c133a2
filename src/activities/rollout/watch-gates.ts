/**
 * Keeps the gates on a rollout's updated hosts running: their health at all times, the analysis of ended waves, and data flow
 * between waves. If a gate no longer passes, the last ended wave opens again, and sets and lifts the hold as during its bake.
 */
import { activityInfo } from "@temporalio/activity";
import { slowdownOf } from "../../domain/rollout/agenda.ts";
import type { QueryResult } from "../../domain/rollout/analysis/condition.ts";
import type { StartedCheck } from "../../domain/rollout/analysis/progress.ts";
import { hasInFlight, isOver } from "../../domain/rollout/phases.ts";
import { transaction, type Db } from "../../store/database.ts";
import { readLateMeasurements } from "../../store/rollout/analysis.ts";
import { countByPhase } from "../../store/rollout/counts.ts";
import { readReportDueMs } from "../../store/rollout/decisions.ts";
import { setWatchesGates } from "../../store/rollout/gate-watchers.ts";
import { findOutdatedWatches } from "../../store/rollout/host-watches.ts";
import { setNeedsSignal, unwatchedRollouts } from "../../store/rollout/open-rollouts.ts";
import { changeRollout, setWave } from "../../store/rollout/rollout-state.ts";
import { readRollout, readWaves, type RolloutRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { measure } from "../analysis/measure.ts";
import { unknownProvider } from "../analysis/query-provider.ts";
import { repeatRounds, type Outcome, type Round } from "../rounds.ts";
import { checkRegressions } from "./advance-attempts.ts";
import { checkDataFlow } from "./check-data-flow.ts";
import { excuseOutage } from "./excuse-outage.ts";
import { loadRollout, type Loaded, type RolloutRef } from "./read-story.ts";
import type { RolloutDeps } from "./rollout-deps.ts";
import { readStanding } from "./wave-gates.ts";
import { readDesertion } from "../../store/rollout/deserted-waves.ts";

/** `idleMs`: stop when there was nothing to check for this long. `quantumMs`: return after this time in any case. */
export type WatchGatesInput = RolloutRef & { recordedId: number; idleMs: number; quantumMs: number };

/** Checks of a large fleet must leave time for heartbeats. */
const CHUNKS_PER_ROUND = 5;
const MAX_QUERIES = 10;

export function createGateActivities(deps: RolloutDeps) {
  let watchers = 0;
  return {
    /** Returns the rollout after a decision. With `watchesGates`, the workflow must call it again. Heartbeats. */
    async watchGates(input: WatchGatesInput): Promise<Loaded> {
      const { fleet, n } = input;
      await excuseOutage(deps);
      await setWatchesGates(deps.pool, input, true);
      watchers += 1;
      const pace = { slowdown: () => slowdownOf(watchers), concerns: (payload: string) => payload === `${fleet}/${n}` };
      const end = await repeatRounds(deps, createCheck(deps, input), pace).finally(() => (watchers -= 1));
      if (end === "idle") await setWatchesGates(deps.pool, input, false);
      return loadRollout(deps, input);
    },
  };
}

function createCheck(deps: RolloutDeps, input: WatchGatesInput): (round: Round) => Promise<Outcome<"idle" | "again">> {
  const { pool } = deps;
  const name = { fleet: input.fleet, n: input.n };
  const queries = createQueries(deps);
  let workedMs = 0;
  return async (round) => {
    const { at, elapsedMs } = round;
    const row = await readRollout(pool, name.fleet, name.n);
    if (row === undefined || row.finishedAt !== null || row.ending !== null) return { result: "idle" };
    const health = await checkHealth(deps, name, round);
    const standing = await checkStanding(deps, row, at);
    if (health === "stopped" || standing === "reopened") return { result: "again" };
    const measurements = await readLateMeasurements(pool, name);
    if (health !== "idle" || standing !== "idle" || measurements.length > 0) workedMs = elapsedMs;
    // While a wave is open, that wave's watcher reports the decisions.
    const isWaveOpen = (await readWaves(pool, name.fleet, name.n)).some(isOpen);
    const reportMs = (isWaveOpen ? null : await readReportDueMs(pool, name, input.recordedId)) ?? Infinity;
    // Return at once on an activity retry: the previous try may have stopped the rollout before its result was lost.
    const mustReturn = reportMs <= at.getTime() || elapsedMs >= input.quantumMs || activityInfo().attempt > 1;
    if (mustReturn) return queries.isBusy() ? { nextMs: at.getTime() } : { result: "again" };
    await queries.start(measurements.filter(({ dueMs }) => dueMs <= at.getTime()));
    if (elapsedMs >= workedMs + input.idleMs && !queries.isBusy()) return { result: "idle" };
    return { nextMs: Math.min(reportMs, measurements.find(({ dueMs }) => dueMs > at.getTime())?.dueMs ?? Infinity) };
  };
}

const isOpen = ({ state }: { state: string }): boolean => state === "running" || state === "baking";

/** Counts updated hosts that have become unhealthy or gone offline. */
async function checkHealth(
  { pool }: RolloutDeps,
  name: RolloutName,
  { at, hosts }: Round,
): Promise<"idle" | "checked" | "stopped"> {
  const [found] = hosts?.length === 0 ? [] : await findOutdatedWatches(pool, at, hosts, name);
  if (found === undefined) return "idle";
  const seen = { isStopped: false };
  await transaction(pool, (tx) =>
    changeRollout(
      tx,
      name,
      at,
      async (row) => void (seen.isStopped = await checkRegressions(tx, row, at, found.hosts)),
    ),
  );
  return seen.isStopped ? "stopped" : "checked";
}

/** Between waves: runs the data flow checks, and reopens the last wave if its gates no longer pass or its hosts are gone. */
async function checkStanding(
  { pool }: RolloutDeps,
  row: RolloutRow,
  at: Date,
): Promise<"idle" | "checked" | "reopened"> {
  if ((await unwatchedRollouts(pool, at, row)).length === 0) return "idle";
  await checkDataFlow(pool, row, at, CHUNKS_PER_ROUND);
  if ((await waveToReopen(pool, row, at)) === undefined) return "checked";
  await transaction(pool, (tx) =>
    changeRollout(tx, row, at, async (locked) => {
      const k = await waveToReopen(tx, locked, at);
      if (k === undefined) return false;
      // The planner signals the workflow, in case the result of this activity is lost.
      await setNeedsSignal(tx, row, true);
      return setWave(tx, row.fleet, row.n, k, "baking", at);
    }),
  );
  return "reopened";
}

async function waveToReopen(db: Db, row: RolloutRow, now: Date): Promise<number | undefined> {
  const waves = await readWaves(db, row.fleet, row.n);
  if (row.finishedAt !== null || row.ending !== null || waves.some(isOpen)) return undefined;
  // After a retry, an earlier wave runs first.
  const next = waves.find(({ state }) => !isOver(state));
  const last = waves.findLast(({ k, state }) => state === "ended" && k < (next?.k ?? Infinity));
  if (last === undefined) return undefined;
  const phases = await countByPhase(db, { ...row, k: null, direction: "forward" });
  const isReverting = hasInFlight(phases);
  const needsProof = next !== undefined && phases.pending !== undefined;
  if (isReverting || (needsProof && (await readDesertion(db, row, last.k)) !== undefined)) return last.k;
  return (await readStanding(db, row, waves, now)).is === "hold" ? last.k : undefined;
}

type Queries = { start(due: Awaited<ReturnType<typeof readLateMeasurements>>): Promise<void>; isBusy(): boolean };

/**
 * A slow provider must not delay the other checks, so measurements run in the background. `start` rethrows the error of
 * an earlier measurement.
 */
function createQueries(deps: RolloutDeps): Queries {
  const running = new Set<string>();
  const errors: unknown[] = [];
  const ask = async ({ provider }: StartedCheck, query: string): Promise<QueryResult> =>
    deps.queryProvider?.(provider, query, new AbortController().signal) ?? unknownProvider(provider);
  return {
    isBusy: () => running.size > 0,
    start: async (all) => {
      if (errors.length > 0) throw errors[0];
      for (const due of all) {
        const key = JSON.stringify(due);
        if (running.has(key) || running.size >= MAX_QUERIES) continue;
        running.add(key);
        void measure(deps, due, ask)
          .catch((error: unknown) => errors.push(error))
          .finally(() => running.delete(key));
      }
    },
  };
}
