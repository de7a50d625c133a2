/** When a collector was restarted, as far as its samples show. The offers of that time have caused the restart. */
import { collectorStartMs, FLOW_TIMING, type FlowSample } from "../data-flow/summary.ts";

/** The old collector started at `previousMs`, and still ran at `seenMs`. The new one started at `startMs`. */
export type RestartTimes = { previousMs: number; seenMs: number; startMs: number };

/** A collector's start is derived from a report that took some time to arrive. */
export const START_SLACK_MS = 2_000;
/** The supervisor kills a collector that has not stopped after this time. Until then, the collector sends on. */
export const GRACE_MS = 10_000;

/** `last`: the old collector's last sample, if that is still stored. `inOrder` leaves it up to one fast interval late. */
export const restartTimes = (last: FlowSample | undefined, startMs: number): RestartTimes =>
  last === undefined
    ? { previousMs: 0, seenMs: startMs - GRACE_MS, startMs }
    : { previousMs: collectorStartMs(last), seenMs: last.atMs - FLOW_TIMING.fastEveryMs, startMs };

/** The restarts that may have skipped lines, according to the last of `samples`. Other restarts can have followed them. */
export function skippingRestarts(samples: readonly FlowSample[]): RestartTimes[] {
  const latest = samples.at(-1);
  if (latest === undefined) return [];
  return (latest.skipAgesMs ?? [latest.uptimeMs]).map((ageMs) => {
    const startMs = latest.atMs - ageMs;
    // Runs cannot tell the collectors apart, because a new updater begins one too.
    const isEarlier = (it: FlowSample): boolean =>
      collectorStartMs(it) < startMs - START_SLACK_MS && it.atMs < startMs + START_SLACK_MS;
    return restartTimes(samples.findLast(isEarlier), startMs);
  });
}
