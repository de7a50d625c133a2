import { expect, test } from "vitest";
import { allows, blockersOf, INTENTS, type Intent } from "./blockers.ts";
import { pauseOf, type HoldEntry, type Pause, type PauseKind } from "./holds.ts";
import { transition, type Lifecycle } from "./lifecycle.ts";
import { inheritedHolds, inheritedPauseOf, stopCauseOf } from "./plan/stops.ts";

const ENTRY = { at: "2027-01-01T00:00:00.000Z", by: "system", reason: "" };
const RUNNING: Lifecycle = { kind: "change", state: "running", holds: {}, ending: null, run: 1, hasStarted: true };
const after = (...entries: HoldEntry[]) => ({
  ...entries.reduce((it, entry): Lifecycle => ({ ...it, ...transition(it, { is: "held", entry }, 0) }), RUNNING),
  endedBy: null,
  hasFailedOnHosts: false,
});

const SAMPLE: Intent[] = ["forward", "catch_up", "first_config", "rollback"];
/** What waiting hosts still get, and the stop that a later commit with the same change inherits. */
const OUTCOMES: Record<HoldEntry["kind"], [Intent[], string | undefined]> = {
  operator: [[], "pause"],
  deleted_workflow: [[], "pause"],
  lost_stop: [[], "pause"],
  restore: [[], undefined],
  offline: [["catch_up", "first_config", "rollback"], undefined],
  short_window: [["first_config", "rollback"], undefined],
  threshold: [["catch_up", "first_config"], "threshold"],
  approval_timeout: [["catch_up", "first_config", "rollback"], undefined],
  revoked: [["first_config", "rollback"], undefined],
  no_evidence: [["catch_up", "first_config", "rollback"], "no_evidence"],
  earlier_stop: [["catch_up", "first_config", "rollback"], undefined],
  data_flow: [["first_config", "rollback"], "data_flow"],
  analysis: [["catch_up", "first_config", "rollback"], "analysis"],
  no_rollback: [["catch_up", "first_config", "rollback"], undefined],
  promotion: [["catch_up", "first_config", "rollback"], undefined],
};

test.each(Object.keys(OUTCOMES) as HoldEntry["kind"][])("the kind %s decides, whoever has set the hold", (kind) => {
  const [allowed, stop] = OUTCOMES[kind];
  for (const by of ["system", "after-restore", "ada"]) {
    const rollout = after({ ...ENTRY, by, kind });
    expect(blockersOf(rollout)).toMatchObject([{ kind }]);
    expect(SAMPLE.filter((intent) => allows(blockersOf(rollout), intent))).toEqual(allowed);
    expect(stopCauseOf(rollout)?.kind).toBe(stop);
    expect(inheritedHolds([], inheritedPauseOf(rollout)).operator?.kind).toBe(stop === "pause" ? kind : undefined);
  }
});

const PARTIAL: Pause[] = [
  { ...ENTRY, kind: "offline", cause: "offline" },
  { ...ENTRY, kind: "short_window", cause: "window" },
];

test.each<PauseKind>(["restore", "deleted_workflow", "lost_stop", "operator"])(
  "%s replaces a pause that lets offers through",
  (kind) => {
    const pause = { ...ENTRY, kind };
    for (const partial of PARTIAL) {
      const rollout = after(partial, pause, partial);
      expect(rollout.holds.operator).toMatchObject({ kind, cause: partial.cause });
      expect(INTENTS.filter((intent) => allows(blockersOf(rollout), intent))).toEqual([]);
    }
    expect(after({ ...ENTRY, kind: "operator" }, pause).holds.operator?.kind).toBe("operator");
  },
);

test.each<[Partial<Pause>, PauseKind]>([
  [{ by: "ada", cause: "offline" }, "operator"],
  [{ by: "after-restore" }, "restore"],
  [{ cause: "offline" }, "offline"],
  [{}, "offline"],
  [{ cause: "window" }, "short_window"],
  [{ reason: "its workflow was deleted in Temporal, possibly with an unhandled stop signal" }, "deleted_workflow"],
  [
    { reason: "the workflow of its wave was deleted in Temporal, possibly with an unhandled cancellation" },
    "deleted_workflow",
  ],
])("an older release's pause %j has the kind %s", (entry, kind) => {
  expect(pauseOf({ operator: { ...ENTRY, ...entry } })?.kind).toBe(kind);
});
