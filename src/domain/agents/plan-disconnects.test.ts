import { expect, test } from "vitest";
import { planDisconnects } from "./plan-disconnects.ts";

test("agents are disconnected at a replica's admission rate, each at a random time within its slot", () => {
  expect(planDisconnects(3, 10, () => 0)).toEqual([0, 100, 200]);
  expect(planDisconnects(3, 10, () => 0.75)).toEqual([75, 175, 275]);
  expect(planDisconnects(0, 10, () => 0)).toEqual([]);
});

test("20,000 disconnects are spread evenly over five seconds", () => {
  const seconds = Map.groupBy(
    planDisconnects(20_000, 200, () => 0.99),
    (ms) => Math.floor(ms / 1000),
  );
  expect(Array.from(seconds.values(), ({ length }) => length)).toEqual([4000, 4000, 4000, 4000, 4000]);
});
