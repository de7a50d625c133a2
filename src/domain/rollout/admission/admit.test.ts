import { expect, test } from "vitest";
import type { Stranding } from "../../data-flow/gate/stranded-queues.ts";
import { encodeReport } from "../../data-flow/wire.ts";
import { blocker } from "../blockers.ts";
import {
  admit,
  afterOffer,
  intentFor,
  WAITS,
  type AdmissionFacts,
  type HostReadiness,
  type QueueFacts,
  type WaitCode,
  type OpeningFacts,
} from "./admit.ts";
import type { PlannedOffer } from "./plan-offer.ts";

const NOW = 10_000_000;
const host: HostReadiness = {
  host: "b",
  isConnected: true,
  wave: 0,
  notBeforeMs: null,
  isBusy: false,
  isInstalling: false,
  isArchiveLost: false,
  isOneWay: false,
  hasUpdater: true,
  dueFirst: null,
  failureDomain: "a",
  isAdopted: false,
  needsUpdater: false,
  isUpdaterConnected: true,
  connectedMs: NOW - 1_000,
  flow: null,
  adoption: null,
  backlog: null,
  stranding: null,
  congestion: null,
};
const FULL = encodeReport({
  run: "a",
  uptimeMs: 5_000,
  windowMs: 5_000,
  memoryBytes: null,
  restarts: 0,
  receivers: [],
  processors: [],
  exporters: [{ id: "otlp", signal: "logs", sent: 0, failed: 1, queueSize: 9, queueCapacity: 9, delaysLines: true }],
});
const stranding: Stranding = {
  config: "a",
  latest: {
    report: encodeReport({
      run: "a",
      uptimeMs: 5_000,
      windowMs: 5_000,
      memoryBytes: null,
      restarts: 0,
      receivers: [],
      processors: [],
      exporters: [],
    }),
    atMs: NOW - 30_000,
  },
  rollouts: [{ queues: [{ signal: "logs", id: "otlp", uses: { a: "draining" } }], gate: null, resumed: [] }],
};
const queue: QueueFacts = {
  slots: { cap: 2, inFlight: 1, trials: 0 },
  spacedMs: 0,
  busyDomains: ["a"],
  evidence: { is: "pass" },
  catchUpBlockers: [],
  hasFirstTrial: false,
  awaitsConfirmation: false,
  hasClosedEndpoint: false,
  kept: [],
  returningWave: null,
};
const offer: PlannedOffer = {
  target: { fromVersion: "0.1.0", toVersion: "0.2.0", fromConfig: null, toConfig: null, unhealthyBefore: [] },
  part: "package",
  stepBack: undefined,
  refusal: undefined,
  isReady: true,
};
const READY: OpeningFacts = { stage: "opening", intent: "forward", blockers: [], nowMs: NOW, host, queue, offer };
const unmeasured = { reportedMs: null, oldestMs: null, isUnavailable: false, windowMs: 60_000, maxWaitMs: 300_000 };

const CAUSES: Record<WaitCode, Partial<AdmissionFacts>> = {
  token_scope: { stage: "sending", isExcludedByToken: true, awaitsRestoreCheck: false },
  restore_check: { stage: "sending", isExcludedByToken: false, awaitsRestoreCheck: true },
  stop_not_stored: { stage: "sending", isExcludedByToken: false, awaitsRestoreCheck: false, awaitsStop: true },
  blocked: { blockers: [blocker("freeze", "fleet")] },
  offline: { host: { ...host, isConnected: false } },
  backoff: { host: { ...host, notBeforeMs: NOW + 1 } },
  archive_lost: { host: { ...host, isArchiveLost: true } },
  busy: { host: { ...host, isBusy: true } },
  observed: { stage: "sampling", updatedBy: ["baking"] },
  first_install: { host: { ...host, isInstalling: true } },
  first_config: { host: { ...host, dueFirst: "first_config" } },
  first_trial: { queue: { ...queue, hasFirstTrial: true } },
  updated_hosts: { queue: { ...queue, evidence: { is: "wait", untilMs: null } } },
  removal: { queue: { ...queue, awaitsConfirmation: true } },
  closed_endpoint: { queue: { ...queue, hasClosedEndpoint: true } },
  no_rollback: { host: { ...host, isOneWay: true } },
  last_delivering: { host: { ...host, host: "a" }, queue: { ...queue, kept: ["a"] } },
  updater_start: { host: { ...host, isAdopted: true, needsUpdater: true, isUpdaterConnected: false } },
  baseline: { host: { ...host, flow: unmeasured } },
  adoption: {
    host: {
      ...host,
      adoption: {
        removed: [{ what: "receiver", signal: "logs", id: "a" }],
        active: { "in logs a": NOW / 1000 },
        atMs: NOW,
        allowances: [],
      },
    },
  },
  stranded_queue: { host: { ...host, stranding: { ...stranding, latest: null } } },
  full_queue: { host: { ...host, congestion: { report: FULL, redirected: [], allowances: [] } } },
  queued_data: { host: { ...host, backlog: { queues: [{ signal: "logs", id: "otlp" }], ageMs: 0, untilMs: NOW + 1 } } },
  newer_wave: { queue: { ...queue, returningWave: 1 } },
  failure_domain: { queue: { ...queue, busyDomains: ["a", "b"] } },
  slot: { queue: { ...queue, slots: { cap: 2, inFlight: 2, trials: 0 } } },
  spacing: { queue: { ...queue, spacedMs: NOW + 1 } },
  queue_report: { host: { ...host, stranding } },
  not_ready: { offer: { ...offer, isReady: false } },
};
const admitWith = (...changes: Partial<AdmissionFacts>[]) =>
  admit(Object.assign({}, READY, ...changes) as AdmissionFacts);
