import type { Timings } from "../../../src/activities/rollout/timings.ts";

/** Short timeouts for workers that tests kill. By default, a task waits ten seconds in a dead worker's sticky queue. */
export const WORKER_TIMES = { maxHeartbeatThrottleInterval: "1s", stickyQueueScheduleToStartTimeout: "2s" } as const;

/**
 * Shorter engine delays for tests. Even shorter ones cost more CPU time than they save. `rollout-worker.ts` keeps the
 * defaults.
 */
export const QUICK_TIMINGS: Timings = { leastWakeMs: 120, fingerprintMs: 400, coalesceMs: 20, postponeMs: 500 };
