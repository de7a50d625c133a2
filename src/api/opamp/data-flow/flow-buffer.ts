/** Collects updaters' flow reports and writes them in batches, apart from the agents' rows. */
import type { StorableReport } from "../../../domain/data-flow/wire.ts";
import type { Pool } from "../../../store/database.ts";
import { readLinkedCollectors, storeFlowReports, type ReceivedFlow } from "../../../store/data-flow/flow-reports.ts";
import { createSumBuffer } from "./sum-buffer.ts";

export type FlowBuffer = {
  /** `read` runs with the batch, because decoding many reports together takes less CPU than one at a time. */
  add(updater: string, read: Read): void;
  /** Flushes the buffered reports. */
  stop(): Promise<void>;
};
type Read = () => StorableReport | undefined;
type Deps = { pool: Pool; now: () => Date; onError: (error: unknown) => void };

const FLUSH_MS = 1_000;
/** Limits the memory that a flood or a slow database can take. A lost report is a gap, never a wrong number. */
const MAX_PENDING_PER_UPDATER = 8;
const BATCH_UPDATERS = 2_000;

export function createFlowBuffer({ pool, now, onError }: Deps): FlowBuffer {
  const sums = createSumBuffer({ pool, now, onError });
  let pending = new Map<string, { atMs: number; read: Read }[]>();
  let timer: NodeJS.Timeout | undefined;
  let writing: Promise<void> = Promise.resolve();
  const write = async (): Promise<void> => {
    const taken = pending;
    pending = new Map();
    timer = undefined;
    const updaters = [...taken.keys()];
    for (let from = 0; from < updaters.length; from += BATCH_UPDATERS) {
      const links = await readLinkedCollectors(pool, updaters.slice(from, from + BATCH_UPDATERS));
      const reports: ReceivedFlow[] = [];
      for (const { updater, host } of links)
        for (const { atMs, read } of taken.get(updater) ?? []) {
          const report = read();
          if (report !== undefined) reports.push({ host, atMs, report });
        }
      sums.add(await storeFlowReports(pool, reports));
    }
  };
  const flush = (): void => {
    writing = writing.then(write).catch(onError);
  };
  return {
    add(updater, read) {
      const reports = pending.get(updater) ?? [];
      // Delayed reports arrive together, and only their times keep them in order.
      const atMs = Math.max(now().getTime(), (reports.at(-1)?.atMs ?? 0) + 1);
      pending.set(updater, [...reports.slice(1 - MAX_PENDING_PER_UPDATER), { atMs, read }]);
      timer ??= setTimeout(flush, FLUSH_MS).unref();
    },
    async stop() {
      clearTimeout(timer);
      flush();
      await writing;
      await sums.stop();
    },
  };
}
