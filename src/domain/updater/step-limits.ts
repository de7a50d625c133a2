/**
 * How long a step may take before the updater counts as hung. Steps normally end by their own limits (idle time, health
 * timeout, bounded retries). Only something like an unresponsive file system exceeds these; the service manager then
 * restarts the updater, which repairs the host from its journal.
 */
import type { Step } from "../brand.ts";

/** A running attempt's current step. `closing` is the cleanup and final report after the outcome. */
export type Activity = {
  step: Step | "closing";
  /** When the attempt last made progress, such as a new step or received bytes. Uses the monotonic clock. */
  movedAtMs: number;
};

export type StepTimes = {
  idleTimeoutMs: number;
  stopTimeoutMs: number;
  healthTimeoutMs: number;
};

const MINUTE_MS = 60_000;
/** A server may defer a download twelve times, for five minutes plus jitter each time. */
const LONGEST_THROTTLED_MS = 90 * MINUTE_MS;
/** Enough to hash and unpack 1 GiB on a slow disk, and to run the binary twice with a timeout. */
const LONGEST_VERIFICATION_MS = 30 * MINUTE_MS;
/** Time for a few service manager queries of at most 30 s each, and for signaling leftover processes. */
const MARGIN_MS = 5 * MINUTE_MS;

/** How long a step may go without progress before it counts as hung. */
export function stepLimitMs(step: Activity["step"], times: StepTimes): number {
  const { idleTimeoutMs, stopTimeoutMs, healthTimeoutMs } = times;
  const limits: Record<Activity["step"], number> = {
    downloading: LONGEST_THROTTLED_MS + 10 * idleTimeoutMs,
    verifying: LONGEST_VERIFICATION_MS,
    installing: 2 * stopTimeoutMs + MARGIN_MS,
    restarting: 2 * stopTimeoutMs + MARGIN_MS,
    health_check: 2 * healthTimeoutMs + MARGIN_MS,
    rolling_back: 4 * stopTimeoutMs + 2 * healthTimeoutMs + MARGIN_MS,
    closing: MARGIN_MS,
  };
  return limits[step];
}

/** Whether the current activity has exceeded its time limit. False when idle. */
export const isHanging = (activity: Activity | undefined, nowMs: number, times: StepTimes): boolean =>
  activity !== undefined && nowMs - activity.movedAtMs > stepLimitMs(activity.step, times);
