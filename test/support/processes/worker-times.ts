import type { Timings } from "../../../src/activities/rollout/timings.ts";

/**
 * Times of a worker process that tests kill. A task for a worker that was killed lies on that worker's own queue for ten
 * seconds by default before another gets it: a wait that every such test pays and that shows nothing.
 */
export const WORKER_TIMES = { maxHeartbeatThrottleInterval: "1s", stickyQueueScheduleToStartTimeout: "2s" } as const;

/** Shorter pauses of the engine. Still shorter ones cost more CPU than they save time. `rollout-worker.ts` keeps the defaults. */
export const QUICK_TIMINGS: Timings = { leastWakeMs: 120, fingerprintMs: 400, coalesceMs: 20, postponeMs: 500 };
