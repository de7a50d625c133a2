import { expect, test } from "vitest";
import { isFinalPhase, isInFlight, PHASES, type Phase } from "../phases.ts";
import { transition, type AttemptEvent, type AttemptState } from "./transition.ts";

const NOW = 1_000;
const stateIn = (phase: Phase): AttemptState => ({
  phase,
  direction: "forward",
  intent: null,
  wave: 0,
  code: null,
  error: "",
  failureClass: null,
  healthFromMs: null,
  silentFromMs: null,
  finishedMs: isFinalPhase(phase) ? 1 : null,
  flow: null,
});
const offer = {
  paired: false,
  fallbackConfig: null,
  ranVersion: null,
  stepBack: null,
  seenAttempt: null,
  deadlineMs: 9,
};
const healthWait = { phase: "health_wait", healthFromMs: null, silentFromMs: null } as const;
const OPEN = PHASES.filter((phase) => !isFinalPhase(phase));
const IN_FLIGHT = PHASES.filter(isInFlight);

const EVENTS: [AttemptEvent, readonly Phase[]][] = [
  [{ is: "offered", part: "config", ...offer }, ["pending"]],
  [{ is: "evaluated", from: healthWait, to: { phase: "succeeded" } }, ["health_wait"]],
  [{ is: "cancelled", code: "deleted" }, OPEN],
  [{ is: "cancelled", code: "moved", only: "pending" }, ["pending"]],
  [{ is: "cancelled", code: "aborted", only: "in_flight" }, IN_FLIGHT],
  [{ is: "offer_withdrawn" }, ["offered"]],
  [{ is: "restored" }, IN_FLIGHT],
  [{ is: "postponed", untilMs: 5 }, ["pending"]],
  [{ is: "assigned", wave: 1 }, PHASES],
  [{ is: "needs_version" }, OPEN],
  [{ is: "adopted" }, ["pending"]],
  [{ is: "host_moved", message: "" }, OPEN],
  [{ is: "host_left" }, ["rolling_back"]],
  [{ is: "flow_checked", flow: { is: "checking" } }, IN_FLIGHT],
  [{ is: "regressed" }, ["succeeded"]],
  [{ is: "no_way_back" }, OPEN],
  [{ is: "stepped_back" }, ["succeeded"]],
];

test.each(EVENTS)(
  "the event %j applies only in its phases, never changes a final phase, and sets finishedMs only when it ends the attempt",
  (event, phases) => {
    const patches = PHASES.flatMap((phase) => {
      const patch = transition(stateIn(phase), event, NOW);
      return patch === undefined ? [] : { phase, patch };
    });
    expect(patches.map(({ phase }) => phase)).toEqual(phases);
    for (const { phase, patch } of patches) {
      if (isFinalPhase(phase)) expect(patch.phase).toBeUndefined();
      expect(patch.finishedMs).toBe(patch.phase !== undefined && isFinalPhase(patch.phase) ? NOW : undefined);
    }
  },
);

test("an evaluation is dropped if another worker has restarted the health wait since", () => {
  const event: AttemptEvent = { is: "evaluated", from: healthWait, to: { phase: "succeeded" } };
  expect(transition({ ...stateIn("health_wait"), healthFromMs: 5 }, event, NOW)).toBeUndefined();
});
