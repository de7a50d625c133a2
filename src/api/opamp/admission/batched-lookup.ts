/**
 * Batches concurrent database lookups: those that arrive during one query share the next, and results are cached
 * briefly. A storm of connections or forged tokens therefore costs only a few queries.
 */
import { setTimeout as pause } from "node:timers/promises";

export type BatchedLookup<V> = {
  /** Returns the value for this key, or undefined if there is none. Rejects if the query fails. */
  ask(key: string): Promise<V | undefined>;
  /** Clears the cache. */
  forget(): void;
};
type Options<V> = {
  query: (keys: readonly string[]) => Promise<ReadonlyMap<string, V>>;
  /** How long results are cached. With 0, every answer comes from a query that began after it was asked for. */
  keepMs: number;
  /** The pause between two queries while lookups overlap, so that more of them share the next one. */
  gatherMs?: number;
  /** Monotonic milliseconds. */
  nowMs: () => number;
};

/** Clients choose the keys, so the cache needs a limit. */
const MAX_ENTRIES = 10_000;
const MAX_KEYS = 1_000;

export function createBatchedLookup<V>({ query, keepMs, gatherMs = 0, nowMs }: Options<V>): BatchedLookup<V> {
  let known = new Map<string, { until: number; answer: V | undefined }>();
  const waiting = new Map<string, PromiseWithResolvers<V | undefined>>();
  let working = false;

  const work = async (): Promise<void> => {
    working = true;
    while (waiting.size > 0) {
      const batch = Array.from(waiting).slice(0, MAX_KEYS);
      for (const [key] of batch) waiting.delete(key);
      const into = known;
      try {
        const found = await query(batch.map(([key]) => key));
        if (into.size >= MAX_ENTRIES) into.clear();
        for (const [key, { resolve }] of batch) {
          const answer = found.get(key);
          // Write to the map from before the query, so that a cache cleared meanwhile stays empty.
          if (keepMs > 0) into.set(key, { until: nowMs() + keepMs, answer });
          resolve(answer);
        }
      } catch (error) {
        for (const [, { reject }] of batch) reject(error);
      }
      if (gatherMs > 0 && batch.length + waiting.size > 1) await pause(gatherMs);
    }
    working = false;
  };
  return {
    async ask(key) {
      const cached = known.get(key);
      if (cached !== undefined && cached.until > nowMs()) return cached.answer;
      const asked = waiting.get(key) ?? Promise.withResolvers<V | undefined>();
      waiting.set(key, asked);
      if (!working) void work();
      return asked.promise;
    },
    forget() {
      known = new Map();
    },
  };
}
