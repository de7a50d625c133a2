/** Virtual time. It starts at 08:00 UTC, years ahead, so that the database's own `now()` is always in the past. */
export type Clock = {
  ms(): number;
  /** Advances the clock by 1 ms and returns the time, so that no two writes have the same timestamp. */
  tick(): Date;
  advance(ms: number): void;
};

export const MINUTE_MS = 60_000;

export function createClock(): Clock {
  let nowMs = Date.UTC(2100, 0, 4, 8);
  return {
    ms: () => nowMs,
    tick: () => new Date((nowMs += 1)),
    advance: (ms) => void (nowMs += ms),
  };
}
