import { onTestFinished, vi } from "vitest";

/** Stops `performance.now()` until the end of the test, so that timeouts based on it expire only through `advance`. */
export function stopMonotonicClock(): { advance(ms: number): void } {
  let nowMs = performance.now();
  const spy = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  onTestFinished(() => spy.mockRestore());
  return { advance: (ms) => void (nowMs += ms) };
}
