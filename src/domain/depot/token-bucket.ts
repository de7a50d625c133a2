/**
 * A depot's bandwidth limit: within 5% of the cap over 10 s, and never above 1.5 times the cap in one second.
 * Ordinary transfers wait for their turn. Priority transfers go at once and are charged afterwards, which delays the
 * others by at most a second.
 */
export const TRANSFER_CLASSES = ["install", "replicate"] as const;
/** Downloads by hosts (`install`) have priority over copies to other depots (`replicate`). */
export type TransferClass = (typeof TRANSFER_CLASSES)[number];

/** `rate` is in bytes per second. `tokens` is in bytes, and negative while callers wait. Times are monotonic, in ms. */
export type Bucket = { readonly rate: number; readonly tokens: number; readonly atMs: number };

/** How many seconds of unused bandwidth can be saved up, to catch up after a pause of the process or the source. */
const BURST_S = 0.25;
const MAX_PUSH_S = 1;
const SLICE_S = 0.1;

export const newBucket = (rate: number, nowMs: number): Bucket => ({ rate, tokens: 0, atMs: nowMs });

function refilled({ rate, tokens, atMs }: Bucket, nowMs: number): Bucket {
  const income = (rate * Math.max(0, nowMs - atMs)) / 1_000;
  return { rate, tokens: Math.min(rate * BURST_S, tokens + income), atMs: Math.max(atMs, nowMs) };
}

/** Reserves bytes, which may be sent after `waitMs`. Callers are served in order. */
export function take(bucket: Bucket, bytes: number, nowMs: number): { bucket: Bucket; waitMs: number } {
  const now = refilled(bucket, nowMs);
  const tokens = now.tokens - bytes;
  return { bucket: { ...now, tokens }, waitMs: Math.max(0, (-tokens / now.rate) * 1_000) };
}

/** Accounts for bytes that were already sent. */
export function charge(bucket: Bucket, bytes: number, nowMs: number): Bucket {
  const now = refilled(bucket, nowMs);
  const lowest = Math.min(now.tokens, -now.rate * MAX_PUSH_S);
  return { ...now, tokens: Math.max(now.tokens - bytes, lowest) };
}

/** A chunk size that keeps transfers within the rate in each second. */
export const sliceOf = (rate: number): number => Math.max(1_024, Math.min(65_536, Math.floor(rate * SLICE_S)));
