/**
 * A fleet's catch-up: brings new, reconnected and drifted hosts to the last known good state, without waves or
 * approval. Its row is permanent, and this workflow runs while there is work.
 */
import { CancellationScope, condition, continueAsNew, isCancellation, patched } from "@temporalio/workflow";
import type { Loaded } from "../activities/rollout/read-story.ts";
import { holdsText, isHeld } from "../domain/rollout/holds.ts";
import { OFFER_BATCH } from "../domain/rollout/offer-queues.ts";
import { handleControls, pauseCancelled } from "./controls.ts";
import type { CatchUpInput } from "./inputs.ts";
import { legacyCatchUp } from "./legacy/catch-up.ts";
import { brief, MAX_WATCH_MS, observeWave } from "./rollout-activities.ts";
import { RolloutRun } from "./rollout-run.ts";
import { showIdle } from "./show.ts";

/** A cancellation in Temporal pauses the catch-up. The planner restarts the workflow, which then waits for `resume`. */
export async function catchUp({ fleet }: CatchUpInput): Promise<void> {
  if (!patched("record-decisions")) return legacyCatchUp({ fleet });
  const run = new RolloutRun({ fleet, n: 0 });
  handleControls(run);
  try {
    while (!run.isLong) {
      const view = await run.update();
      const messages = run.messages;
      const isOver = await step(run, view);
      await run.settle();
      // A message may have brought new work.
      if (isOver && run.messages === messages) return showIdle();
    }
    await run.settle();
  } catch (error) {
    if (!isCancellation(error)) throw error;
    await CancellationScope.nonCancellable(async () => {
      await pauseCancelled(run, `the catch-up of fleet ${fleet}`);
      await run.settle();
    });
    throw error;
  }
  await continueAsNew<typeof catchUp>({ fleet });
}

/** Runs one step of the catch-up. Returns true if no work remains. */
async function step(run: RolloutRun, view: Loaded): Promise<boolean> {
  if (view.ending === "abort") {
    const input = { ...run.ref, outcome: "aborted", because: null, run: view.run } as const;
    run.accept(await brief.endRollout.executeWithOptions({ summary: "end: aborted" }, [input]));
    return true;
  }
  if (isHeld(view.holds) && view.inFlight === 0 && view.hasUnblocked !== true) {
    await condition(() => run.isBehind || run.isFull);
    return false;
  }
  const scope = { k: 0, direction: "forward" } as const;
  const offered = await brief.openOffers.executeWithOptions({ summary: "offer to the next hosts" }, [
    { ...run.ref, ...scope, limit: OFFER_BATCH },
  ]);
  if (offered.view !== undefined) run.accept(offered.view);
  if (offered.opened === OFFER_BATCH) return false;
  await run.update();
  const seen = await run.during(
    observeWave.executeWithOptions({ summary: "wait for health" }, [
      { ...run.ref, ...scope, holds: holdsText(view.holds), quantumMs: MAX_WATCH_MS },
    ]),
  );
  // A `slots_free` result may have no view. Skip `accept` then, because it would force a reload.
  if (seen.view !== undefined || seen.reason !== "slots_free") run.accept(seen.view);
  return seen.reason === "done" || seen.reason === "ending";
}
