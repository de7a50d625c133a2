/** Tests attempts that AWX or a webhook carries out. They go through `evaluateAttempt`, as in the engine. */
import { describe, expect, test } from "vitest";
import { CONFIG_STATUS, type CollectorFacts, type Evidence, type HandoverFacts } from "./attempt-facts.ts";
import { evaluateAttempt } from "./evaluate-attempt.ts";
import { isWithdrawable } from "./evaluate-handover.ts";
import type { OfferPart } from "../phases.ts";

const NOW = 1_000_000_000;
const timing = { healthWaitMs: 10_000, targetTimeoutMs: 60_000, targetMaxTimeMs: null };

const handover = (more: Partial<HandoverFacts> = {}): HandoverFacts => ({
  type: "awx",
  executor: "awx",
  state: "handed",
  name: "job 42",
  handedMs: NOW - 10_000,
  deadlineMs: NOW + 600_000,
  endedMs: null,
  error: "",
  ...more,
});
const collector = (more: Partial<CollectorFacts> = {}): CollectorFacts => ({
  connected: true,
  version: "0.161.0",
  healthy: true,
  healthySinceMs: NOW - 500_000,
  unhealthyComponents: [],
  lastSeenMs: NOW,
  lastError: "",
  configHash: "aa",
  configStatus: CONFIG_STATUS.applied,
  configError: "",
  ...more,
});
type Change = {
  handover?: Partial<HandoverFacts>;
  collector?: Partial<CollectorFacts>;
  nowMs?: number;
  deadlineMs?: number;
  toConfig?: string;
  direction?: "forward" | "take_back";
};
const evidence = (change: Change = {}): Evidence => ({
  target: {
    fromVersion: "0.161.0",
    toVersion: "0.162.0",
    fromConfig: change.toConfig === undefined ? null : "aa",
    toConfig: change.toConfig ?? null,
    unhealthyBefore: [],
  },
  attempt: {
    phase: change.direction === "take_back" ? "rolling_back" : "offered",
    direction: "forward",
    part: "package" satisfies OfferPart,
    sinceMs: NOW - 20_000,
    deadlineMs: change.deadlineMs ?? NOW + 40_000,
    offeredMs: NOW - 20_000,
    hostAttemptNanos: null,
    percent: 0,
    steps: [],
    healthFromMs: null,
    silentFromMs: null,
    failureClass: null,
    error: "",
    takenNanos: [],
  },
  offer: {
    direction: change.direction ?? "forward",
    packagesHash: null,
    sent: true,
    handover: handover(change.handover),
  },
  collector: collector(change.collector),
  // The updater's conflicting status must be ignored, because another executor installs the version.
  updater: {
    attempt: null,
    packageStatus: {
      allPackagesHash: "",
      status: "install_failed",
      version: "",
      offeredVersion: "0.162.0",
      error: "install: no",
      percent: null,
    },
  },
  timing,
  nowMs: change.nowMs ?? NOW,
});

describe("only the collector's report completes a handover [U56][V41]", () => {
  test.each<[string, Partial<HandoverFacts>]>([
    ["a job that runs", {}],
    ["a job that ended well", { endedMs: NOW - 1_000 }],
    ["a job that failed meanwhile", { state: "failed", error: "job 42 of awx ended failed" }],
    ["a job that was never launched", { state: "waiting", name: null }],
  ])("with %s, the health wait begins when the collector reports the version", (_name, more) => {
    expect(evaluateAttempt(evidence({ handover: more, collector: { version: "0.162.0" } }))).toMatchObject({
      phase: "health_wait",
    });
  });

  test("a successful job only moves the deadline", () => {
    const seen = evaluateAttempt(evidence({ handover: { endedMs: NOW - 1_000 } }));
    expect(seen).toEqual({ phase: "offered", deadlineMs: NOW + 59_000, progress: true });
    expect(evaluateAttempt(evidence({ handover: { endedMs: NOW - 1_000 }, deadlineMs: NOW + 59_000 }))).toBeUndefined();
  });

  test("a new configuration is offered once the collector reports the version", () => {
    const at = evidence({ toConfig: "bb", collector: { version: "0.162.0" }, handover: { endedMs: NOW } });
    expect(evaluateAttempt(at)).toMatchObject({
      phase: "offered",
      part: "config",
      open: { kind: "config", config: "bb" },
    });
  });
});

test("a failed job ends the attempt at once, with the executor failure class", () => {
  const at = evidence({ handover: { state: "failed", error: "job 42 of awx ended failed" } });
  expect(evaluateAttempt(at)).toMatchObject({
    phase: "failed",
    failureClass: "executor",
    error: expect.stringMatching(/^executor: (?=.*42)(?=.*awx).*failed/) as string,
    close: "failed",
  });
});

describe("deadlines", () => {
  test("a running job extends the deadline by its own timeout, even if it is first evaluated late", () => {
    const late = { deadlineMs: NOW - 1 };
    expect(evaluateAttempt(evidence(late))).toMatchObject({ phase: "offered", deadlineMs: NOW + 660_000 });
    const over = evidence({ ...late, nowMs: NOW + 660_000 });
    expect(evaluateAttempt(over)).toMatchObject({ phase: "failed", failureClass: "timeout", withdraw: true });
  });

  test("if nothing is handed over by the deadline, the blocker is the cause", () => {
    const at = evidence({
      handover: {
        state: "waiting",
        name: null,
        handedMs: null,
        deadlineMs: null,
        error: "the executor awx did not answer: ECONNREFUSED",
      },
      deadlineMs: NOW,
    });
    expect(evaluateAttempt(at)).toMatchObject({
      phase: "failed",
      failureClass: "executor",
      error: "executor: the executor awx did not answer: ECONNREFUSED",
      withdraw: true,
    });
  });

  test("an accepted request gets the policy's timeout", () => {
    const taken = { type: "webhook", name: null, deadlineMs: null, endedMs: NOW } as const;
    expect(evaluateAttempt(evidence({ handover: taken }))).toMatchObject({ deadlineMs: NOW + 50_000 });
    const over = evidence({ handover: taken, nowMs: NOW + 50_000 });
    expect(evaluateAttempt(over)).toMatchObject({
      failureClass: "timeout",
      error: expect.stringMatching(/^timeout: .*awx.*0\.161\.0/) as string,
    });
  });
});

test("a revert that fails in the executor is reported as a failed revert", () => {
  const at = evidence({ toConfig: "bb", direction: "take_back", handover: { state: "failed", error: "no" } });
  expect(evaluateAttempt({ ...at, collector: collector({ version: "0.162.0" }) })).toMatchObject({
    phase: "failed",
    failureClass: "rollback_failed",
  });
});

test("a handover can be withdrawn until its job ends or its webhook request is accepted", () => {
  expect(isWithdrawable(null)).toBe(true);
  expect(isWithdrawable(handover())).toBe(true);
  expect(isWithdrawable(handover({ endedMs: NOW }))).toBe(false);
  expect(isWithdrawable(handover({ type: "webhook" }))).toBe(false);
  expect(isWithdrawable(handover({ type: "webhook", state: "waiting" }))).toBe(true);
});
