import { expect, test } from "vitest";
import { chooseRelease, type ChangeFacts, type FleetFacts } from "./choose-release.ts";

const [GOOD, DESIRED] = ["0.161.0", "0.162.0"];
const release = (version: string) => ({ distribution: "otelcol-contrib", version });
const HOLD = { at: "2026-01-01T00:00:00Z", by: "ada", reason: "" };

const EMPTY: FleetFacts = {
  name: "edge",
  desired: release(DESIRED),
  executor: { name: "updater", carrier: "updater" },
  isCompared: true,
  changeKey: "k2",
  plannedKey: "k2",
  held: null,
  lastGood: null,
  newest: null,
  catchUp: null,
  isRestoring: false,
};
const rollout = (change: Partial<ChangeFacts> = {}): { newest: ChangeFacts } => ({
  newest: {
    n: 2,
    wantedKey: "k2",
    version: DESIRED,
    state: "running",
    holds: {},
    ending: null,
    movesVersion: true,
    needsApproval: false,
    ...change,
  },
});
const good = { lastGood: release(GOOD) };
const paused = { state: "paused", holds: { operator: HOLD } } as const;
const earlier = { wantedKey: "k1", version: GOOD, state: "succeeded" } as const;

test.each<[string, Partial<FleetFacts>, string | undefined, string | undefined]>([
  ["a new fleet", {}, DESIRED, undefined],
  ["its first rollout runs", rollout(), DESIRED, undefined],
  ["a rollout has succeeded", { lastGood: release(DESIRED), ...rollout({ state: "succeeded" }) }, DESIRED, undefined],
  ["a later rollout runs", { ...good, ...rollout() }, GOOD, undefined],
  ["a later rollout is paused", { ...good, ...rollout(paused) }, GOOD, undefined],
  ["a later rollout has failed", { ...good, ...rollout({ state: "failed" }) }, GOOD, undefined],
  ["a change waits to be planned", { ...good, plannedKey: "k1", ...rollout(earlier) }, GOOD, undefined],
  ["a change needed no rollout", { ...good, ...rollout(earlier) }, DESIRED, undefined],
  [
    "a change of the failed version needed no rollout",
    { ...good, ...rollout({ wantedKey: "k1", state: "failed" }) },
    GOOD,
    undefined,
  ],
  [
    "the last success was another distribution",
    { lastGood: { distribution: "otelcol", version: GOOD }, ...rollout() },
    DESIRED,
    undefined,
  ],
  [
    "a configuration change of the good version is paused",
    { lastGood: release(DESIRED), ...rollout({ ...paused, movesVersion: false }) },
    DESIRED,
    undefined,
  ],
  ["a rollout of the good version is paused", { lastGood: release(DESIRED), ...rollout(paused) }, DESIRED, "blocked"],
  ["its first rollout is paused", rollout(paused), DESIRED, "blocked"],
  ["its first rollout is being aborted", rollout({ ending: "abort" }), DESIRED, "blocked"],
  ["its first rollout was aborted", rollout({ state: "aborted" }), DESIRED, "blocked"],
  ["its first rollout has failed", rollout({ state: "failed" }), DESIRED, "blocked"],
  ["its first rollout was rolled back", rollout({ state: "rolled_back" }), DESIRED, "blocked"],
  ["its first rollout needs an approval", rollout({ needsApproval: true }), DESIRED, "blocked"],
  [
    "its first rollout was rolled back to a version with an archive",
    rollout({ state: "rolled_back", ranBefore: GOOD }),
    GOOD,
    undefined,
  ],
  [
    "its catch-up exceeded its threshold",
    { catchUp: { holds: { threshold: HOLD }, ending: null } },
    DESIRED,
    undefined,
  ],
  ["its catch-up is paused", { catchUp: { holds: { operator: HOLD }, ending: null } }, DESIRED, "blocked"],
  ["its catch-up is being aborted", { catchUp: { holds: {}, ending: "abort" } }, DESIRED, "blocked"],
  [
    "only the desired release is revoked",
    { ...good, ...rollout({ holds: { revoked: HOLD } }), catchUp: { holds: { revoked: HOLD }, ending: null } },
    GOOD,
    undefined,
  ],
  ["a restore is not finished", { isRestoring: true }, DESIRED, "blocked"],
  ["Git dropped its version choice", { held: { n: null, because: "dropped" } }, DESIRED, "blocked"],
  ["the applied commit is not planned", { isCompared: false }, undefined, "pending"],
  ["it names no version", { desired: undefined }, undefined, "no_version"],
  ["it has an external executor", { executor: { name: "awx", carrier: "job" } }, undefined, "unsupported"],
  ["its executor is missing", { executor: { name: "awx", carrier: "none" } }, undefined, "unsupported"],
])("chooses the version and the stop for a fleet's first installs: %s", (_name, facts, version, stop) => {
  const chosen = chooseRelease({ ...EMPTY, ...facts });
  expect([chosen.release?.version, chosen.stop?.state]).toEqual([version, stop]);
});
