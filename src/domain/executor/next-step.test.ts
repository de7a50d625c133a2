import { describe, expect, test } from "vitest";
import { executorDelayMs, nextStep, type JobFacts, type TargetFacts } from "./next-step.ts";

const job = (more: Partial<JobFacts>): JobFacts => ({
  state: "waiting",
  launchedMs: null,
  deadlineMs: null,
  cancelledMs: null,
  awaitsResults: false,
  nextMs: null,
  tries: 0,
  ...more,
});
const NEEDED: TargetFacts = { isNeeded: true, isWithdrawn: false };
const DONE: TargetFacts = { isNeeded: false, isWithdrawn: false };
const WITHDRAWN: TargetFacts = { isNeeded: false, isWithdrawn: true };
const DAY = 24 * 3_600_000;
const at = (facts: Partial<JobFacts>, targets: TargetFacts[], nowMs: number) =>
  nextStep(job(facts), targets, nowMs, 60);

describe("the next step of a job [V42]", () => {
  const running = { state: "running", launchedMs: 0, deadlineMs: 1_000 } as const;
  test.each<[string, Partial<JobFacts>, TargetFacts[], number, object]>([
    ["launches a waiting job", {}, [NEEDED], 0, { do: "launch" }],
    [
      "polls for results past the timeout if the job has ended in AWX",
      { ...running, awaitsResults: true },
      [NEEDED],
      2_000,
      { do: "look" },
    ],
    ["waits for the backoff after a failed launch", { nextMs: 10, tries: 1 }, [NEEDED], 5, { do: "wait", untilMs: 10 }],
    ["launches again when the backoff has ended", { nextMs: 10, tries: 1 }, [NEEDED], 10, { do: "launch" }],
    ["drops a waiting job that no host needs", {}, [WITHDRAWN, DONE], 0, { do: "drop" }],
    [
      "searches for the job while its launch request may be in transit",
      { state: "launching", launchedMs: 0 },
      [NEEDED],
      59,
      { do: "find", otherwise: "wait" },
    ],
    [
      "launches again if the job is not found after the grace period",
      { state: "launching", launchedMs: 0 },
      [NEEDED],
      60,
      { do: "find", otherwise: "relaunch" },
    ],
    [
      "drops a job that is not found and no longer needed",
      { state: "launching", launchedMs: 0 },
      [WITHDRAWN],
      60,
      { do: "find", otherwise: "drop" },
    ],
    ["polls a running job", running, [NEEDED], 10, { do: "look" }],
    ["waits until the next poll is due", { ...running, nextMs: 20 }, [NEEDED], 10, { do: "wait", untilMs: 20 }],
    [
      "cancels a withdrawn job without waiting for the next poll",
      { ...running, nextMs: 20 },
      [WITHDRAWN, DONE],
      10,
      { do: "cancel", because: "withdrawn" },
    ],
    [
      "waits for the backoff after a failed cancel request",
      { ...running, nextMs: 20, tries: 1 },
      [WITHDRAWN],
      10,
      { do: "wait", untilMs: 20 },
    ],
    [
      "does not cancel a job that another host still needs",
      { ...running, nextMs: 20 },
      [WITHDRAWN, NEEDED],
      10,
      { do: "wait", untilMs: 20 },
    ],
    ["lets the job finish when all hosts have the version", running, [DONE, DONE], 10, { do: "look" }],
    ["cancels a job that exceeds its timeout", running, [NEEDED], 1_000, { do: "cancel", because: "too_long" }],
    ["polls a job that is already canceled", { ...running, cancelledMs: 5 }, [WITHDRAWN], 1_000, { do: "look" }],
    ["drops an unneeded job a day after its deadline", running, [WITHDRAWN], 1_000 + DAY, { do: "drop" }],
    [
      "drops an unneeded job a day after an unconfirmed launch",
      { state: "launching", launchedMs: 0 },
      [DONE],
      DAY,
      { do: "drop" },
    ],
    [
      "never drops a job that a host still needs",
      running,
      [NEEDED],
      1_000 + DAY,
      { do: "cancel", because: "too_long" },
    ],
    ["does nothing more for a job that has ended", { state: "ended" }, [NEEDED], 0, { do: "over" }],
  ])("%s", (_name, facts, targets, nowMs, step) => {
    expect(at(facts, targets, nowMs)).toEqual(step);
  });
});

test("retries back off as long as the remote asks, up to five minutes", () => {
  expect([1, 2, 3, 4, 5, 50].map((tries) => executorDelayMs(tries, null))).toEqual([5e3, 1e4, 2e4, 4e4, 6e4, 6e4]);
  expect(executorDelayMs(1, 90_000)).toBe(90_000);
  expect(executorDelayMs(1, 1)).toBe(5_000);
  expect(executorDelayMs(1, 1e9)).toBe(300_000);
});
