/** When a delivery is retried. The limit counts tries, not time, so nothing is given up while no server runs. */
import { backoffDelayMs } from "../backoff.ts";

const FIRST_MS = 10_000;
const LONGEST_MS = 30 * 60_000;
/** With this many tries, the last one comes about a day after the first. */
export const MOST_TRIES = 56;
/** Upper limit on a receiver's `Retry-After`. */
const MOST_PATIENCE_MS = 60 * 60_000;

/** The delay after failed try number `attempt`, counted from 1. `askedMs` is the receiver's `Retry-After`, if any. */
export function retryDelayMs(attempt: number, askedMs: number | null): number {
  const ours = backoffDelayMs(attempt - 1, { firstMs: FIRST_MS, maxMs: LONGEST_MS });
  return askedMs === null ? ours : Math.min(MOST_PATIENCE_MS, Math.max(ours, askedMs));
}

/**
 * Parses `Retry-After` (seconds or a date) into a delay in milliseconds. Null if the header is missing or malformed.
 */
export function readRetryAfter(
  header: string | undefined,
  nowMs: number,
  parseDate: (text: string) => number,
): number | null {
  if (header === undefined) return null;
  if (/^\d{1,9}$/.test(header.trim())) return Number(header) * 1_000;
  const at = parseDate(header);
  return Number.isNaN(at) ? null : Math.max(0, at - nowMs);
}
