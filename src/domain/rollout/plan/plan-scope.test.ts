import { expect, test } from "vitest";
import { restMsAfter } from "./plan-scope.ts";

test.each([
  { planMs: 100, agents: 62, restMs: 500 },
  { planMs: 2_400, agents: 199, restMs: 3_000 },
  { planMs: 2_400, agents: 200, restMs: 12_000 },
  { planMs: 20_000, agents: 10_000, restMs: 30_000 },
])("after a plan of $planMs ms for $agents agents, changes wait $restMs ms", ({ planMs, agents, restMs }) => {
  expect(restMsAfter(planMs, agents)).toBe(restMs);
});
