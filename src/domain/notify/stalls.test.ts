import { expect, test } from "vitest";
import { findStalls, type StallFacts } from "./find-stalls.ts";
import { followStalls, type OpenStall } from "./stalls.ts";

type Facts = Partial<StallFacts>;
const WELL: StallFacts = {
  outage: undefined,
  failing: [],
  git: undefined,
  withheld: [],
  broken: [],
  blocked: [],
  restore: undefined,
  rollouts: [],
};

/** Checks every 15 s through phases of some minutes each. In a phase with `null`, no server runs. */
function notified(...phases: [minutes: number, facts: Facts | null][]): string[] {
  let [open, nowMs] = [[] as OpenStall[], 0];
  const all: string[] = [];
  for (const [minutes, facts] of phases)
    for (let check = 0; check < minutes * 4; check += 1, nowMs += 15_000) {
      if (facts === null) continue;
      const changes = followStalls(open, findStalls({ ...WELL, ...facts }), nowMs);
      all.push(...changes.started.map(({ cause }) => `+${cause}`), ...changes.ended.map(({ cause }) => `-${cause}`));
      ({ open } = changes);
    }
  return all;
}

const DOWN: Facts = { outage: "temporal_unavailable" };
const ONCE = ["+temporal_unavailable", "-temporal_unavailable"];
const rollout = (it: Partial<StallFacts["rollouts"][number]>): Facts => ({
  rollouts: [
    { fleet: "edge", n: 1, state: "running", reason: "", holds: {}, executorProblem: null, artifacts: null, ...it },
  ],
});
const entry = { at: "", by: "system", reason: "" };

test("a brief outage notifies no one, even on both sides of a long shutdown", () =>
  expect(notified([0.75, DOWN], [600, null], [0.75, DOWN], [5, {}])).toEqual([]));

test("an outage that flaps, changes its look and spans a shutdown is one outage", () =>
  expect(notified([5, DOWN], [0.5, {}], [5, { outage: "no_worker" }], [60, null], [5, DOWN], [5, {}])).toEqual(ONCE));

test("a second outage is notified again", () =>
  expect(notified([5, DOWN], [5, {}], [5, DOWN], [5, {}])).toEqual([...ONCE, ...ONCE]));

test("a rollout that waits because of an outage is not notified as well", () => {
  const preparing = rollout({ state: "preparing" });
  expect(notified([60, { ...DOWN, ...preparing }], [2, preparing], [5, {}])).toEqual(ONCE);
});

test.each<[Facts, string[]]>([
  [{ failing: [{ type: "reconcile" }] }, ["+workflows_failing", "-workflows_failing"]],
  [rollout({ state: "preparing" }), ["+rollout_waiting", "-rollout_waiting"]],
  [rollout({ executorProblem: "no secret" }), ["+rollout_waiting", "-rollout_waiting"]],
  [rollout({ artifacts: { lost: true } }), ["+rollout_waiting", "-rollout_waiting"]],
  [rollout({ artifacts: { lost: false } }), []],
  [rollout({ state: "paused", holds: { approval_timeout: entry } }), ["+rollout_held", "-rollout_held"]],
  [rollout({ state: "paused", holds: { threshold: entry } }), []],
  [{ broken: ["a", "b"] }, ["-fleet_broken", "-fleet_broken"]],
  [{ blocked: ["a"] }, ["-change_held"]],
  [{ restore: "detected" }, ["-restore_detected"]],
  [{ restore: "checking" }, []],
])("%j for an hour notifies %j", (facts, expected) => expect(notified([60, facts], [5, {}])).toEqual(expected));

test("a restart does not postpone the notification of a failing Git sync", () => {
  const failedAt = (minute: number) =>
    ({ git: { errorCode: "sync_failed", checkedAt: new Date(minute * 60_000) } }) as Facts;
  const restart: Parameters<typeof notified> = [
    [3, failedAt(0)],
    [2, null],
    [0.5, { ...failedAt(2), outage: "no_worker" }],
  ];
  expect(notified(...restart)).toEqual([]);
  expect(notified(...restart, [0.25, failedAt(5.5)])).toEqual(["+sync_failed"]);
});