const waitsOf = (change: Partial<AdmissionFacts>): string[] =>
  Object.entries(CAUSES).flatMap(([code, cause]) => (admitWith(cause, change).is === "waits" ? code : []));

test("a ready host is admitted", () => {
  expect(admit(READY)).toEqual({ is: "admitted" });
});

test.each(Object.keys(WAITS) as WaitCode[])("a host waits with the code %s", (code) => {
  expect(admitWith(CAUSES[code])).toMatchObject({ is: "waits", code });
});

test("a catch-up waits for everything that a rollout waits for", () => {
  expect(waitsOf({ intent: "catch_up" })).toEqual(waitsOf({ intent: "forward" }));
});

test("no gate, freeze or measurement delays a rollback, and a new host needs no slot either", () => {
  const skipped = (intent: AdmissionFacts["intent"]) =>
    Object.keys(WAITS).filter((code) => !waitsOf({ intent }).includes(code));
  expect(skipped("rollback")).toEqual([
    "blocked",
    "updated_hosts",
    "removal",
    "closed_endpoint",
    "no_rollback",
    "last_delivering",
    "baseline",
    "adoption",
    "stranded_queue",
    "full_queue",
    "queued_data",
    "queue_report",
  ]);
  expect(skipped("first_config")).toEqual([
    "blocked",
    "updated_hosts",
    "removal",
    "closed_endpoint",
    "no_rollback",
    "last_delivering",
    "baseline",
    "adoption",
    "stranded_queue",
    "full_queue",
    "queued_data",
    "failure_domain",
    "slot",
    "spacing",
    "queue_report",
  ]);
});

test("the waits for an updater and a baseline end after a grace period", () => {
  const ending = Object.keys(WAITS).filter((code) => !waitsOf({ nowMs: NOW + 120_000 }).includes(code));
  expect(ending).toEqual(["backoff", "updater_start", "baseline", "queued_data", "spacing"]);
});

test.each([
  ["its metrics cannot be read", { reportedMs: NOW, isUnavailable: true }, "admitted"],
  ["it has reported for 30 s", { reportedMs: NOW, oldestMs: NOW - 30_000 }, "admitted"],
  ["it has reported for less", { reportedMs: NOW, oldestMs: NOW - 5_000 }, "waits"],
  ["its only report covers its first seconds", { reportedMs: NOW - 50_000, oldestMs: NOW - 55_000 }, "waits"],
  ["its reports are from before its absence", { reportedMs: NOW - 600_000, oldestMs: NOW - 900_000 }, "waits"],
])("a host that has just connected waits for a baseline only if it needs one: %s", (_, flow, answer) => {
  expect(admit({ ...READY, host: { ...host, flow: { ...unmeasured, ...flow } } }).is).toBe(answer);
});

test("a host that has not reported yet is checked again when its baseline can be complete", () => {
  const facts = { ...READY, host: { ...host, connectedMs: NOW, flow: unmeasured } };
  expect(admit(facts)).toMatchObject({ code: "baseline", untilMs: NOW + 30_000 });
});

test("a host is refused only when nothing else makes it wait", () => {
  const refused = { ...offer, isReady: false, refusal: { code: "moved", message: "" } } as const;
  expect(admit({ ...READY, offer: refused })).toMatchObject({ is: "refused", code: "moved" });
  expect(admitWith(CAUSES.blocked, { offer: refused }).is).toBe("waits");
});

test("a first configuration takes a slot only if the host was adopted", () => {
  const slotsAfter = (isAdopted: boolean): number =>
    afterOffer(queue, { ...READY, stage: "turn", intent: intentFor("first_config", { isAdopted }) }, 0).slots.inFlight;
  expect([slotsAfter(false), slotsAfter(true)]).toEqual([1, 2]);
});

test("a missing fact does not compile", () => {
  // @ts-expect-error The queue is required.
  const facts: AdmissionFacts = { stage: "opening", intent: "forward", blockers: [], nowMs: NOW, host, offer };
  expect(() => admit(facts)).toThrow(TypeError);
});
