import { expect, test } from "vitest";
import { changesBetween, settingsOf } from "../rollout/plan/config-changes.ts";
import { arrivals, newEntries } from "./ancestry.ts";
import { outcomeOfSettings, linePairSum } from "./change-outcome.ts";
import { countHosts, progressOf, type FleetFacts, type FleetRollout } from "./fleet-progress.ts";

const settings = (tree: object) => settingsOf(tree, (text) => text);
const entry = (commit: string, ...parents: string[]) => ({ commit, parents, author: "", subject: "" });
const sum = (text: string) => linePairSum(new TextEncoder().encode(text));

test.each([
  [{ a: 2, list: [1, 2, 3], other: 1 }, "kept"],
  [{ a: 2, list: [1] }, "partial"],
  [{ a: 3, list: [1] }, "replaced"],
  [{ a: 1, list: [1, 3] }, "reverted"],
])("with the current settings %j, a commit's change counts as %s", (now, outcome) => {
  const changes = changesBetween(settings({ a: 1, list: [1] }), settings({ a: 2, list: [1, 2] }));
  expect(outcomeOfSettings(changes, settings(now))).toBe(outcome);
});

test("linePairSum changes equally for the same edit on two hosts, and detects reordered lines", () => {
  expect(sum("h1\nx\na\n") - sum("h1\nx\nb\n")).toBe(sum("h2\nx\na\n") - sum("h2\nx\nb\n"));
  expect(sum("x\na\nb\ny\n")).not.toBe(sum("x\nb\na\ny\n"));
});

test("a merge needs the history of both parents, and brings its side branch", () => {
  const fetched = [entry("merge", "old", "side"), entry("side", "old"), entry("old", "beyond")];
  const known = new Map([["old", ["beyond"]]]);
  expect(newEntries(known, "merge", fetched.slice(0, 1)).hasGap).toBe(true);
  expect(newEntries(known, "merge", fetched)).toEqual({ entries: fetched.slice(0, 2), hasGap: false });
  const graph = new Map(fetched.map(({ commit, parents }) => [commit, parents]));
  expect(Object.fromEntries(arrivals(graph, ["old", "merge"]))).toMatchObject({ old: "old", side: "merge" });
});

test("a host that reports the change is not updated while its attempt is open or has failed", () => {
  const host = { hasChange: true, connected: true, leftCode: null };
  const hosts = (["open", "failed", "none"] as const).map((attempt) => ({ ...host, attempt }));
  expect(countHosts(hosts)).toEqual({ total: 3, updated: 1, pending: 1, failed: 1, offline: 0 });
});

test("hosts that have left count only if no other host remains", () => {
  const live = { hasChange: true, connected: true, attempt: "none", leftCode: null } as const;
  const gone = { ...live, hasChange: false, connected: false, hasLeft: true };
  expect(countHosts([live, gone, gone])).toMatchObject({ total: 1, updated: 1 });
  expect(countHosts([{ ...gone, hasChange: true }, gone])).toMatchObject({ total: 1, updated: 1 });
  expect(countHosts([gone, gone])).toMatchObject({ total: 2, offline: 2 });
});

const rollout = (more: Partial<FleetRollout>): FleetRollout => ({
  fleet: "edge",
  n: 1,
  commit: "c",
  state: "running",
  reason: "",
  holds: {},
  ending: null,
  isChosen: false,
  isUndone: false,
  isCurrent: true,
  generation: 2,
  baselineGeneration: 1,
  baselineCommit: "b",
  ...more,
});

test.each<[string, Partial<FleetFacts>]>([
  ["pending", { plan: "due" }],
  ["pending", { plan: "queued", carriers: [rollout({ state: "superseded" })] }],
  ["pending", { carriers: [rollout({ ending: "supersede" })] }],
  ["stopped", { plan: "queued", blockedBy: "the version choice was dropped" }],
  ["stopped", { carriers: [rollout({ ending: "rollback" })] }],
  ["stopped", { carriers: [rollout({ state: "failed" })] }],
  ["rolling_out", { carriers: [rollout({ state: "aborted" }), rollout({ n: 2 })] }],
  ["rolling_out", { outcome: "replaced", plan: "queued", own: { rollout: rollout({}), isComplete: false } }],
  ["superseded", { outcome: "partial", own: { rollout: rollout({ state: "succeeded" }), isComplete: false } }],
  ["rolled_out", { outcome: "replaced", own: { rollout: rollout({ state: "succeeded" }), isComplete: true } }],
])("a fleet whose hosts all report the change can be %s (%#)", (state, more) => {
  const hosts = { ...countHosts([]), total: 2, updated: 2 };
  const idle = { carriers: [], own: undefined, open: undefined, catchUp: undefined, blockedBy: null, nextN: 3 };
  expect(progressOf({ fleet: "edge", outcome: "kept", plan: "planned", hosts, ...idle, ...more }).state).toBe(state);
});
