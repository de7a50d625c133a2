/**
 * Lets urgent work go ahead of the agents' traffic. In a large rollout the event loop is always busy, and each of a
 * request's statements would wait for a whole turn. To an agent, this looks like a short delay in the network.
 */
export type Intake = {
  /** Holds the agents' traffic back until the returned function is called. Does nothing during or right after another call. */
  suspend(): () => void;
  /** Undefined unless the traffic is suspended. */
  resumed(): Promise<void> | undefined;
};

/** Work that takes longer waits for something else, such as a lock or Temporal. */
export const MAX_SUSPENDED_MS = 1_000;

export function createIntake(): Intake {
  let current: Promise<void> | undefined;
  let notBeforeMs = 0;
  return {
    resumed: () => current,
    suspend() {
      const sinceMs = performance.now();
      if (current !== undefined || sinceMs < notBeforeMs) return () => undefined;
      const ended = Promise.withResolvers<void>();
      const timer = setTimeout(ended.resolve, MAX_SUSPENDED_MS);
      current = ended.promise.finally(() => {
        clearTimeout(timer);
        current = undefined;
        // Agents get at least half of the time, however many requests arrive.
        notBeforeMs = 2 * performance.now() - sinceMs;
      });
      return ended.resolve;
    },
  };
}
