/** The delays that limit the engine's load. No result depends on them, so tests may shorten them. */
export type Timings = {
  /** A waiting activity works at most this often, however many notifications come. */
  leastWakeMs: number;
  /** How often the planner checks for changes while agents report. */
  fingerprintMs: number;
  /** After a version choice or the end of a rollout, the planner waits this long for further ones. */
  coalesceMs: number;
  /** A host without its artifact, or without a live updater, is checked again after this time. */
  postponeMs: number;
  /**
   * A watcher evaluates all attempts in flight this often, in case a notification was lost. The interval grows with the
   * number of attempts.
   */
  sweepMs?: number;
  /** A waiting activity checks at least this often, with or without a notification. */
  longestWaitMs?: number;
};

const DEFAULTS: Timings = { leastWakeMs: 250, fingerprintMs: 1_000, coalesceMs: 1_000, postponeMs: 5_000 };

export const timingsOf = ({ timings = DEFAULTS }: { timings?: Timings } = {}): Timings => timings;
