/**
 * The only planner. Wakes when Git, a version choice or an agent changed, plans the affected fleets, and makes
 * sure that each open rollout has a workflow, even if Temporal has lost it.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  condition,
  continueAsNew,
  isCancellation,
  patched,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  sleep,
} from "@temporalio/workflow";
import type { RolloutActivities } from "../activities/rollout/rollouts.ts";
import { poke, QUEUES } from "../temporal/messages.ts";
import { watchFleetsParked } from "./legacy/parking.ts";
import { isLong } from "./legacy/wave.ts";

export type ReconcileInput = { poked?: boolean };

/** The default for plan results in older histories, which lack `coalesceMs`. */
const COALESCE_MS = 1_000;
/** Changes that are not urgent, and lost workflows, are checked this often. */
const WATCHDOG_MS = 60_000;
const IDLE_MS = 60 * 60_000;
const ROUNDS = 100;

const { planFleets, ensureWorkflows } = proxyActivities<RolloutActivities>({
  startToCloseTimeout: "10m",
  heartbeatTimeout: "30s",
  retry: { maximumInterval: "10s" },
});
const { watchFleets } = proxyActivities<RolloutActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "70m",
  heartbeatTimeout: "30s",
  // The next round need not wait for the cancellation: two watchers may safely overlap.
  cancellationType: ActivityCancellationType.TRY_CANCEL,
  retry: { maximumInterval: "10s" },
});

export async function reconcile(_input: ReconcileInput): Promise<void> {
  let causes: Cause[] = ["other"];
  setHandler(poke, (signal) => void causes.push(causeOf(signal)));
  for (let round = 0; round < ROUNDS && !isLong(false); round += 1) {
    causes = [];
    const plan = await planFleets.executeWithOptions({ summary: "plan changed fleets" }, []);
    const { started } = await ensureWorkflows.executeWithOptions({ summary: "start planned rollouts" }, [
      { fleets: plan.fleets },
    ]);
    setCurrentDetails(
      `Commit \`${plan.commit?.slice(0, 12) ?? "none"}\`, ${plan.agents} agents. Last round: ${plan.created.length} planned, ${plan.superseded.length} superseded, ${started.length} started.`,
    );
    await untilChanged(plan, () => causes);
  }
  await continueAsNew<typeof reconcile>({ poked: causes.length > 0 });
}

type Cause = "commit" | "other";

/** Releases up to 0.4.0 marked a commit only by the signal's text. */
const causeOf = ({ cause, isCommit }: { cause: unknown; isCommit?: true }): Cause =>
  (isCommit ?? (typeof cause === "string" && cause.startsWith("snapshot "))) ? "commit" : "other";

/** Returns when the watcher ends, at once after a commit, or a second after any other wake signal. */
async function untilChanged(
  { fingerprint, restMs, coalesceMs = COALESCE_MS }: { fingerprint: string; restMs: number; coalesceMs?: number },
  causes: () => readonly Cause[],
): Promise<void> {
  const scope = new CancellationScope();
  let isChanged = false;
  const watching = scope.run(() => watch(fingerprint, restMs));
  const ended = watching.then(
    () => {
      isChanged = true;
    },
    (error: unknown) => {
      if (!isCancellation(error)) throw error;
    },
  );
  await condition(() => isChanged || causes().length > 0);
  if (!isChanged) {
    // The sync applies one commit at a time, so there is nothing to coalesce.
    const isCommit = (): boolean => causes().includes("commit");
    if (!patched("commit-plans-at-once")) await sleep(coalesceMs);
    else if (!isCommit()) await condition(isCommit, coalesceMs);
    scope.cancel();
  }
  await ended;
}

function watch(fingerprint: string, restMs: number): Promise<unknown> {
  const watching = () =>
    watchFleets.executeWithOptions({ summary: "wait for a change that needs a plan" }, [
      { fingerprint, restMs, quantumMs: WATCHDOG_MS, idleMs: IDLE_MS },
    ]);
  return patched("no-parking") ? watching() : watchFleetsParked(watching);
}
