/**
 * How long a step may take before the updater counts as hung. Steps normally end by their own limits (idle time, health
 * timeout, bounded retries). Only something like an unresponsive file system exceeds these; the service manager then
 * restarts the updater, which repairs the host from its journal.
 */
import type { Step } from "../brand.ts";

/** A running attempt's current step. `closing` is the cleanup and final report after the outcome. */
export type Activity = {
  step: Step | "closing";
  /** When it last moved (a step began, bytes arrived); monotonic, milliseconds. */
  movedAtMs: number;
};

/** All in milliseconds. */
export type StepTimes = {
  idleTimeoutMs: number;
  stopTimeoutMs: number;
  healthTimeoutMs: number;
};

const MINUTE_MS = 60_000;
/** A server may put a download off twelve times, five minutes each with jitter. */
const LONGEST_THROTTLED_MS = 90 * MINUTE_MS;
/** Hash, unpack and two runs of the binary: 1 GiB on a slow disk, and bounded runs. */
const LONGEST_VERIFICATION_MS = 30 * MINUTE_MS;
/** A manager is asked a handful of questions (half a minute each at most), and leftovers get their signals. */
const MARGIN_MS = 5 * MINUTE_MS;

/** Past this the step hangs. */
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
