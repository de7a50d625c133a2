/** Adds up this process's flow reports by fleet and minute, and writes the sums in batches. */
import { MinuteTotals, type FleetSample } from "../../../domain/delivery/minute-sums.ts";
import type { Pool } from "../../../store/database.ts";
import { settleMinutes, storeSums, SUMS_FLUSH_MS } from "../../../store/delivery/settle-minutes.ts";

export type SumBuffer = {
  add(samples: readonly FleetSample[]): void;
  /** Flushes the buffered sums. */
  stop(): Promise<void>;
};
type Deps = { pool: Pool; now: () => Date; onError: (error: unknown) => void };

export function createSumBuffer({ pool, now, onError }: Deps): SumBuffer {
  let totals = new MinuteTotals();
  let timer: NodeJS.Timeout | undefined;
  let writing: Promise<void> = Promise.resolve();
  const write = async (): Promise<void> => {
    const sums = totals.list();
    [totals, timer] = [new MinuteTotals(), undefined];
    if (sums.length === 0) return;
    await storeSums(pool, sums);
    await settleMinutes(pool, now());
  };
  const flush = (): void => {
    writing = writing.then(write).catch(onError);
  };
  return {
    add(samples) {
      for (const sample of samples) totals.addSample(sample);
      if (samples.length > 0) timer ??= setTimeout(flush, SUMS_FLUSH_MS).unref();
    },
    async stop() {
      clearTimeout(timer);
      flush();
      await writing;
    },
  };
}
