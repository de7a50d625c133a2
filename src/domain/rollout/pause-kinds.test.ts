import { expect, test } from "vitest";
import { allows, blockersOf } from "./blockers.ts";
import type { HoldEntry } from "./holds.ts";
import { transition, type Lifecycle } from "./lifecycle.ts";
import { stopCauseOf } from "./plan/stops.ts";

const ENTRY = { at: "2027-01-01T00:00:00.000Z", by: "system", reason: "" };
const paused = (entry: Partial<HoldEntry>) =>
  ({
    state: "paused",
    holds: { operator: { ...ENTRY, ...entry } },
    ending: null,
    endedBy: null,
    hasFailedOnHosts: false,
  }) as const;

test.each<[Partial<HoldEntry>, string, boolean]>([
  [{ by: "ada", cause: "offline" }, "operator", true],
  [{ cause: "deleted" }, "deleted_workflow", true],
  [{ cause: "offline" }, "offline", false],
  [{ cause: "window" }, "short_window", false],
  // As 0.5.0 stored them.
  [
    { reason: "its workflow was deleted in Temporal, possibly with an unhandled stop signal" },
    "deleted_workflow",
    true,
  ],
  [
    { reason: "the workflow of its wave was deleted in Temporal, possibly with an unhandled cancellation" },
    "deleted_workflow",
    true,
  ],
  [{}, "offline", false],
])("the pause %j has the kind %s; it stops everything and is inherited: %s", (entry, kind, isFull) => {
  const rollout = paused(entry);
  expect(blockersOf(rollout)).toMatchObject([{ kind }]);
  expect(allows(blockersOf(rollout), "first_config")).toBe(!isFull);
  expect(stopCauseOf(rollout)?.kind).toBe(isFull ? "pause" : undefined);
  const afterDeletion = transition(rollout as unknown as Lifecycle, { is: "workflow_deleted", entry: ENTRY }, 0);
  expect(afterDeletion?.holds?.operator?.cause).toBe(isFull ? undefined : "deleted");
});
