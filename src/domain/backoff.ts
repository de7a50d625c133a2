/** Exponential backoff. Callers add their own jitter. */

export type Backoff = { firstMs: number; maxMs?: number; factor?: number };

/** The delay after `steps` increases: `firstMs` for 0, then multiplied by `factor` each time, up to `maxMs`. */
export const backoffDelayMs = (steps: number, { firstMs, maxMs = Infinity, factor = 2 }: Backoff): number =>
  Math.min(maxMs, firstMs * factor ** steps);

/** The delay that follows `delayMs`, for loops that keep the delay instead of a count. */
export const nextDelayMs = (delayMs: number, maxMs = Infinity): number =>
  backoffDelayMs(1, { firstMs: delayMs, maxMs });
