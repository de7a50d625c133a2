/** The catch-up workflow of releases up to 0.3.0. The next run of a catch-up uses ../catch-up.ts. Do not change its commands. */
import {
  CancellationScope,
  condition,
  continueAsNew,
  isCancellation,
  patched,
  proxyActivities,
} from "@temporalio/workflow";
import type { RolloutActivities } from "../../activities/rollout/rollouts.ts";
import { HOLDS, isHeld } from "../../domain/rollout/holds.ts";
import { OFFER_BATCH } from "../../domain/rollout/offer-queues.ts";
import { QUEUES } from "../../temporal/messages.ts";
import { CONTINUE_AFTER_SIGNALS, pauseCancelled, settleMessages } from "../controls.ts";
import type { CatchUpInput } from "../inputs.ts";
import { RETRY } from "../rollout-activities.ts";
import { createWorkflowState, currentView, type WorkflowState } from "./state.ts";
import { BATCH_TIMEOUT, isLong } from "./wave.ts";

const short = proxyActivities<RolloutActivities>({ startToCloseTimeout: BATCH_TIMEOUT, retry: RETRY });
const { observeWave } = proxyActivities<RolloutActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "70m",
  heartbeatTimeout: "12s",
  retry: { ...RETRY, initialInterval: "1s", backoffCoefficient: 1.5 },
});
const MAX_WATCH_MS = 3_600_000;
const WAVE = { n: 0, k: 0, direction: "forward" } as const;

/** A cancellation in Temporal pauses the catch-up. The planner restarts the workflow, which then waits for `resume`. */
export async function legacyCatchUp({ fleet }: CatchUpInput): Promise<void> {
  const workflow = createWorkflowState(fleet, 0);
  try {
    await drive(workflow, fleet);
  } catch (error) {
    if (!isCancellation(error) || !patched("cancel-pauses")) throw error;
    await CancellationScope.nonCancellable(async () => {
      await pauseCancelled(workflow, `the catch-up of fleet ${fleet}`);
      await settleMessages();
    });
    throw error;
  }
}

async function drive(workflow: WorkflowState, fleet: string): Promise<void> {
  for (;;) {
    const view = await currentView(workflow);
    if (view.ending === "abort")
      await short.endRollout.executeWithOptions({ summary: "end: aborted" }, [
        { fleet, n: 0, outcome: "aborted", because: null, run: view.run },
      ]);
    else if (isHeld(view.holds) && view.inFlight === 0 && view.hasUnblocked !== true)
      await condition(() => workflow.stale || workflow.isFlooded);
    else if ((await round(fleet, HOLDS.filter((hold) => view.holds[hold] !== undefined).join(","))) === "again")
      workflow.stale = true;
    if (!workflow.stale && !workflow.isFlooded) {
      await settleMessages();
      // A late message may have brought new work.
      if (!workflow.stale) return;
    }
    if (isLong() || workflow.signals >= CONTINUE_AFTER_SIGNALS) {
      await settleMessages();
      await continueAsNew<typeof legacyCatchUp>({ fleet });
    }
  }
}

/** Opens one batch of offers, and then waits for a change in their progress. */
async function round(fleet: string, holds: string): Promise<"again" | "over"> {
  const offered = await short.openOffers.executeWithOptions({ summary: "open offers" }, [
    { ...WAVE, fleet, limit: OFFER_BATCH },
  ]);
  if (offered.opened === OFFER_BATCH) return "again";
  const seen = await observeWave.executeWithOptions({ summary: "watch" }, [
    { ...WAVE, fleet, holds, quantumMs: MAX_WATCH_MS },
  ]);
  return seen.reason === "done" || seen.reason === "ending" ? "over" : "again";
}
