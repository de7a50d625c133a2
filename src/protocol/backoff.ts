/** Reconnect delays: a short jittered first retry, then increasing delays, and never earlier than the server asked. */
import { backoffDelayMs } from "../domain/backoff.ts";

const FIRST_SPREAD_MS = 500;
const BACKOFF = { firstMs: 500, factor: 1.5, maxMs: 60_000 };

/**
 * The delay before reconnect number `attempt`, from 0. `chance` is a random number in [0, 1) for jitter. With
 * `atLeastMs` (Retry-After or retry_info), the delay is 1 to 1.5 times that value.
 */
export function reconnectDelayMs(attempt: number, chance: number, atLeastMs = 0): number {
  const own = attempt === 0 ? FIRST_SPREAD_MS * chance : backoffDelayMs(attempt, BACKOFF) * (0.5 + chance);
  return Math.round(Math.max(own, atLeastMs * (1 + chance / 2)));
}

/** Reads an HTTP Retry-After: seconds or a date. Undefined if the header is absent or cannot be parsed. */
export function retryAfterMs(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  if (/^\d{1,9}$/.test(header.trim())) return Number(header.trim()) * 1000;
  const at = Date.parse(header);
  return Number.isNaN(at) ? undefined : Math.max(0, at - nowMs);
}
