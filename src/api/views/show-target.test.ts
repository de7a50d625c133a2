/** A target's view matches its schema in every phase, so that no row breaks a screen. */
import { expect, test } from "vitest";
import { targetDetail } from "../../domain/api-schemas/rollout.ts";
import type { ExplainRollout } from "../../domain/explain/explain-situation.ts";
import { PHASES, type Phase } from "../../domain/rollout/phases.ts";
import type { AttemptView, TargetView } from "../../store/rollout/rollouts.ts";
import { currentOf, showTargetDetail } from "./show-target.ts";

const NOW = new Date("2026-11-29T02:30:00.123Z");
const ROLLOUT: ExplainRollout = {
  fleet: "edge",
  n: 7,
  kind: "change",
  state: "running",
  reason: "wave rest",
  next: { what: "hosts report", atMs: null },
  holds: {},
  ending: null,
  wave: 0,
  waves: [{ k: 0, name: "rest", state: "running" }],
  healthWaitMs: 300_000,
  may: () => true,
  advised: [],
};
const attempt = (phase: Phase, over: Partial<AttemptView> = {}): AttemptView => ({
  attempt: 1,
  direction: "forward",
  wave: 0,
  phase,
  part: "package",
  since: NOW,
  progressAt: NOW,
  deadlineAt: NOW,
  notBefore: null,
  offeredAt: NOW,
  healthFrom: NOW,
  steps: [],
  failureClass: null,
  code: null,
  error: "",
  finishedAt: null,
  ...over,
});
const row = (...attempts: AttemptView[]): TargetView => ({
  host: "0190a000-0000-7000-8000-000000000007",
  hostName: "edge-7",
  ord: 0,
  wave: 0,
  fromVersion: "0.161.0",
  fromConfig: null,
  toVersion: "0.162.0",
  toConfig: null,
  wayBack: "yes",
  connected: true,
  lastSeenAt: NOW,
  isArtifactLost: false,
  healthy: true,
  version: "0.162.0",
  attempts,
});
const OFFER = {
  attempt: 1,
  kind: "package",
  direction: "forward",
  version: "0.162.0",
  config: null,
  openedAt: NOW,
  sentAt: null,
  closedAt: null,
  closeReason: null,
} as const;

test.each(PHASES)("a target in phase %s matches the schema, and has offers and an explanation", (phase) => {
  const shown = showTargetDetail(row(attempt("failed"), attempt(phase, { attempt: 2 })), [OFFER], ROLLOUT, NOW);
  expect(targetDetail.parse(shown)).toEqual(shown);
  expect(shown).toMatchObject({ phase, why: expect.stringMatching(/\S/), offers: [{ sentAt: null }] });
});

test("a target with a deleted agent and an unknown failure class matches the schema", () => {
  const gone = { ...row(attempt("failed", { failureClass: "of_tomorrow", error: "new" })), lastSeenAt: null };
  const shown = showTargetDetail(gone, [], ROLLOUT, NOW);
  expect(targetDetail.parse(shown)).toEqual(shown);
  expect(shown.why).toContain("new");
});

test("the time of the next step has the standard timestamp format", () =>
  expect(showTargetDetail(row(attempt("health_wait")), [], ROLLOUT, NOW).next).toMatchObject({
    at: "2026-11-29T02:35:00.123Z",
  }));

test("a target without an attempt raises a clear error", () =>
  expect(() => currentOf(row())).toThrowErrorMatchingInlineSnapshot(
    `[Error: target 0190a000-0000-7000-8000-000000000007 has no attempt]`,
  ));

test.each([
  ["pending", {}, true],
  ["health_wait", {}, true],
  ["cancelled", { code: "offline" }, true],
  ["failed", { failureClass: "no_data" }, true],
  ["failed", { failureClass: "timeout" }, true],
  ["failed", { failureClass: "configuration" }, false],
  ["succeeded", {}, false],
] as const)("a revoked host's target names the cause, in phase %s with %j", (phase, over, needsEnrollment) => {
  const access = { refusal: "host_revoked", token: "edge" } as const;
  const { why, todo } = showTargetDetail({ ...row(attempt(phase, over)), connected: false, access }, [], ROLLOUT, NOW);
  expect(why).toContain("its credential was revoked");
  expect((todo ?? "").includes("myriarch-updater enroll")).toBe(needsEnrollment);
});
