/** Limits bandwidth with a token bucket. */
import { setTimeout } from "node:timers/promises";
import { charge, newBucket, sliceOf, take } from "../../domain/depot/token-bucket.ts";

/** Resolves when `bytes` more bytes may be transferred. Rejects if `signal` aborts. */
export type RateLimit = (bytes: number, signal: AbortSignal) => Promise<void>;
export type Sleep = (ms: number, signal: AbortSignal) => Promise<void>;
export type Bandwidth = {
  take: RateLimit;
  /** Counts bytes that bypassed the limit, which leaves less for waiting callers. */
  charge(bytes: number): void;
  /** The largest chunk that keeps each second within the limit. */
  slice: number;
};

export const UNLIMITED: Bandwidth = {
  take: async (_bytes, signal) => signal.throwIfAborted(),
  charge: () => undefined,
  slice: Number.POSITIVE_INFINITY,
};

/** Shorter waits are not worth a timer. They carry over to the next wait. */
const SHORTEST_MS = 2;

export function createBandwidth(bytesPerSecond: number, monotonicMs: () => number, sleep: Sleep): Bandwidth {
  let bucket = newBucket(bytesPerSecond, monotonicMs());
  const slice = sliceOf(bytesPerSecond);
  return {
    slice,
    charge: (bytes) => {
      bucket = charge(bucket, bytes, monotonicMs());
    },
    take: async (bytes, signal) => {
      for (let left = bytes; left > 0; left -= slice) {
        signal.throwIfAborted();
        const taken = take(bucket, Math.min(left, slice), monotonicMs());
        bucket = taken.bucket;
        if (taken.waitMs >= SHORTEST_MS) await sleep(taken.waitMs, signal);
      }
    },
  };
}

/** Does not keep the process alive. */
export const realSleep: Sleep = (ms, signal) => setTimeout(ms, undefined, { signal, ref: false });

/** A limiter that uses the real clock. Unlimited if `bytesPerSecond` is undefined. */
export const bandwidthOf = (bytesPerSecond: number | undefined): Bandwidth =>
  bytesPerSecond === undefined ? UNLIMITED : createBandwidth(bytesPerSecond, () => performance.now(), realSleep);
