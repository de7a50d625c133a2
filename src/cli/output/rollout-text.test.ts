/** Golden files for the text of a rollout. */
import { expect, test } from "vitest";
import type { z } from "zod";
import type { rolloutDetail, target } from "../../domain/api-schemas/rollout.ts";
import { groupCauses, type EndCount } from "../../domain/explain/explain-groups.ts";
import { countHosts } from "../../domain/explain/rollout-status.ts";
import { noCounts } from "../../domain/rollout/phases.ts";
import { sampleProblem } from "../../../test/support/rows/problem-samples.ts";
import { statusText } from "./status-text.ts";
import { fullRolloutText, pauseLines, rolloutText, targetTable } from "./rollout-text.ts";
import { frame, logEntry } from "./watch-text.ts";

const golden = (name: string, text: string) => expect(`${text}\n`).toMatchFileSnapshot(`../golden/${name}.txt`);
type Detail = z.output<typeof rolloutDetail>;

const end = (over: Partial<EndCount>): EndCount => ({
  phase: "failed",
  direction: "forward",
  failureClass: null,
  code: null,
  count: 1,
  example: "",
  hosts: ["edge-1"],
  ...over,
});
const ENDS: EndCount[] = [
  end({ phase: "cancelled", code: "updater_missing", count: 2, hosts: ["edge-8", "edge-9"] }),
  end({ phase: "cancelled", code: "moved", hosts: ["edge-11"] }),
  end({
    phase: "rolled_back",
    failureClass: "health",
    count: 7,
    example: "health: 3 of 3 checks failed",
    hosts: ["edge-1", "edge-2", "edge-3", "edge-4", "edge-5", "edge-6"],
  }),
  end({ failureClass: "timeout", example: "timeout: no progress in offered until the deadline", hosts: ["edge-12"] }),
  end({ direction: "back", phase: "cancelled", code: "no_way_back", hosts: ["edge-10"] }),
];

