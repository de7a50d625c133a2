import { expect, test } from "vitest";
import { decideWave, type WaveFacts } from "./decide-wave.ts";

const HOUR = 3_600_000;
const wave = {
  name: "canary",
  state: "running",
  bakeMs: 0,
  bakeUntilMs: null,
  needsEvidence: true,
  graceSinceMs: null,
} as const;
const baking = { ...wave, state: "baking", bakeMs: HOUR, bakeUntilMs: HOUR } as const;
const entry = { at: "", by: "system", reason: "" };
const inGrace = { ...baking, graceSinceMs: 0 };
const lacking = { ...entry, lacks: "update" } as const;
const offline = { phases: { pending: 1 }, offline: 1, healthy: 0 };
const waiting = { analysis: { is: "wait", untilMs: 5 } } as const;
const holding = { data_flow: { is: "hold", reason: "" } } as const;
const held = { gates: holding, holds: { data_flow: entry } };
const facts: WaveFacts = {
  wave,
  isCatchUp: false,
  phases: { succeeded: 1 },
  offline: 0,
  healthy: 1,
  isLost: false,
  holds: {},
  gates: {},
  policy: { action: "skip", afterMs: HOUR },
  startedMs: 0,
  nowMs: 1,
};

test.each<[string, Partial<WaveFacts>, object]>([
  ["a connected host is pending", { phases: { pending: 2 }, offline: 1 }, { do: "offer", untilMs: null }],
  ["a host is in flight", { phases: { health_wait: 1 } }, { do: "offer" }],
  ["every host has succeeded", {}, { do: "end" }],
  ["a bake follows", { wave: { ...wave, bakeMs: HOUR } }, { do: "bake" }],
  ["the wave is baking", { wave: baking }, { do: "wait", untilMs: HOUR }],
  ["the bake is over", { wave: baking, nowMs: HOUR }, { do: "end" }],
  ["the canary dies during the bake", { wave: baking, healthy: 0 }, { do: "begin_grace" }],
  ["the canary may still reconnect", { wave: inGrace, healthy: 0 }, { do: "wait", untilMs: 300_000 }],
  ["the canary has reconnected within the grace period", { wave: inGrace }, { do: "end_grace" }],
  [
    "the canary is still down after the grace period",
    { wave: inGrace, healthy: 0, nowMs: 300_000 },
    { do: "hold_no_evidence", lacks: "health" },
  ],
  ["the canary has regressed", { wave: baking, healthy: 0, holds: { threshold: entry } }, { do: "hold_no_evidence" }],
  [
    "the hold has another cause by now",
    { holds: { no_evidence: lacking }, updatedHosts: { is: "hold", lacks: "attrition", reason: "" } },
    { do: "hold_no_evidence", lacks: "attrition" },
  ],
  ["the canary is offline", offline, { do: "offer", untilMs: HOUR }],
  ["the canary stays offline", { ...offline, nowMs: HOUR }, { do: "hold_no_evidence" }],
  ["another host stays offline", { ...offline, healthy: 1, nowMs: HOUR }, { do: "end" }],
  [
    "the policy waits for offline hosts",
    { ...offline, policy: { action: "wait", afterMs: 1 } },
    { do: "hold_offline" },
  ],
  ["a host stays offline during a pause", { ...offline, nowMs: HOUR, holds: { operator: entry } }, { do: "offer" }],
  ["the canary cannot be updated", { phases: { cancelled: 1 }, healthy: 0 }, { do: "hold_no_evidence" }],
  [
    "a user has overridden the no_evidence hold",
    { healthy: 0, wave: { ...wave, needsEvidence: false } },
    { do: "end" },
  ],
  ["the whole rollout has failed", { phases: { failed: 1 }, healthy: 0, isLost: true }, { do: "end" }],
  [
    "the canary is still offline under the no_evidence hold",
    { ...offline, holds: { no_evidence: lacking } },
    { do: "wait", untilMs: null },
  ],
  ["the canary returns", { ...offline, offline: 0, holds: { no_evidence: entry } }, { do: "lift_no_evidence" }],
  ["the canary recovers", { holds: { no_evidence: entry } }, { do: "lift_no_evidence" }],
  ["a catch-up has an offline host", { ...offline, wave: null, isCatchUp: true }, { do: "end" }],
  ["a gate passes", { gates: { analysis: { is: "pass" } } }, { do: "end" }],
  ["a gate waits", { gates: waiting }, { do: "wait", untilMs: 5 }],
  ["the bake starts while a gate waits", { gates: waiting, wave: { ...wave, bakeMs: HOUR } }, { do: "bake" }],
  ["a gate is due before the bake ends", { gates: waiting, wave: baking }, { do: "wait", untilMs: 5 }],
  ["a gate holds hosts in flight", { gates: holding, phases: { offered: 1 } }, { do: "hold_gate", gate: "data_flow" }],
  ["a gate still holds", held, { do: "wait", untilMs: null }],
  ["a bake is due under a gate's hold", { ...held, wave: { ...wave, bakeMs: HOUR } }, { do: "wait" }],
  [
    "a gate holds for another reason",
    { ...held, gates: { data_flow: { is: "hold", reason: "x" } } },
    { do: "hold_gate" },
  ],
  ["a gate no longer holds", { ...held, gates: {} }, { do: "lift_gate", gate: "data_flow" }],
  ["a gate waits although every host has failed", { gates: waiting, healthy: 0, isLost: true }, { do: "end" }],
])("decides the next step of a wave when %s", (_name, change, decision) => {
  expect(decideWave({ ...facts, ...change })).toMatchObject(decision);
});
