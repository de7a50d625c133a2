import { expect, test } from "vitest";
import { backoffDelayMs, nextDelayMs } from "./backoff.ts";

test.each([
  [0, { firstMs: 500 }, 500],
  [3, { firstMs: 500 }, 4_000],
  [3, { firstMs: 500, maxMs: 3_000 }, 3_000],
  [2, { firstMs: 500, factor: 1.5 }, 1_125],
  [5_000, { firstMs: 500, maxMs: 3_000 }, 3_000],
])("after %i steps of %j the delay is %i ms", (steps, backoff, expected) => {
  expect(backoffDelayMs(steps, backoff)).toBe(expected);
});

test("the next delay is doubled, up to the maximum", () => {
  expect([nextDelayMs(500), nextDelayMs(500, 1_500), nextDelayMs(1_000, 1_500)]).toEqual([1_000, 1_000, 1_500]);
});
