/**
 * Schedules agent disconnects during shutdown. The upstream supervisor reconnects immediately and ignores a retry
 * time, so the jitter has to be in the time of the close.
 */

/** Leaves time for the agents' responses within a service manager's stop timeout. */
const LONGEST_MS = 5_000;

/**
 * Returns the delay in milliseconds for each of `count` agents. Delays are spaced at another replica's admission rate,
 * or closer if needed to fit `LONGEST_MS`. `chance` returns a random number in [0, 1) for jitter.
 */
export function planDisconnects(count: number, acceptPerSecond: number, chance: () => number): number[] {
  const slotMs = Math.min(1000 / acceptPerSecond, LONGEST_MS / count);
  return Array.from({ length: count }, (_, i) => Math.floor((i + chance()) * slotMs));
}
