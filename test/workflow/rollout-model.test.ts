/**
 * Runs random sequences of controls, host reports and worker restarts on the real workflows. After each step, rows and
 * offers must match the pure engine, and responses must match the reference model.
 */
import type { WorkflowHandle } from "@temporalio/client";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { controlSignals, controlUpdates, QUEUES, WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import type { rollout } from "../../src/workflows/rollout.ts";
import { createEngine, type Engine, type EngineWave } from "../support/fakes/rollout-engine.ts";
import { CONTROLS, expected, isFinal, seenOf, type Control, type Expected } from "../support/fakes/rollout-model.ts";
import { seededChance } from "../support/seeded-chance.ts";
import { openTimeSkipping } from "../support/workflows/time-skipping.ts";
import { createWorkflowEngine, type WorkflowEngine } from "../support/fakes/workflow-engine.ts";
import { type Bundle } from "../support/workflows/bundles.ts";
import { startWorkers } from "../support/workflows/workflow-run.ts";

/** Together, these seeds reach every state that controls and reports can cause. */
const SEEDS = [2, 3, 4, 5, 7, 11];
const STEPS = 20;
const APPROVALS = ["none", "none", "required"] as const;

let env: TestWorkflowEnvironment;
let workflowBundle: Bundle;
beforeAll(async () => void ({ env, workflowBundle } = await openTimeSkipping()), 120_000);
afterAll(() => env.teardown());

/** No workflow is cached, so every task is a replay, as after a restart of the worker. */
const work = ({ activities }: WorkflowEngine): Promise<() => Promise<void>> =>
  startWorkers({
    env,
    workflowBundle,
    activities,
    queues: [QUEUES.observe],
    heartbeat: { maxHeartbeatThrottleInterval: "1s" },
    maxCachedWorkflows: 0,
  });

type Run = {
  real: WorkflowEngine;
  /** The pure engine, whose state the workflows must converge to. */
  model: Engine;
  fleet: string;
  handle: WorkflowHandle<typeof rollout>;
  log: string[];
};

const startWorkflow = (fleet: string): Promise<Run["handle"]> =>
  env.client.workflow.start("rollout", {
    workflowId: WORKFLOW_IDS.rollout(fleet, 1),
    taskQueue: QUEUES.control,
    args: [{ fleet, n: 1 }],
  });

async function settle({ real, model, handle, log }: Run): Promise<void> {
  const text = (of: Pick<Engine, "rows" | "offers">): string => JSON.stringify([of.rows, of.offers]);
  const want = text(model);
  await real.until(
    () => text(real) === want,
    () => new Error(`${log.join("\n  ")}\n  the workflow has come to ${text(real)}\n  it should be   ${want}`),
  );
  // The rows become final first. Wait for the workflow too, because a restart reuses its ID.
  if (isFinal(real.rows.state)) expect(await handle.result()).toEqual({ state: real.rows.state });
}

/** Sends a control and returns its outcome, or null for a signal, which has no response. */
async function send(run: Run, control: Control, by: "update" | "signal", reason?: string): Promise<Expected | null> {
  const request = { by: "ada", ...(reason === undefined ? {} : { reason }) };
  if (isFinal(run.real.rows.state)) {
    const verdict = run.real.control(control, "ada", reason);
    if (verdict.do === "apply") run.handle = await startWorkflow(run.fleet);
    return verdict.do;
  }
  if (by === "signal") {
    const before = run.real.asked();
    await run.handle.signal(controlSignals[control], request);
    // A signal is evaluated against the state on arrival, so wait for that before the next step.
    await run.real.until(
      () => run.real.asked() > before,
      () => new Error(`${run.log.join("\n  ")}\n  ${control} by signal was never judged`),
    );
    return null;
  }
  try {
    const { changed } = await run.handle.executeUpdate(controlUpdates[control], { args: [request] });
    return changed ? "apply" : "nothing";
  } catch (error) {
    const { type } = (error as { cause: { type?: string } }).cause;
    expect(["control_conflict", "reason_required"]).toContain(type);
    return "refuse";
  }
}

async function runSequence(seed: number, reached: Set<string>): Promise<void> {
  const chance = seededChance(seed);
  const pick = <T>(of: readonly T[]): T => of[Math.floor(chance() * of.length)] as T;
  const waves = Array.from({ length: 1 + Math.floor(chance() * 3) }, (_, k): EngineWave => ({
    name: `w${k}`,
    approval: pick(APPROVALS),
    upTo: 1 + k * 2,
  }));
  const cap = 1 + Math.floor(chance() * 3);
  const hosts = 1 + Math.floor(chance() * 7);
  // Wave workflow IDs contain the fleet name, and the previous sequence's waves may still be closing.
  const fleet = `seed-${seed}`;
  const real = createWorkflowEngine(fleet, waves, hosts, cap);
  let stop = await work(real);
  const handle = await startWorkflow(fleet);
  const run: Run = { real, model: createEngine(waves, hosts, cap), fleet, handle, log: [`seed ${seed}`] };
  try {
    await settle(run);
    for (let step = 0; step < STEPS; step += 1) {
      const what = chance();
      if (what < 0.5) await sendOne(run, pick(CONTROLS), chance() < 0.7 ? "update" : "signal", chance() < 0.5);
      else if (what < 0.92) reportOne(run, pick(run.model.inFlight())?.host, chance() < 0.75 ? "succeeded" : "failed");
      else {
        run.log.push("restart");
        await stop();
        stop = await work(real);
      }
      await settle(run);
      reached.add(real.rows.state);
    }
  } finally {
    if (!isFinal(real.rows.state)) await run.handle.terminate("the sequence is over");
    await stop();
  }
}

async function sendOne(run: Run, control: Control, by: "update" | "signal", hasReason: boolean): Promise<void> {
  const reason = hasReason ? "because" : undefined;
  const before = seenOf(run.model.rows);
  const should = expected(control, before, hasReason);
  expect(run.model.control(control, "ada", reason).do).toBe(should);
  const answer = await send(run, control, by, reason);
  run.log.push(`${control} by ${by}${hasReason ? " with a reason" : ""} in ${before.state}: ${answer ?? "sent"}`);
  if (answer !== null) expect(answer, run.log.join("\n  ")).toBe(should);
}

function reportOne(run: Run, host: string | undefined, outcome: "succeeded" | "failed"): void {
  run.log.push(`${host ?? "nobody"} ${outcome}`);
  if (host === undefined) return;
  run.model.report(host, outcome);
  run.real.report(host, outcome);
}

test("the real workflows match the model for random sequences of controls, reports and restarts [V19]", async () => {
  const reached = new Set<string>();
  for (const seed of SEEDS) await runSequence(seed, reached);
  expect([...reached].toSorted()).toEqual([
    "aborted",
    "paused",
    "rolled_back",
    "rolling_back",
    "running",
    "succeeded",
    "waiting_approval",
  ]);
}, 600_000);
