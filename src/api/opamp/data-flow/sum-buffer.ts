/** Adds up this process's flow reports by fleet and minute, writes the sums in batches, and evaluates them. */
import { MinuteTotals, type FleetSample } from "../../../domain/data-flow/delivery/minute-sums.ts";
import type { Pool } from "../../../store/database.ts";
import { settleMinutes, storeSums, SUMS_FLUSH_MS } from "../../../store/delivery/settle-minutes.ts";
import { settleSilences, SILENT_AFTER_MS } from "../../../store/delivery/settle-silences.ts";

export type SumBuffer = {
  add(samples: readonly FleetSample[]): void;
  /** Flushes the buffered sums. */
  stop(): Promise<void>;
};
type Deps = { pool: Pool; now: () => Date; onError: (error: unknown) => void };

export function createSumBuffer({ pool, now, onError }: Deps): SumBuffer {
  let totals = new MinuteTotals();
  let writing: Promise<void> = Promise.resolve();
  /** Since when this process has stored reports without an error. */
  let soundMs = now().getTime();
  const write = async (): Promise<void> => {
    const sums = totals.list();
    totals = new MinuteTotals();
    if (sums.length > 0) await storeSums(pool, sums);
    const hasListened = now().getTime() - soundMs >= SILENT_AFTER_MS;
    if (sums.length > 0 || hasListened) await settleMinutes(pool, now());
    if (hasListened) await settleSilences(pool, now());
  };
  const flush = (): void => {
    writing = writing.then(write).catch((error: unknown) => {
      soundMs = now().getTime();
      onError(error);
    });
  };
  const timer = setInterval(flush, SUMS_FLUSH_MS).unref();
  return {
    add(samples) {
      for (const sample of samples) totals.addSample(sample);
    },
    async stop() {
      clearInterval(timer);
      flush();
      await writing;
    },
  };
}
