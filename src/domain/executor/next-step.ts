/**
 * Decides an executor job's next step from its rows alone, so a worker that takes over after a crash decides the same.
 * A launch request may or may not have arrived, so the launch is searched for first, and repeated only when the request
 * can no longer be in transit.
 */
import { backoffDelayMs } from "../backoff.ts";

export type JobFacts = {
  state: "waiting" | "launching" | "running" | "ended";
  launchedMs: number | null;
  /** The job is cancelled if it runs past this time. */
  deadlineMs: number | null;
  cancelledMs: number | null;
  /** True if the job has ended in AWX, but its per-host results have not arrived yet. */
  awaitsResults: boolean;
  /** The earliest time of the next retry or poll. */
  nextMs: number | null;
  /** Consecutive failures. */
  tries: number;
};
export type TargetFacts = {
  /** True if the target's offer is open and its host does not report the version yet. */
  isNeeded: boolean;
  isWithdrawn: boolean;
};
export type Step =
  | { do: "launch" }
  /** `otherwise`: what follows when AWX has no such job. */
  | { do: "find"; otherwise: "wait" | "relaunch" | "drop" }
  | { do: "look" }
  | { do: "cancel"; because: "withdrawn" | "too_long" }
  /** The job is no longer needed and is not known to be running. */
  | { do: "drop" }
  | { do: "over" }
  | { do: "wait"; untilMs: number };

/** `graceMs` is how long a launch request can be in transit. */
export function nextStep(job: JobFacts, targets: readonly TargetFacts[], nowMs: number, graceMs: number): Step {
  const isNeeded = targets.some((one) => one.isNeeded);
  const isDue = job.nextMs === null || nowMs >= job.nextMs;
  const wait: Step = { do: "wait", untilMs: job.nextMs ?? nowMs };
  if (!isNeeded && isGivenUp(job, nowMs)) return { do: "drop" };
  if (job.state === "ended") return { do: "over" };
  if (job.state === "waiting") return !isNeeded ? { do: "drop" } : isDue ? { do: "launch" } : wait;
  if (job.state === "launching") {
    if (!isDue) return wait;
    const isLost = job.launchedMs === null || nowMs >= job.launchedMs + graceMs;
    return { do: "find", otherwise: !isLost ? "wait" : isNeeded ? "relaunch" : "drop" };
  }
  const because = job.awaitsResults ? null : whyCancel(job, targets, nowMs, isNeeded);
  // An abort does not wait for the next poll, except after a failed request.
  if (because !== null && job.cancelledMs === null && (isDue || job.tries === 0)) return { do: "cancel", because };
  return isDue ? { do: "look" } : wait;
}

/**
 * True a day after a running job's deadline or an unconfirmed launch, so that an unreachable executor is not polled
 * forever.
 */
const isGivenUp = ({ state, deadlineMs, launchedMs }: JobFacts, nowMs: number): boolean => {
  const fromMs = state === "running" ? deadlineMs : state === "launching" ? launchedMs : null;
  return fromMs !== null && nowMs >= fromMs + GIVE_UP_MS;
};
const GIVE_UP_MS = 24 * 3_600_000;

/** A job is not cancelled for one host while another host still needs it. */
function whyCancel(
  { deadlineMs }: JobFacts,
  targets: readonly TargetFacts[],
  nowMs: number,
  isNeeded: boolean,
): "withdrawn" | "too_long" | null {
  if (!isNeeded && targets.some(({ isWithdrawn }) => isWithdrawn)) return "withdrawn";
  return deadlineMs !== null && nowMs >= deadlineMs ? "too_long" : null;
}

const FIRST_MS = 5_000;
const LONGEST_MS = 60_000;
const MOST_PATIENCE_MS = 300_000;

/** The backoff after `tries` consecutive failures. `askedMs` is the delay that the executor requested, if any. */
export function executorDelayMs(tries: number, askedMs: number | null): number {
  const ours = backoffDelayMs(tries - 1, { firstMs: FIRST_MS, maxMs: LONGEST_MS });
  return askedMs === null ? ours : Math.min(MOST_PATIENCE_MS, Math.max(ours, askedMs));
}
