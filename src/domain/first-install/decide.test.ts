import { expect, test } from "vitest";
import { decideStep, SILENCE_MS, type HostFacts } from "./decide.ts";
import type { Goal } from "./goal.ts";

const NOW = Date.UTC(2026, 0, 1);
const MINUTE = 60_000;
const VERSION = "0.162.0";
const READY = { release: { distribution: "otelcol-contrib", version: VERSION } } satisfies Goal;
const BLOCKED: Goal = { ...READY, stop: { state: "blocked", message: "" } };
const OTHER: Goal = { release: { ...READY.release, version: "0.163.0" } };
const NEW: HostFacts = {
  connected: true,
  lastSeenMs: NOW,
  isInstalled: false,
  collector: "none",
  report: null,
  offer: null,
  failure: null,
};
const offer = (sentMs: number | null = NOW) => ({
  offer: { version: VERSION, packagesHash: "aa", openedMs: NOW, sentMs },
});
const report = (status: string, error = "", allPackagesHash = "aa") => ({
  report: { allPackagesHash, status, offeredVersion: VERSION, error },
});
const failed = (retryAtMs: number, count = 1) => ({
  failure: { version: VERSION, count, error: "health: x", retryAtMs },
});
const offline = (forMs: number) => ({ connected: false, lastSeenMs: NOW - forMs });

/** The expected string is the install's state, followed by the action on its offer. */
test.each<[string, Partial<HostFacts>, Goal, string]>([
  ["a new host", {}, READY, "installing open"],
  ["an offline host", offline(0), READY, "queued"],
  ["a blocked fleet", {}, BLOCKED, "blocked"],
  ["an unsent offer when the fleet is blocked", offer(null), BLOCKED, "blocked withdrawn"],
  ["an unsent offer of another version", offer(null), OTHER, "queued withdrawn"],
  ["a sent offer when the fleet is blocked", offer(), BLOCKED, "installing"],
  ["a lost offer when the fleet is blocked", { ...offer(), ...offline(0) }, BLOCKED, "blocked withdrawn"],
  ["a begun install when the fleet is blocked", { ...offer(), ...report("downloading") }, BLOCKED, "installing"],
  ["a slow install", { ...offer(NOW - 9 * SILENCE_MS), ...report("downloading") }, READY, "installing"],
  ["an unanswered offer", offer(NOW - SILENCE_MS), READY, "failed failed"],
  [
    "a host lost while it installs",
    { ...offer(), ...report("installing"), ...offline(SILENCE_MS) },
    READY,
    "failed failed",
  ],
  [
    "a failure reported before the offer was sent",
    { ...offer(null), ...report("install_failed") },
    READY,
    "installing",
  ],
  ["a failure of another package", { ...offer(), ...report("install_failed", "", "bb") }, READY, "installing"],
  ["a stale success", { ...offer(), ...report("installed") }, READY, "installing"],
  ["a success", { ...offer(), ...report("installed"), isInstalled: true }, READY, "waiting_for_collector installed"],
  [
    "a success whose collector has connected",
    { ...offer(), ...report("installed"), isInstalled: true, collector: "connected" },
    READY,
    "ended installed",
  ],
  [
    "a collector in its health check",
    { ...offer(), ...report("installing"), collector: "connected" },
    READY,
    "installing",
  ],
  ["an install whose offer is gone", report("installing"), READY, "installing"],
  ["a collector that has not connected", { isInstalled: true }, READY, "waiting_for_collector"],
  ["a collector that has connected", { isInstalled: true, collector: "connected" }, READY, "ended"],
  ["a collector that the updater did not install", { collector: "connected" }, READY, "ended"],
  ["a failure before its retry", failed(NOW + 1), READY, "failed"],
  ["a failure at its retry", failed(NOW), READY, "installing open"],
  ["a failure, then another version", failed(NOW + 1), OTHER, "installing open"],
  ["a failure at its retry in a blocked fleet", failed(NOW), BLOCKED, "blocked"],
  ["an undone install whose collector lingers", { ...failed(NOW + 1), collector: "connected" }, READY, "failed"],
  ["an undone install whose collector is gone", { ...failed(NOW), collector: "offline" }, READY, "installing open"],
  ["a failed version that stays active", { isInstalled: true, ...report("install_failed") }, READY, "failed"],
  ["a failed version that stays active, at its retry", { isInstalled: true, ...failed(NOW) }, READY, "installing open"],
])("decides the next step of a first install for %s", (_name, host, goal, expected) => {
  const { status, open, close } = decideStep({ ...NEW, ...host }, goal, true, NOW);
  expect([status?.state ?? "ended", open && "open", close].filter(Boolean).join(" ")).toBe(expected);
});

const refusal = (inMs: number): string => `health: x; not before ${new Date(NOW + inMs).toISOString()}`;

test.each([
  [0, "health: x", 1, MINUTE],
  [3, "health: x", 4, 8 * MINUTE],
  [2_000, "health: x", 2_001, 60 * MINUTE],
  [1, refusal(9 * MINUTE), 1, 9 * MINUTE],
  [1, refusal(-MINUTE), 1, MINUTE],
  [1, refusal(1_000 * MINUTE), 1, 60 * MINUTE],
])("after %i failures, %j is failure %i and is retried in %i ms", (before, error, count, delayMs) => {
  const host = { ...NEW, ...offer(), ...report("install_failed", error), ...(before > 0 && failed(NOW, before)) };
  expect(decideStep(host, READY, true, NOW).failure).toEqual({
    version: VERSION,
    count,
    error,
    retryAtMs: NOW + delayMs,
  });
});
