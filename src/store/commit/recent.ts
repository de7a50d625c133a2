/** Remembers the most recently used results for each database. Concurrent callers share one computation. */
import type { Db } from "../database.ts";

type Entry = {
  key: string;
  /** A result that was cached with another version is recomputed. */
  version: string;
  keep: number;
};

export function createRecent<T>(): (pool: Db, entry: Entry, compute: () => Promise<T>) => Promise<T> {
  const byPool = new WeakMap<Db, Map<string, { version: string; result: Promise<T> }>>();
  return (pool, { key, version, keep }, compute) => {
    const recent = byPool.get(pool) ?? new Map<string, { version: string; result: Promise<T> }>();
    byPool.set(pool, recent);
    const known = recent.get(key);
    const result = known?.version === version ? known.result : compute();
    recent.delete(key);
    recent.set(key, { version, result });
    for (const oldest of recent.keys()) if (recent.size > keep) recent.delete(oldest);
    return result.catch((error: unknown) => {
      recent.delete(key);
      throw error;
    });
  };
}
