import { expect, it } from "vitest";
import { needsOf, type NeedFacts } from "./overview.ts";

const since = new Date("2026-11-29T02:08:00Z");
const none: NeedFacts = {
  rollouts: [],
  git: { state: "ok", message: null, applied: "a", since: null },
  held: [],
  depots: [],
  artifacts: [],
};
const rollout = { fleet: "edge", n: 9, reason: "threshold: 25 failed", since, approval: null, wave: null };

it("the overview lists nothing when everything is healthy", () => {
  const running = { ...rollout, state: "running" };
  const well = { nodeId: "depot-1", since: null, error: null, badDisks: 0 };
  const copies = { name: "x", word: "replicated", since };
  expect(needsOf({ ...none, rollouts: [running], depots: [well], artifacts: [copies] })).toEqual([]);
});

it("the overview sorts its items by severity, and the oldest first within a kind", () => {
  const needs = needsOf({
    rollouts: [
      { ...rollout, state: "waiting_approval", approval: "two_person", wave: "10%" },
      { ...rollout, n: 2, state: "paused", since: new Date(since.getTime() + 1) },
      { ...rollout, state: "paused" },
    ],
    git: {
      state: "error",
      message: "the revision 4be1c02 has 2 errors; the snapshot before stays in force",
      applied: "91d07aabb",
      since,
    },
    held: [{ fleet: "dmz", because: "ana aborted #7", at: new Date("2026-11-28T02:00:00Z"), n: 7 }],
    depots: [
      { nodeId: "depot-3", since, error: "timeout", badDisks: 0 },
      { nodeId: "depot-1", since: null, error: null, badDisks: 1 },
    ],
    artifacts: [
      { name: "otelcol 0.162.0", word: "degraded", since },
      { name: "otelcol 0.161.0", word: "lost", since },
    ],
  });
  expect(needs.map(({ kind, subject }) => `${kind} ${subject}`)).toEqual([
    "artifact_lost otelcol 0.161.0",
    "rollout_paused edge/9",
    "rollout_paused edge/2",
    "approval edge/9",
    "git_error git",
    "held dmz",
    "depot_silent depot-3",
    "artifact_degraded otelcol 0.162.0",
    "depot_disk depot-1",
  ]);
  expect(needs.map(({ says }) => says)).toMatchInlineSnapshot(`
    [
      "lost: no depot has this artifact, so hosts cannot download it",
      "paused: threshold: 25 failed",
      "paused: threshold: 25 failed",
      "waiting for approval of wave "10%" (two operators)",
      "the revision 4be1c02 has 2 errors; 91d07aa stays applied",
      "blocked: the desired state is not being rolled out, because ana aborted #7",
      "unreachable: timeout",
      "has too few copies",
      "1 disk is unhealthy",
    ]
  `);
});
