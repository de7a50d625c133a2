/**
 * Lets urgent work go ahead of the agents' traffic. In a large rollout the event loop is always busy, and each of a
 * request's statements would wait for a whole turn. To an agent, this looks like a short delay in the network.
 */
import type { Connection } from "./connection.ts";

export type Intake = {
  /** Stops reading from agents until the returned function is called. Does nothing during or right after another call. */
  suspend(): () => void;
  /** Resolves when new connections and downloads may proceed. */
  resumed(): Promise<void> | undefined;
};

/** Work that takes longer waits for something else, such as a lock or Temporal. */
export const MAX_SUSPENDED_MS = 500;

export function createIntake(connections: Iterable<Pick<Connection, "setSuspended">>): Intake {
  let current: Promise<void> | undefined;
  let notBeforeMs = 0;
  return {
    resumed: () => current,
    suspend() {
      const sinceMs = performance.now();
      if (current !== undefined || sinceMs < notBeforeMs) return () => undefined;
      const ended = Promise.withResolvers<void>();
      const timer = setTimeout(ended.resolve, MAX_SUSPENDED_MS);
      for (const it of connections) it.setSuspended(true);
      current = ended.promise.finally(() => {
        clearTimeout(timer);
        current = undefined;
        // Agents get at least half of the time, however many requests arrive.
        notBeforeMs = 2 * performance.now() - sinceMs;
        for (const it of connections) it.setSuspended(false);
      });
      return ended.resolve;
    },
  };
}
