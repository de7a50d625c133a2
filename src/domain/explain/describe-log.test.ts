import { expect, it } from "vitest";
import { describeLog, type LogKind } from "./describe-log.ts";

it.each<[LogKind, Record<string, unknown>, string, string | null]>([
  ["state", { from: "running", to: "paused", reason: "threshold: 25 failed" }, "paused: threshold: 25 failed", null],
  ["hold", { hold: "operator", isSet: true, by: "ana", reason: "db on fire" }, "paused (operator): db on fire", "ana"],
  ["hold", { hold: "threshold", isSet: false, by: "system" }, "pause cleared (threshold)", "system"],
  ["wave", { k: 0, wave: "canary", to: "running", size: 1 }, "wave canary: running, 1 host", null],
  ["wave", { k: 1, wave: "rest", to: "skipped", size: 0 }, "wave rest: skipped", null],
  [
    "control",
    { control: "approve", wave: "10%", by: "ana", outcome: "accepted", reason: "canary fine" },
    "ana: approve wave 10%: canary fine",
    "ana",
  ],
  ["control", { control: "pause", by: "ana", outcome: "accepted", changed: false }, "ana: pause (no change)", "ana"],
  [
    "control",
    { control: "approve", by: "temporal-signal", claimed: "lee", outcome: "refused", because: "no wave waits" },
    "temporal-signal (unverified sender: lee): approve refused: no wave waits",
    "temporal-signal",
  ],
  [
    "host",
    { host: "us-web-101", phase: "failed", failureClass: "preflight", error: "ended with 1" },
    "us-web-101 failed (preflight): ended with 1",
    null,
  ],
  ["host", { host: "b", phase: "succeeded", direction: "back" }, "b succeeded in the rollback", null],
  ["state", {}, "?", null],
])("describes a log row of kind %s with the data %j as: %s", (kind, data, says, by) => {
  expect(describeLog(kind, data)).toEqual({ says, by });
});
