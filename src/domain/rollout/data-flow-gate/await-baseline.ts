/** A host that has just connected has reported nothing to compare with yet. Changing it at once would skip its check. */
import { FLOW_TIMING } from "../../data-flow/summary.ts";
import type { FlowPolicy } from "./flow-policy.ts";

export type BaselineFacts = Pick<FlowPolicy, "windowMs" | "maxWaitMs"> & {
  /** The time of its latest report; null without any. */
  reportedMs: number | null;
  /** When the window began of its oldest sample that a baseline would use. */
  oldestMs: number | null;
  /** Its latest report says that the collector's metrics cannot be read. */
  isUnavailable: boolean;
};

/** Enough to see whether a steady flow is delivered. */
const ENOUGH_MS = 30_000;
/** Two reports of an updater at rest. */
export const LONGEST_BASELINE_WAIT_MS = 2 * FLOW_TIMING.restEveryMs;

/** When to ask again, because no report wakes a rollout. A time in the past: the host may be changed now. */
export function baselineDueMs(facts: BaselineFacts, connectedMs: number, nowMs: number): number {
  const { reportedMs, oldestMs, isUnavailable, windowMs, maxWaitMs } = facts;
  const isFresh = reportedMs !== null && nowMs - reportedMs <= FLOW_TIMING.staleAfterMs;
  // Only reported time counts: an updater at rest reports its first seconds, and then nothing for a minute.
  const measuredMs = isFresh ? reportedMs - (oldestMs ?? reportedMs) : 0;
  const missingMs = Math.min(windowMs, ENOUGH_MS) - measuredMs;
  if (missingMs <= 0 || (isFresh && isUnavailable)) return 0;
  const latestMs = connectedMs + Math.min(LONGEST_BASELINE_WAIT_MS, maxWaitMs);
  return Math.min(latestMs, nowMs + Math.max(missingMs, FLOW_TIMING.fastEveryMs));
}
