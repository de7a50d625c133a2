/**
 * One worker: the real rollout, wave and catch-up workflows with their activities, and the activities of the planner and the sweeps. As in
 * Temporal, a workflow that waits is woken only by a signal or its timer, so a missing signal shows as a stuck rollout.
 */
import { asyncLocalStorage as activityContext } from "@temporalio/activity";
import { createWaveWaker } from "../../../src/activities/rollout/parked-waves.ts";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { createRolloutActivities, type RolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { timingsOf } from "../../../src/activities/rollout/timings.ts";
import type { Pool } from "../../../src/store/database.ts";
import type { Listener } from "../../../src/store/listen.ts";
import { refresh, SWEEP_NAMES, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { Violation } from "../oracle/violation.ts";
import type { Clock } from "./clock.ts";
import { writtenByFullPlan } from "./full-plan.ts";
import { WORKFLOWS } from "./temporal/load-workflows.ts";
import { activityContextOf, Server } from "./temporal/server.ts";

export type Workflows = {
  /** Lets every workflow run until it waits. */
  turn(): Promise<void>;
  /** Makes the planner plan in the next turn, as a commit or its watchdog does. */
  poke(): void;
  /** Whether the planner or a workflow has work for the next turn. */
  isPoked(): boolean;
  /** Signals a rollout's workflow, and starts it if it has ended, as the API does after a control. */
  wake(fleet: string, n: number): void;
  /** Signals a rollout's workflow if it runs. */
  refresh(fleet: string, n: number): void;
};

export const NO_LISTENER = { on: () => () => undefined } as unknown as Listener;
/**
 * A wave parks after a few turns, because each use of the clock adds 1 ms. So events are tested on both actively
 * watched and parked waves.
 */
const PARK_AFTER_MS = 100;

const idOf = (fleet: string, n: number): string =>
  n === 0 ? WORKFLOW_IDS.catchUp(fleet) : WORKFLOW_IDS.rollout(fleet, n);

function fail(...details: unknown[]): never {
  throw new Error(`the engine logged a problem: ${JSON.stringify(details)}`);
}

/** `paths` collects the paths that the workflows take, and `timeline` the failures and decisions in their histories. */
type Seen = { paths: Set<string>; timeline: string[] };

export function startWorkflows(pool: Pool, listener: Listener, clock: Clock, { paths, timeline }: Seen): Workflows {
  const server = new Server(WORKFLOWS, clock);
  const planner = { isPoked: true, fingerprint: "" };
  const poke = (): void => void (planner.isPoked = true);
  const deps: RolloutDeps = {
    pool,
    listener,
    // A waiting activity checks once in each turn. Without timed sweeps, it evaluates only what a report or a clock makes due.
    timings: { ...timingsOf(), leastWakeMs: 0, longestWaitMs: 0, sweepMs: Number.POSITIVE_INFINITY },
    parkAfterMs: PARK_AFTER_MS,
    client: server.client((id) => (id === WORKFLOW_IDS.reconcile ? poke() : fail("unexpected workflow", id))),
    now: () => clock.tick(),
    log: { info: () => undefined, warn: fail, error: fail },
  };
  const activities = createRolloutActivities({ ...deps, readEffective: (plain) => JSON.parse(plain.toString()) });
  Object.assign(server.activities, activities, { observeWave: recordingPaths(activities, clock, paths) });
  for (const name of ["decision", "failure"] as const)
    Object.assign(server.activities, {
      [name]: (event: Parameters<RolloutActivities["decision"]>[0]) => {
        timeline.push(event.summary);
        return activities[name](event);
      },
    });
  const waker = createWaveWaker(deps, () => undefined);
  const turn = async (): Promise<void> => {
    if (planner.isPoked) {
      planner.isPoked = false;
      planner.fingerprint = (await activities.planFleets()).fingerprint;
      const missed = (await writtenByFullPlan(pool, new Date(clock.ms()))) ?? [];
      if (missed.length > 0)
        throw new Violation("error", "the planner skipped a fleet that a full plan writes", missed.join("\n"));
      await activities.ensureWorkflows();
    }
    await waker.wake();
    await server.turn();
    for (const name of await activities.watchSweeps({ names: SWEEP_NAMES, quantumMs: 0 }))
      await activities[name]({ idleMs: 0, quantumMs: 0 });
    // Run the rollouts that the sweeps have signaled.
    if (server.hasWork) await server.turn(false);
    const { reason } = await activities.watchFleets({ fingerprint: planner.fingerprint, quantumMs: 0 });
    if (reason === "changed") poke();
  };
  const context = activityContextOf(WORKFLOW_IDS.reconcile, () => fail("the planner sleeps"));
  const signal = (fleet: string, n: number): void => {
    if (server.isRunning(idOf(fleet, n))) server.signal(idOf(fleet, n), refresh.name, [{ cause: "control" }]);
  };
  return {
    turn: () => activityContext.run(context, turn),
    poke,
    isPoked: () => planner.isPoked || server.hasWork,
    wake: (fleet, n) => {
      const id = idOf(fleet, n);
      if (!server.isRunning(id)) void server.start(n === 0 ? "catchUp" : "rollout", id, [{ fleet, n }]);
      signal(fleet, n);
    },
    refresh: signal,
  };
}

function recordingPaths(
  activities: RolloutActivities,
  clock: Clock,
  paths: Set<string>,
): RolloutActivities["observeWave"] {
  const parkedUntilMs = new Map<string, number>();
  return async (input) => {
    const wave = `${input.fleet}/${input.n}/${input.k}`;
    if (clock.ms() < (parkedUntilMs.get(wave) ?? 0)) paths.add("a signal woke a parked wave");
    const seen = await activities.observeWave(input);
    if (seen.opened !== undefined) paths.add("a watcher refilled its slots");
    if (seen.parkedMs !== undefined) paths.add("a wave was parked");
    parkedUntilMs.set(wave, clock.ms() + (seen.parkedMs ?? 0));
    return seen;
  };
}