const counted = (some: Partial<Detail["counts"]>) => ({
  counts: { ...noCounts(), ...some },
  hosts: countHosts({ counts: some }),
});
const NUMBERS = { offline: 0, failures: 8, counted: 8, regressed: 0, unconfirmed: 0, back: 0 };
const hosts = { notBegun: 0, inFlight: 0, done: 8, noWayBack: 1 };
const wave = (
  k: number,
  name: string,
  state: Detail["waves"][number]["state"],
  approvals: Detail["waves"][number]["approvals"] = [],
): Detail["waves"][number] => ({
  k,
  name,
  approval: approvals.length > 0 ? "required" : "none",
  approvals,
  bakeMs: 0,
  state,
  size: 6,
  expected: 6,
  askedAt: null,
  approvalUntil: null,
  bakeUntil: null,
  startedAt: null,
  finishedAt: null,
  ...NUMBERS,
  allowed: null,
  ...counted({ succeeded: 3, rolled_back: 2 }),
});
const DETAIL: Detail = {
  fleet: "edge",
  n: 7,
  kind: "change",
  commit: "9fceb02d0ae598e95dc970b74767f19372d61af8",
  distribution: "otelcol-contrib",
  version: "0.162.0",
  rev: 7,
  state: "paused",
  since: "2026-11-29T02:14:07.123Z",
  by: "system",
  waitsFor: "person",
  reason: "threshold: 8 of 20 failed",
  next: { what: "an operator resumes, aborts or rolls back", at: null },
  holds: { threshold: { at: "2026-11-29T02:14:07.123Z", by: "system", reason: "8 of 20 failed" } },
  ending: null,
  endedBy: null,
  chosen: null,
  run: 1,
  wave: 1,
  waveName: "rest",
  waveCount: 2,
  total: 20,
  ...counted({ succeeded: 8, rolled_back: 7, failed: 1, cancelled: 4 }),
  substate: null,
  advice: { controls: ["resume"], primary: null },
  notRolledBack: 0,
  createdAt: "2026-11-29T02:00:00.000Z",
  startedAt: "2026-11-29T02:01:00.000Z",
  finishedAt: null,
  workflowId: "rollout/edge/7",
  temporalUrl: null,
  policy: "careful",
  healthWaitMs: 300_000,
  onThreshold: "pause",
  checksDataFlow: false,
  freezes: [],
  promotion: null,
  window: {
    open: false,
    opensAt: "2027-03-28T01:00:00.000Z",
    closesAt: "2027-03-28T03:00:00.000Z",
    says: "opens 2027-03-28 03:00+02:00 Europe/Berlin, closes 2027-03-28 05:00+02:00 Europe/Berlin",
    shift: "02:30 does not exist on 2027-03-28, the clocks go forward",
    hostTakesMs: null,
  },
  ...NUMBERS,
  allowed: 2,
  maxConcurrent: 5,
  from: [{ version: "0.161.0", hosts: 20 }],
  origin: { author: "kim", subject: "to 0.162.0" },
  inFlight: 0,
  inFlightUntil: null,
  waves: [
    wave(0, "canary", "ended", [{ principal: "ada", at: "2026-11-29T02:01:00.000Z", reason: "" }]),
    wave(1, "rest", "running"),
  ],
  controls: [
    {
      name: "resume",
      allowed: true,
      code: null,
      reason: null,
      needsReason: true,
      effect: "Resumes the rollout.",
      hosts,
    },
    {
      name: "approve",
      allowed: false,
      code: "control_conflict",
      reason: "no wave waits for an approval",
      needsReason: false,
      effect: "let the waiting wave start",
      hosts,
    },
  ],
  groups: groupCauses(ENDS, () => true),
  noWayBack: [{ code: "no_way_back", count: 1, hosts: ["edge-10"] }],
};
const TARGET: z.output<typeof target> = {
  host: "0190a000-0000-7000-8000-000000000007",
  hostName: "edge-7",
  ord: 6,
  wave: 1,
  fromVersion: "0.161.0",
  toVersion: "0.162.0",
  fromConfig: null,
  toConfig: null,
  wayBack: "yes",
  connected: true,
  runs: "0.161.0",
  phase: "pending",
  since: "2026-11-29T02:14:07.123Z",
  why: "the rollout is paused since 2026-11-29 02:14:07Z: threshold: 8 of 20 failed",
  next: null,
  waitsFor: "person",
  todo: "myrctl rollouts resume|abort|rollback edge/7 --reason …",
  attempts: [],
};

test("rollouts show: paused by its threshold, with causes and controls", () =>
  golden("rollout-paused", `${fullRolloutText(DETAIL)}\n\n${targetTable([TARGET])}`));

test("rollouts show: a successful rollout has no problems section", () =>
  golden(
    "rollout-well",
    rolloutText(
      {
        ...DETAIL,
        state: "succeeded",
        reason: "20 succeeded",
        window: null,
        next: null,
        holds: {},
        counts: { ...noCounts(), succeeded: 20 },
        groups: [],
        noWayBack: [],
      },
      undefined,
    ),
  ));

const PROBLEM = sampleProblem();
const CAUSE = `${PROBLEM.headline}; edge-1 was reverted`;
const STOPPED: Detail = {
  ...DETAIL,
  ...counted({ rolled_back: 1, pending: 19 }),
  problems: [PROBLEM],
  reason: CAUSE,
  wave: 0,
  holds: { threshold: { at: DETAIL.since, by: "system", reason: CAUSE } },
  groups: groupCauses([end({ failureClass: "data_flow", example: CAUSE })], () => true),
  noWayBack: [],
  services: {
    message:
      'Silent since the change: "audit" (logs), "billing" (logs) and 12 more. Sending less: "checkout" (logs -45%), "search" (logs -40%).',
    lost: ["audit", "billing"],
    hosts: 1,
    total: 20,
    items: Array.from({ length: 20 }, (_, i) => ({
      name: `service-${i}`,
      signal: "logs",
      state: "silent",
      label: "Silent",
      before: 5,
      after: 0,
      hosts: 1,
    })),
  },
  warnings: ["filter/noise", "filter/debug"].map(
    (id) =>
      `${id} also drops every log record without a severity; to keep those, add \`and log.severity_number != SEVERITY_NUMBER_UNSPECIFIED\`, or set match_undefined`,
  ),
  controls: DETAIL.controls.map((it) => ({
    ...it,
    effect:
      'Resumes the rollout. Clears: failure threshold. Failure counts reset to zero. Accepts as intended: 45% fewer logs. Accepts the loss of "audit" and "billing", which the request must name. Retries 1 reverted host. 19 hosts are pending.',
  })),
};
const WIDE = { columns: 120, rows: 40, paint: (_style: unknown, text: string) => text, isUnicode: true };
const overlong = (text: string): string[] => text.split("\n").filter((line) => line.length > 120);

