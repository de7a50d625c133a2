import { expect, test } from "vitest";
import type { GatePrediction } from "../api-schemas/gate-prediction.ts";
import { shareOf } from "../gitops/share.ts";
import { predictFailure } from "./predict-failure.ts";

const waves = [{ hosts: [] }, { hosts: ["a"] }, { hosts: ["b", "c", "d"] }];
const says = (verdict: GatePrediction["verdict"]): GatePrediction => ({ verdict, reason: "", declarations: [] });

test.each([
  ["the canary", ["a"], says("unknown"), "fail", "f"],
  ["the canary, without a gate", ["a"], undefined, "fail", "f"],
  ["a canary that would be reverted", ["a"], says("revert"), "fail", "f"],
  ["as many hosts as may fail", ["b"], says("clear"), "fail", undefined],
  ["more hosts than may fail", ["b", "c"], says("clear"), "fail", "f"],
  ["a host behind the gate's stop", ["b"], says("revert"), undefined, undefined],
  ["a canary behind a hold", ["a"], { ...says("hold"), isBeforeRestart: true }, undefined, undefined],
])("a variable is missing on %s", (_, names, gate, verdict, stoppedBy) => {
  const hosts = names.map((host) => ({ host, hostName: host }));
  const unresolved = [{ reference: "${env:TENANT}", count: hosts.length, hosts }];
  const it = predictFailure({ fleet: "f", waves, ...(gate && { gate }) }, unresolved, {
    wave: shareOf(1),
    rollout: null,
  });
  expect([it.gate?.verdict, it.stoppedBy]).toEqual([verdict, stoppedBy]);
});
