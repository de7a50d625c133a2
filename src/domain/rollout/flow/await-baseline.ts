/** A host that has just connected has reported nothing to compare with yet. Changing it at once would skip its check. */
import { FLOW_TIMING } from "../../flow/summary.ts";
import type { FlowPolicy } from "./flow-policy.ts";

export type BaselineFacts = Pick<FlowPolicy, "windowMs" | "maxWaitMs"> & {
  /** The time of its latest report; null without any. */
  reportedMs: number | null;
  /** The time of its oldest sample that a baseline would use. */
  oldestMs: number | null;
  /** Its latest report says that the collector's metrics cannot be read. */
  isUnavailable: boolean;
};

/** Enough to see whether a steady flow is delivered. */
const ENOUGH_MS = 30_000;
/** Two reports of an updater at rest. */
export const LONGEST_BASELINE_WAIT_MS = 2 * FLOW_TIMING.restEveryMs;

/** When the host may be changed at the latest. A time in the past: now. */
export function baselineDueMs(facts: BaselineFacts, connectedMs: number, nowMs: number): number {
  const { reportedMs, oldestMs, isUnavailable, windowMs, maxWaitMs } = facts;
  const latestMs = connectedMs + Math.min(LONGEST_BASELINE_WAIT_MS, maxWaitMs);
  if (reportedMs === null || nowMs - reportedMs > FLOW_TIMING.staleAfterMs) return latestMs;
  if (isUnavailable) return 0;
  return Math.min(latestMs, (oldestMs ?? nowMs) + Math.min(windowMs, ENOUGH_MS));
}