test("describe rollout: a stopped canary", () => golden("rollout-stopped", rolloutText(STOPPED)));

test.each([
  ["describe in a pipe", rolloutText(STOPPED)],
  ["describe in a terminal", rolloutText(STOPPED, 120)],
  ["watch in a pipe", logEntry(STOPPED, DETAIL.since)],
  ["watch in a terminal", frame(STOPPED, { is: true, at: DETAIL.since }, WIDE).join("\n")],
])("%s fits a stopped canary into 30 lines of 120 columns, and gives its cause once", (_, text) => {
  expect(text.split("\n").length).toBeLessThanOrEqual(30);
  expect(overlong(text)).toEqual([]);
  expect(text.split(PROBLEM.headline)).toHaveLength(2);
  for (const fact of ["backend.example.com", "audit", "filter/noise", "filter/debug", "abort edge/7"])
    expect(text).toContain(fact);
});

test("a second pause stays visible beside the problem", () => {
  const operator = { at: DETAIL.since, by: "ana", reason: "disk alarm" };
  expect(rolloutText({ ...STOPPED, holds: { ...STOPPED.holds, operator } })).toContain("disk alarm");
});

test("a log repeats no detail of its previous entry, and truncates an endless word", () => {
  expect(logEntry(STOPPED, DETAIL.since, STOPPED)).not.toContain("\n");
  expect(overlong(logEntry({ ...DETAIL, reason: "x".repeat(500) }, DETAIL.since))).toEqual([]);
});

test("status fits one screen, and many faults hide no approval", () => {
  const problems = (["error", "waiting", "warning"] as const).flatMap((severity) =>
    Array.from({ length: 50 }, (_, i) => sampleProblem({ severity, subject: `${severity}-${i}` })),
  );
  const active = Array.from({ length: 100 }, () => STOPPED);
  const all = {
    at: DETAIL.since,
    severity: "error",
    summary: "50 problems.",
    problems,
    problemsTotal: 150,
    active,
    activeTotal: 100,
  } as const;
  const text = statusText(all);
  expect(text.split("\n").length).toBeLessThanOrEqual(40);
  expect(overlong(text)).toEqual([]);
  for (const fact of ["abort edge/7", "waiting-0", "45 more", "95 more", "--all"]) expect(text).toContain(fact);
  expect(statusText(all, 120, true).match(/Action:/g)).toHaveLength(150);
});

test("a revoked release pauses a rollout, but not its rollback", () => {
  const holds = { revoked: { at: DETAIL.createdAt, by: "ana", reason: "bad build" } };
  expect(pauseLines({ ...DETAIL, holds, ending: null })).toHaveLength(1);
  expect(pauseLines({ ...DETAIL, holds, ending: "rollback" })).toEqual([]);
});

