/**
 * Times of a worker process that tests kill. A task for a worker that was killed lies on that worker's own queue for ten
 * seconds by default before another gets it: a wait that every such test pays and that shows nothing.
 */
export const WORKER_TIMES = { maxHeartbeatThrottleInterval: "1s", stickyQueueScheduleToStartTimeout: "2s" } as const;
