/**
 * A restart can come before the pin that it needed. The updater then pins the positions from before that restart, and
 * restarts the collector again, unless something else does so first.
 */
import type { Save } from "./log-positions.ts";

/** `sinceMs`: when the skip was found. `tries`: how often the restart was requested. `isReported`: as a possible loss. */
export type Rewind = { save: Save; sinceMs: number; tries: number; isReported?: boolean | undefined };

export type RewindFacts = {
  nowMs: number;
  /** The receiver's count. */
  taken: number;
  isPinned: boolean;
  /** A collector that starts on a full disk can discard its queues. */
  hasRoom: boolean;
  /** The collector holds no other data that a restart would lose. */
  mayRestart: boolean;
};

/** By then, the supervisor has confirmed a new configuration, or has restarted the collector to revert it. */
const FIRST_TRY_MS = 30_000;
/** Each refusal makes the next wait this much longer. */
const RETRY_MS = 10_000;
/** A restart that is prevented for this long probably needs an operator. */
const REPORT_MS = 300_000;
/** Until then, any restart still repeats the lines, such as the reload of an edited variable. */
const GIVE_UP_MS = 86_400_000;
/** After an hour, repeating so many lines does more harm than the reported loss of a few. */
export const MAX_REPEATED = { lines: 1_000_000, afterMs: 3_600_000 } as const;
/** A search for log files can be slow for a while on a busy machine. That says nothing about the files. */
const SEARCH_MS = 60_000;

export const isSearchOverdue = (sinceMs: number, nowMs: number): boolean => nowMs - sinceMs >= SEARCH_MS;

export type RewindStep = { is: "wait" | "restart" | "report" } | { is: "abandon"; reason: string };

export function decideRewind({ save, sinceMs, tries, isReported }: Rewind, facts: RewindFacts): RewindStep {
  const waitedMs = facts.nowMs - sinceMs;
  if (!facts.isPinned) return { is: "abandon", reason: "the earlier positions cannot be pinned" };
  if (!facts.mayRestart) return { is: "abandon", reason: "the collector may hold other data in memory" };
  if (!facts.hasRoom) return { is: "abandon", reason: "the storage's disk is full" };
  if (waitedMs >= MAX_REPEATED.afterMs && facts.taken - save.taken > MAX_REPEATED.lines)
    return { is: "abandon", reason: "too many lines would be repeated" };
  if (waitedMs >= GIVE_UP_MS) return { is: "abandon", reason: "the supervisor could not be restarted" };
  if (waitedMs >= REPORT_MS && !isReported) return { is: "report" };
  return { is: waitedMs >= FIRST_TRY_MS + ((tries * (tries + 1)) / 2) * RETRY_MS ? "restart" : "wait" };
}
