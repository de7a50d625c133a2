/**
 * The loops of src/workflows/{reconcile,rollout,wave,catch-up}.ts without Temporal, around the real activities. As in
 * Temporal, a workflow that waits is woken only by a signal or its timer, so a missing signal shows as a stuck rollout.
 */
import { WorkflowExecutionAlreadyStartedError, type Client } from "@temporalio/client";
import { MockActivityEnvironment } from "@temporalio/testing";
import { prepareArtifacts } from "../../../src/activities/rollout/prepare-artifacts.ts";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { createRolloutActivities, type RolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { timingsOf } from "../../../src/activities/rollout/timings.ts";
import { decide } from "../../../src/domain/rollout/decide.ts";
import { heldBy, isHeld } from "../../../src/domain/rollout/holds.ts";
import type { Direction, FinalState } from "../../../src/domain/rollout/phases.ts";
import type { Pool } from "../../../src/store/database.ts";
import type { Listener } from "../../../src/store/listen.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { Violation } from "../oracle/violation.ts";
import type { Clock } from "./clock.ts";
import { writtenByFullPlan } from "./full-plan.ts";

export type Workflows = {
  /** Lets every workflow run until it waits. */
  turn(): Promise<void>;
  /** Makes the planner plan in the next turn, as a commit or its watchdog does. */
  poke(): void;
  isPoked(): boolean;
  /** Signals a rollout's workflow, and starts it if it has ended, as the API does after a control. */
  wake(fleet: string, n: number): void;
  /** Signals a rollout's workflow if it runs. */
  refresh(fleet: string, n: number): void;
};

type Wave = { k: number | null; direction: Direction; holds: string; isWatching: boolean };
type Run = {
  fleet: string;
  n: number;
  /** It waits for a signal, or until this time. */
  sleepsUntilMs?: number | undefined;
  wave?: Wave | undefined;
};
type Engine = { activities: RolloutActivities; deps: RolloutDeps; clock: Clock };
type Progress = "continues" | "waits" | "ended";

export const NO_LISTENER = { on: () => () => undefined } as unknown as Listener;
const MAX_ACTIONS = 200;
const idOf = (fleet: string, n: number): string =>
  n === 0 ? WORKFLOW_IDS.catchUp(fleet) : WORKFLOW_IDS.rollout(fleet, n);

export function startWorkflows(pool: Pool, listener: Listener, clock: Clock): Workflows {
  const runs = new Map<string, Run>();
  const planner = { isPoked: true, fingerprint: "" };
  const signal = (id: string): void => {
    const run = runs.get(id);
    if (id === WORKFLOW_IDS.reconcile) planner.isPoked = true;
    else if (run !== undefined) run.sleepsUntilMs = undefined;
  };
  const wake = (fleet: string, n: number): void => {
    if (!runs.has(idOf(fleet, n))) runs.set(idOf(fleet, n), { fleet, n });
    signal(idOf(fleet, n));
  };
  const fail = (...details: unknown[]): never => {
    throw new Error(`the engine logged a problem: ${JSON.stringify(details)}`);
  };
  const deps: RolloutDeps = {
    pool,
    listener,
    // Without timed sweeps, an attempt that no report or clock makes due is never evaluated.
    timings: { ...timingsOf(), leastWakeMs: 0, sweepMs: Number.POSITIVE_INFINITY },
    client: clientOf((id) => runs.has(id), wake, signal),
    now: () => clock.tick(),
    log: { info: () => undefined, warn: fail, error: fail },
  };
  const activities = createRolloutActivities(deps);
  const turn = async (): Promise<void> => {
    if (planner.isPoked) {
      planner.isPoked = false;
      planner.fingerprint = (await activities.planFleets()).fingerprint;
      const missed = (await writtenByFullPlan(pool, new Date(clock.ms()))) ?? [];
      if (missed.length > 0)
        throw new Violation("error", "the planner skipped a fleet that a full plan writes", missed.join("\n"));
      await activities.ensureWorkflows();
    }
    for (const [id, run] of runs) if ((await advance({ activities, deps, clock }, run)) === "ended") runs.delete(id);
    const { reason } = await activities.watchFleets({ fingerprint: planner.fingerprint, quantumMs: 0 });
    if (reason === "changed") planner.isPoked = true;
  };
  const environment = new MockActivityEnvironment();
  return {
    turn: () => environment.run(turn),
    poke: () => signal(WORKFLOW_IDS.reconcile),
    isPoked: () => planner.isPoked,
    wake,
    refresh: (fleet, n) => signal(idOf(fleet, n)),
  };
}

type Start = { workflowId: string; args: [{ fleet: string; n?: number }] };

function clientOf(isRunning: (id: string) => boolean, wake: Workflows["wake"], signal: (id: string) => void): Client {
  const signalWithStart = async (type: string, { workflowId, args: [{ fleet, n = 0 }] }: Start): Promise<void> => {
    if (type === "reconcile") signal(workflowId);
    else if (type === "rollout" || type === "catchUp") wake(fleet, n);
    else throw new Error(`unexpected start of workflow ${workflowId}`);
  };
  const start = async (type: string, options: Start): Promise<void> => {
    if (isRunning(options.workflowId)) throw new WorkflowExecutionAlreadyStartedError("", options.workflowId, type);
    await signalWithStart(type, options);
  };
  const getHandle = (id: string) => ({ signal: async () => signal(id) });
  return { workflow: { start, signalWithStart, getHandle } } as unknown as Client;
}

async function advance(engine: Engine, run: Run): Promise<Progress> {
  for (let actions = 0; actions < MAX_ACTIONS; actions += 1) {
    if (run.sleepsUntilMs !== undefined && engine.clock.ms() < run.sleepsUntilMs) return "waits";
    run.sleepsUntilMs = undefined;
    const progress = await (run.n === 0 ? stepCatchUp : stepRollout)(engine, run);
    if (progress !== "continues") return progress;
  }
  throw new Error(`the workflow of ${run.fleet}/${run.n} is in a busy loop`);
}

async function stepRollout(engine: Engine, run: Run): Promise<Progress> {
  const { activities } = engine;
  const ref = { fleet: run.fleet, n: run.n };
  const end = (outcome: FinalState, because: string | null = null) =>
    activities.endRollout({ ...ref, outcome, because });
  if (run.wave !== undefined) {
    const reason = await stepWave(engine, run, run.wave);
    if (reason === "quantum") return "waits";
    if (reason === "done" && run.wave.direction === "back") await end("rolled_back");
    if (reason === "done" || reason === "ending") run.wave = undefined;
    return "continues";
  }
  const view = await activities.loadRollout(ref);
  const waveOf = (k: number | null, direction: Direction): Wave => ({
    k,
    direction,
    holds: heldBy(view.holds).join(","),
    isWatching: false,
  });
  const next = decide(view);
  switch (next.do) {
    case "prepare": {
      // The activity would not return while the release is revoked.
      if ((await prepareArtifacts(engine.deps, run.fleet, run.n)).state === "waiting") return "waits";
      const prepared = await activities.ensureArtifacts(ref);
      if (prepared.state === "failed") await end("failed", prepared.because);
      break;
    }
    case "open_wave":
      await activities.openWave({ ...ref, k: next.k });
      break;
    case "run_wave":
      run.wave = waveOf(next.k, "forward");
      break;
    case "drain":
      run.wave = waveOf(null, "forward");
      break;
    case "roll_back":
      run.wave = waveOf(null, "back");
      break;
    case "wait":
      if (next.for === "window" && view.state !== "waiting_window") await activities.noteWindow(ref);
      else run.sleepsUntilMs = Math.max(next.untilMs ?? Number.POSITIVE_INFINITY, engine.clock.ms() + 1_000);
      break;
    case "end":
      await end(next.outcome);
      break;
    case "ended":
      return "ended";
  }
  return "continues";
}

async function stepCatchUp(engine: Engine, run: Run): Promise<Progress> {
  const ref = { fleet: run.fleet, n: 0 };
  if (run.wave !== undefined) {
    const reason = await stepWave(engine, run, run.wave);
    if (reason === "quantum") return "waits";
    run.wave = undefined;
    return reason === "done" || reason === "ending" ? "ended" : "continues";
  }
  const view = await engine.activities.loadRollout(ref);
  if (view.ending === "abort") {
    await engine.activities.endRollout({ ...ref, outcome: "aborted", because: null });
    return "ended";
  }
  if (isHeld(view.holds) && view.inFlight === 0 && view.hasUnblocked !== true)
    run.sleepsUntilMs = Number.POSITIVE_INFINITY;
  else run.wave = { k: 0, direction: "forward", holds: heldBy(view.holds).join(","), isWatching: false };
  return "continues";
}

/** `quantum`: the real activity would still be watching, so the next step watches again and opens no offers. */
async function stepWave({ activities }: Engine, { fleet, n }: Run, wave: Wave): Promise<string> {
  const scope = { fleet, n, k: wave.k, direction: wave.direction };
  if (!wave.isWatching) await activities.openOffers({ ...scope, limit: 500 });
  const { reason, holds } = await activities.observeWave({ ...scope, holds: wave.holds, quantumMs: 0 });
  wave.holds = holds;
  wave.isWatching = reason === "quantum";
  return reason;
}
