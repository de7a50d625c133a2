import { expect, test } from "vitest";
import { transition, type Lifecycle, type RolloutEvent } from "./lifecycle.ts";

const NOW = 1_000;
const entry = { at: "", by: "ada", reason: "" };
const RUNNING: Lifecycle = { kind: "change", state: "running", holds: {}, ending: null, run: 1, hasStarted: true };
const after = (it: Partial<Lifecycle>, event: RolloutEvent) => transition({ ...RUNNING, ...it }, event, NOW);

test.each(["abort", "rollback"] as const)("a newer change does not replace the ending %s", (ending) => {
  expect(after({ ending }, { is: "stopped", ending: "supersede", entry })).toBeUndefined();
});

test("a finished rollout is neither stopped nor ended again, and an open one is not reopened", () => {
  expect(after({ state: "succeeded" }, { is: "stopped", ending: "abort", entry })).toBeUndefined();
  expect(after({ state: "aborted" }, { is: "ended", outcome: "succeeded", reason: "" })).toBeUndefined();
  expect(after({}, { is: "reopened", holds: {} })).toBeUndefined();
});

test("a resume resets the failure count only if it lifts the threshold, and keeps a revocation", () => {
  expect(after({ holds: { operator: entry, revoked: entry } }, { is: "resumed" })).toEqual({
    holds: { revoked: entry },
  });
  expect(after({ holds: { threshold: entry } }, { is: "resumed" })).toEqual({ holds: {}, failuresFromMs: NOW });
});

test("a reopened rollout loses its approvals only if it was stopped", () => {
  const event = { is: "reopened", holds: {} } as const;
  expect(after({ state: "aborted", ending: "abort" }, event)).toMatchObject({ run: 2, ending: null, approvals: {} });
  expect(after({ state: "failed" }, event)).not.toHaveProperty("approvals");
});