test("rollouts show and watch print a wave's data flow for updated hosts and comparison hosts", () => {
  const none = { accepted: 0, sent: 0, failed: 0 };
  const figures = (accepted: number, sent: number, queueFill: number) => {
    return { traces: none, metrics: none, logs: { accepted, sent, failed: 0 }, queueFill, memoryBytes: 2 ** 26 };
  };
  const dataFlow = {
    counts: {
      checking: 0,
      passed: 0,
      suspect: 0,
      backend: 0,
      no_evidence: 2,
      regressed: 1,
      unfinished: 0,
      unconfirmed: 0,
    },
    updated: { hosts: 1, before: figures(80, 80, 0), after: figures(80, 0, 0.64) },
    others: { hosts: 9, before: figures(72_000, 72_000, 0), after: figures(71_000, 71_000, 0.001) },
    finding: "edge-1: logs sent by otlp_http fell from 80/s to 0/s",
  };
  const shown = { ...DETAIL, waves: DETAIL.waves.map((wave) => (wave.k === 0 ? { ...wave, dataFlow } : wave)) };
  const blocks = rolloutText(shown, undefined).split("\n\n");
  expect(blocks.find((block) => block.startsWith("Data flow"))).toMatchInlineSnapshot(`
    "Data flow (up to 5 minutes before the offer → the gate's last window):
      1 canary:  2 unchecked, 1 regressed
                 1 updated host: logs accepted 80/s → 80/s, sent 80/s → 0/s
                 1 updated host: queue 0% → 64%; memory 64 MiB → 64 MiB
                 9 other hosts: logs accepted 72k/s → 71k/s, sent 72k/s → 71k/s
                 9 other hosts: queue 0% → less than 1%; memory 64 MiB → 64 MiB
                 edge-1: logs sent by otlp_http fell from 80/s to 0/s"
  `);
  const look = { columns: 120, rows: 40, paint: (_style: unknown, text: string) => text, isUnicode: false };
  expect(frame(shown, { is: true, at: DETAIL.since }, look).join("\n")).toMatch(
    /sent 80\/s -> 0\/s\n.*queue.*\n.*72k\/s -> 71k\/s/,
  );
  // A short terminal keeps its last line.
  expect(frame(shown, { is: true, at: DETAIL.since }, { ...look, rows: 22 }).join("\n")).toMatch(
    /sent 80\/s -> 0\/s.*\n.*72k\/s -> 71k\/s[^]*\nControls:/,
  );
  expect(logEntry(shown, DETAIL.since)).toMatch(/80\/s → 0\/s/);
});

test("rollouts show: who aborted it, and why", () => {
  const endedBy = { at: "2026-11-29T03:00:00.000Z", by: "bob", reason: "wrong release" };
  const shown = rolloutText(
    { ...DETAIL, state: "aborted", ending: "abort", endedBy, finishedAt: endedBy.at },
    undefined,
  );
  expect(shown).toMatch(/^Ended: .*abort.*bob.*2026-11-29 03:00:00 UTC.*wrong release$/m);
});

test.each<[string, Partial<EndCount>, string, string]>([
  ["a failure with a class", { failureClass: "health" }, "failed", "health"],
  [
    "a host that became unhealthy after it succeeded",
    { phase: "succeeded", failureClass: "regressed" },
    "failed",
    "regressed",
  ],
  ["a failure without class or code", {}, "failed", "no_cause"],
  [
    "a failure whose revert could not be offered",
    { failureClass: "configuration", code: "no_way_back" },
    "failed",
    "configuration",
  ],
  ["a rollback that failed", { direction: "back", failureClass: "timeout" }, "way_back_refused", "timeout"],
  [
    "the rollback of a deleted host",
    { direction: "back", phase: "cancelled", code: "deleted" },
    "takes_no_part",
    "deleted",
  ],
  [
    "a target that cannot be offered",
    { phase: "cancelled", code: "capability_off" },
    "cannot_be_offered",
    "capability_off",
  ],
  [
    "a target that cannot be offered and has a failure class",
    { phase: "cancelled", code: "incompatible", failureClass: "incompatible" },
    "cannot_be_offered",
    "incompatible",
  ],
  ["a withdrawn offer", { phase: "cancelled", failureClass: "withdrawn" }, "takes_no_part", "withdrawn"],
  [
    "a code without a text of its own",
    { phase: "cancelled", code: "artifact_revoked" },
    "cannot_be_offered",
    "artifact_revoked",
  ],
])("groupCauses assigns a kind and a cause to %s", (_, over, kind, cause) =>
  expect(groupCauses([end(over)], () => true)[0]).toMatchObject({ kind, cause }),
);

test("groupCauses sorts groups by severity, then by size, and omits none", () => {
  const groups = groupCauses(ENDS, () => true);
  expect(groups.map(({ cause, count }) => `${cause} ${count}`)).toEqual([
    "health 7",
    "timeout 1",
    "no_way_back 1",
    "updater_missing 2",
    "moved 1",
  ]);
});
