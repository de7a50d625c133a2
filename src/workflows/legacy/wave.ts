/** The wave workflow of releases up to 0.3.0. It runs until its parent hands over. Do not change its commands. */
import {
  condition,
  continueAsNew,
  getExternalWorkflowHandle,
  patched,
  proxyActivities,
  setHandler,
  workflowInfo,
} from "@temporalio/workflow";
import type { DueCheck } from "../../activities/analysis/analysis-gate.ts";
import type { RolloutActivities } from "../../activities/rollout/rollouts.ts";
import { escapeMarkdown } from "../../domain/escape-markdown.ts";
import { OFFER_BATCH } from "../../domain/rollout/offer-queues.ts";
import { QUEUES, refresh } from "../../temporal/messages.ts";
import type { WaveInput, WaveResult } from "../inputs.ts";
import { RETRY } from "../rollout-activities.ts";

const MAX_WATCH_MS = 3_600_000;
/** The watcher fills freed slots itself for this long, so a busy wave adds two activities a minute. */
const REFILL_MS = 60_000;
/** Keeps a history far below 4,000 events, even on a slow server. */
export const CONTINUE_AFTER_EVENTS = 2_000;
/** A run of a wave stays below 2,000 events, however long it is paused. */
const BUDGET = 1_800;

/** Whether to continue as new. Set `hadOldLimit` at call sites where release 0.1.0 checked its higher limit. */
export function isLong(hadOldLimit = true): boolean {
  const { historyLength } = workflowInfo();
  return (
    historyLength > BUDGET && (patched("continue-at-1800") || (hadOldLimit && historyLength > CONTINUE_AFTER_EVENTS))
  );
}

/** A batch takes about a second and is idempotent. This bounds the delay when its worker dies. */
export const BATCH_TIMEOUT = "30s";
const { openOffers } = proxyActivities<RolloutActivities>({ startToCloseTimeout: BATCH_TIMEOUT, retry: RETRY });
const { observeWave } = proxyActivities<RolloutActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "70m",
  heartbeatTimeout: "12s",
  retry: { ...RETRY, initialInterval: "1s", backoffCoefficient: 1.5 },
});
const { measureAnalysis } = proxyActivities<RolloutActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "3m",
  heartbeatTimeout: "12s",
  retry: RETRY,
});

export async function legacyWave(input: WaveInput): Promise<WaveResult> {
  const { fleet, n, k, direction } = input;
  const what = direction === "back" ? "rollback" : `wave ${k === null ? "*" : k + 1}`;
  let { holds } = input;
  let isFull = false;
  const wake = { isRequested: false };
  setHandler(refresh, () => void (wake.isRequested = true));
  for (;;) {
    if (isLong(!isFull)) await continueAsNew<typeof legacyWave>({ ...input, holds });
    const offered = await openOffers.executeWithOptions({ summary: `${what}: open offers` }, [
      { fleet, n, k, direction, limit: OFFER_BATCH },
    ]);
    isFull = offered.opened === OFFER_BATCH;
    if (isFull) continue;
    wake.isRequested = false;
    const seen = await observeWave.executeWithOptions({ summary: `${what}: watch` }, [
      { fleet, n, k, direction, holds, quantumMs: MAX_WATCH_MS, mayPark: true, refillMs: REFILL_MS },
    ]);
    if (seen.parkedMs !== undefined && patched("park-waves"))
      await condition(() => wake.isRequested, seen.parkedMs, { summary: `${what}: wait for a change` });
    if (seen.reason === "done" || seen.reason === "ending")
      return { reason: seen.reason, ...(seen.view && { view: seen.view }) };
    if (seen.reason === "analysis" && k !== null && patched("wave-analysis"))
      await measure({ fleet, n, k }, seen.due ?? []);
    if (seen.reason === "holds") {
      ({ holds } = seen);
      await notifyParent();
    }
  }
}

/** Runs one activity per due measurement. Each stores its result for the wave's analysis gate. */
async function measure(ref: { fleet: string; n: number; k: number }, due: readonly DueCheck[]): Promise<void> {
  await Promise.all(
    due.map(({ check, provider, dueMs, number, count }) => {
      const summary = `wave ${ref.k + 1}: check ${escapeMarkdown(check)} on ${provider}, ${number > count ? `measurement ${number}` : `${number} of ${count}`}`;
      return measureAnalysis.executeWithOptions({ summary }, [{ ...ref, check, dueMs }]);
    }),
  );
}

/** Makes the parent workflow reload the rollout. */
async function notifyParent(): Promise<void> {
  const { parent } = workflowInfo();
  if (parent !== undefined) await getExternalWorkflowHandle(parent.workflowId).signal(refresh, { cause: "holds" });
}
