import { expect, test } from "vitest";
import { Agenda } from "./agenda.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** Hosts `a` and `b` were evaluated at time 0, and `b` has a deadline. */
function settled(): Agenda {
  const agenda = new Agenda({ stepsMs: 1_000, sweepMs: 4_000 });
  agenda.beginSweep(0);
  agenda.setInFlight(["a", "b"], 0, true);
  expect(agenda.take(0)).toEqual(["a", "b"]);
  agenda.schedule("a", NEVER);
  agenda.schedule("b", 3_000);
  return agenda;
}

test("only a host that reported or whose timer is due is evaluated", () => {
  const agenda = settled();
  expect([agenda.nextMs, agenda.take(100)]).toEqual([3_000, []]);
  agenda.hear({ scope: "progress", hosts: ["a", "of another rollout"] }, 200);
  expect([agenda.take(200), agenda.take(2_999), agenda.take(3_000)]).toEqual([["a"], [], ["b"]]);
});

test("step reports and new offers are evaluated in batches, and a status report immediately", () => {
  const agenda = settled();
  agenda.hear({ scope: "step", hosts: ["a"] }, 100);
  agenda.hear({ scope: "step", hosts: ["b"] }, 900);
  agenda.setInFlight(["a", "b", "c"], 950, false);
  agenda.hear({ scope: "status", hosts: ["b"] }, 1_000);
  expect([agenda.take(1_000), agenda.nextMs, agenda.take(1_100)]).toEqual([["b"], 1_100, ["a", "c"]]);
});

test("a report that arrives while its host is being evaluated makes it due again", () => {
  const agenda = settled();
  expect(agenda.take(3_000)).toEqual(["b"]);
  agenda.hear({ scope: "status", hosts: ["b"] }, 3_010);
  agenda.schedule("b", 9_000);
  expect(agenda.take(3_020)).toEqual(["b"]);
});

test("a host that is no longer in flight is removed", () => {
  const agenda = settled();
  agenda.schedule("a", null);
  agenda.setInFlight([], 100, false);
  agenda.hear({ scope: "status", hosts: ["a", "b"] }, 200);
  expect([agenda.size, agenda.take(3_000)]).toEqual([0, []]);
});

test("a sweep is due at the start, on demand and periodically, at a longer interval for many hosts", () => {
  expect(new Agenda({ stepsMs: 0, sweepMs: NEVER }).isSweepDue(0)).toBe(true);
  const agenda = settled();
  expect([agenda.isSweepDue(3_999), agenda.isSweepDue(4_000)]).toEqual([false, true]);
  agenda.sweepNow();
  expect(agenda.isSweepDue(1)).toBe(true);
  for (const [hosts, everyMs] of [
    [1_000, 10_000],
    [10_000, 60_000],
  ] as const) {
    agenda.setInFlight(
      Array.from({ length: hosts }, (_, i) => String(i)),
      0,
      true,
    );
    agenda.beginSweep(0);
    expect([agenda.isSweepDue(everyMs - 1), agenda.isSweepDue(everyMs)]).toEqual([false, true]);
  }
});
