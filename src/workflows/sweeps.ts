/**
 * Runs the background jobs (sweeps) that belong to no open rollout. One activity waits until a sweep has work. Each
 * sweep then runs as its own activity, so it is retried and shown separately. One workflow per installation.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  condition,
  continueAsNew,
  isCancellation,
  proxyActivities,
  setCurrentDetails,
  workflowInfo,
} from "@temporalio/workflow";
import type { SweepActivities } from "../activities/sweeps/sweeps.ts";
import { QUEUES, SWEEP_NAMES, SWEEPS, type SweepName } from "../temporal/messages.ts";
import { CONTINUE_AFTER_EVENTS } from "./rollout-activities.ts";

const QUANTUM_MS = 3_600_000;
const IDLE_MS = 60_000;

const activities = proxyActivities<SweepActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "70m",
  // If the worker dies, another one takes over within 30 s.
  heartbeatTimeout: "24s",
  cancellationType: ActivityCancellationType.TRY_CANCEL,
  retry: { backoffCoefficient: 1.5, maximumInterval: "5s" },
});

export async function sweeps(): Promise<void> {
  const running = new Map<SweepName, Promise<void>>();
  while (workflowInfo().historyLength <= CONTINUE_AFTER_EVENTS) {
    const waiting = SWEEP_NAMES.filter((name) => !running.has(name));
    setCurrentDetails(
      `Running: ${[...running.keys()].join(", ") || "none"}. Without work: ${waiting.join(", ") || "none"}.`,
    );
    for (const name of await untilWork(waiting, () => waiting.length + running.size < SWEEP_NAMES.length)) {
      const input = { idleMs: IDLE_MS, quantumMs: QUANTUM_MS };
      const sweep = activities[name].executeWithOptions({ summary: SWEEPS[name] }, [input]);
      // A sweep is retried forever, so its promise rejects only when this workflow is cancelled.
      running.set(
        name,
        sweep.catch(() => undefined).then(() => void running.delete(name)),
      );
    }
  }
  await continueAsNew<typeof sweeps>();
}

/**
 * Waits for sweeps in `names` to have work, and returns them. Returns an empty list when a running sweep ends, so that
 * the caller can watch that sweep too.
 */
async function untilWork(names: SweepName[], hasOneEnded: () => boolean): Promise<SweepName[]> {
  const scope = new CancellationScope();
  const watch = { isOver: false };
  const due = scope
    .run(() =>
      activities.watchSweeps.executeWithOptions({ summary: "wait for work" }, [{ names, quantumMs: QUANTUM_MS }]),
    )
    .catch((error: unknown) => (isCancellation(error) ? [] : Promise.reject(error)))
    .finally(() => (watch.isOver = true));
  await condition(() => watch.isOver || hasOneEnded());
  if (!watch.isOver) scope.cancel();
  return due;
}
