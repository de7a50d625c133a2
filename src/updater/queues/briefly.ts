/** Bounds the time for which a log file on a hung network mount can delay a stop or a report. */
import type { Clock } from "../clock.ts";

type Sleep = (ms: number) => Promise<unknown>;

const LONGEST_DELAY_MS = 3_000;

/** Undefined if `work` takes too long. */
export async function briefly<T>(clock: Clock, work: (sleep: Sleep) => Promise<T>): Promise<T | undefined> {
  const done = new AbortController();
  const sleep: Sleep = (ms) => clock.sleep(ms, done.signal).catch(() => undefined);
  const late = sleep(LONGEST_DELAY_MS).then(() => undefined);
  return await Promise.race([work(sleep), late]).finally(() => done.abort());
}

/** Undefined if `work` takes too long, or the previous one still hangs. */
export type Search = <T>(work: () => Promise<T>) => Promise<T | undefined>;

/** Only one search runs at a time, because each one that hangs occupies a thread. */
export function createSearch(clock: Clock): Search {
  let isRunning = false;
  return async (work) => {
    if (isRunning) return undefined;
    isRunning = true;
    return await briefly(clock, () => work().finally(() => (isRunning = false)));
  };
}
