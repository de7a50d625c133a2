import { test, expect } from "vitest";
import { summarizeReadiness } from "./readiness.ts";

test.each([
  [{ database: true, temporal: true }, "ok"],
  [{ database: true, temporal: true, failingWorkflows: 1 }, "warning"],
  [{ database: true, temporal: false }, "warning"],
  [{ database: false, temporal: true }, "error"],
  [{ database: false, temporal: false }, "error"],
])("the readiness checks %j give the state %s", (checks, state) => {
  const readiness = { ready: checks.database, degraded: !checks.temporal, failingWorkflows: 0, draining: null };
  expect(summarizeReadiness({ ...readiness, ...checks }).state).toBe(state);
});
