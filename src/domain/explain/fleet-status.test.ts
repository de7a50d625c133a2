import { expect, test } from "vitest";
import { statusOfFleet, type Fleet } from "./fleet-status.ts";

const IN_SYNC = {
  source: { file: "fleets/edge.yaml", line: 3 },
  wants: { distribution: "otelcol-contrib", version: "0.162.0" },
  agents: 10,
  connected: 9,
  healthy: 9,
  onWanted: 10,
  configPending: 0,
  renderErrors: 0,
  drift: 0,
  held: null,
  rollout: null,
};
const HELD = { sentence: "blocked: edge/7 was aborted" };
const PAUSED = { state: "paused", reason: "25 failures" };

test.each<[string, object, string]>([
  ["in sync", {}, "ok"],
  ["a new host", { configPending: 1, healthy: 8, starting: { hosts: 1, restarting: 1 } }, "running"],
  ["a new host beside an outdated one", { configPending: 2, starting: { hosts: 1, restarting: 0 } }, "warning"],
  ["broken, before anything else", { broken: { message: "planning fails", todo: "" }, held: HELD }, "error"],
  ["blocked, before its rollout", { held: HELD, rollout: PAUSED, healthy: 0 }, "held"],
  ["all hosts lost", { agents: 0, connected: 0, lostHosts: { losses: [{ message: "2 hosts moved" }] } }, "error"],
  ["some hosts lost, and the others in sync", { lostHosts: { losses: [{ message: "2 hosts moved" }] } }, "ok"],
  ["an active rollout", { rollout: PAUSED }, "paused"],
  ["a finished rollout", { rollout: { ...PAUSED, state: "succeeded" } }, "ok"],
  ["removed from Git", { source: null, wants: null }, "warning"],
  ["a paused catch-up", { pausedCatchUp: { reason: "1 failure" } }, "paused"],
  ["no hosts", { agents: 0, connected: 0, healthy: 0, onWanted: 0 }, "none"],
  ["a render error", { renderErrors: 1 }, "error"],
  ["an unhealthy host", { healthy: 8 }, "unhealthy"],
  ["a stalled exporter", { notDelivering: 1, healthy: 0 }, "error"],
  ["every host offline", { connected: 0, healthy: 0 }, "offline"],
  ["another version", { onWanted: 9 }, "warning"],
  ["any version, if Git specifies none", { wants: null, onWanted: 0 }, "ok"],
  ["a pending configuration", { configPending: 1 }, "warning"],
  ["drift", { drift: 1 }, "warning"],
])("a fleet gets the expected status: %s", (_, change, state) => {
  expect(statusOfFleet({ ...IN_SYNC, ...change } as Fleet).state).toBe(state);
});
