import { describe, expect, test } from "vitest";
import { changesBetween, settingsOf, type Settings } from "../rollout/plan/config-changes.ts";
import { decidePromotion, type PromotionFacts } from "./decide-promotion.ts";
import type { Follows } from "./follows.ts";
import type { FleetStanding, NewestChange } from "./leader.ts";
import { differingSetting, pinSettings } from "./pins.ts";
import { holdOf, overridden, unchecked, type Promotion, type PromotionStatus } from "./promotion.ts";
import { advanceSoak, type LeaderHealth, type Observation, type Soak } from "./soak.ts";

const follows: Follows = { fleet: "staging", soakMs: 100, maxUnhealthy: { count: 0 } };
const release = (version: string) => ({ distribution: "otelcol", version });
const entry = { at: "t1", by: "ada", reason: "why" };
const HEALTHY: LeaderHealth = { healthy: 3, unhealthy: 0, sinceMs: 0, restartsMs: [] };
const SICK: LeaderHealth = { ...HEALTHY, healthy: 2, unhealthy: 1 };
const OFFLINE: LeaderHealth = { ...HEALTHY, healthy: 0, sinceMs: null };

const staging = (newest: Partial<NewestChange> = {}, fleet: Partial<FleetStanding> = {}): FleetStanding => ({
  name: "staging",
  desired: release("2.0.0"),
  isCompared: true,
  changeKey: "k",
  plannedKey: "k",
  blocked: null,
  catchUpHolds: {},
  newest: {
    n: 4,
    wantedKey: "k",
    commit: "c",
    newVersion: "2.0.0",
    state: "succeeded",
    holds: {},
    ending: null,
    endedBy: null,
    finishedMs: 1_000,
    promotion: null,
    ...newest,
  },
  ...fleet,
});
const PAUSED = { state: "paused", holds: { operator: entry } } as const;
const ROLLED_BACK = { state: "rolled_back", ending: "rollback", endedBy: entry } as const;
const waitsWith = (status: PromotionStatus): Partial<NewestChange> => ({
  state: "paused",
  holds: { promotion: entry },
  promotion: { ...unchecked("dev"), status },
});

const FACTS: PromotionFacts = {
  follows,
  rollout: { commit: "c", release: release("2.0.0"), hasStarted: false },
  leader: staging(),
  upstream: [],
  isCurrent: true,
  differingSetting: null,
  health: HEALTHY,
  soak: { changeFromMs: 1_000, releases: [] },
  nowMs: 1_100,
};
const decide = (before: Promotion | null, change: Partial<PromotionFacts> = {}): Promotion =>
  decidePromotion(before, { ...FACTS, ...change });
type Case = [name: string, change: Partial<PromotionFacts>, status: PromotionStatus];

describe("a rollout that waits for promotion", () => {
  const ahead = staging({}, { desired: release("3.0.0") });
  test.each<Case>([
    ["the soak is over", {}, "promoted"],
    ["the soak is not over", { nowMs: 1_099 }, "soaking"],
    ["staging never needed a rollout", { leader: staging({}, { newest: null }) }, "promoted"],
    ["a fleet is not planned yet", { isCurrent: false }, "checking"],
    ["staging is rolling out", { leader: staging({ state: "baking" }) }, "leader_rolling_out"],
    ["staging's next change is queued", { leader: staging({}, { changeKey: "next" }) }, "leader_rolling_out"],
    ["staging waits for its own leader", { leader: staging(waitsWith("soaking")) }, "leader_rolling_out"],
    ["staging's own leader is stopped", { leader: staging(waitsWith("leader_stopped")) }, "leader_stopped"],
    [
      "an approval is late",
      { leader: staging({ ...PAUSED, holds: { approval_timeout: entry } }) },
      "leader_rolling_out",
    ],
    ["staging is paused", { leader: staging(PAUSED) }, "leader_stopped"],
    ["staging failed", { leader: staging({ state: "failed" }) }, "leader_stopped"],
    ["staging was aborted", { leader: staging({ state: "aborted", ending: "abort" }) }, "leader_stopped"],
    ["staging was rolled back", { leader: staging(ROLLED_BACK) }, "leader_stopped"],
    [
      "staging was rolled back and its next change is not planned",
      { leader: staging(ROLLED_BACK, { changeKey: "next" }) },
      "leader_stopped",
    ],
    ["a stopped change was reverted in Git", { leader: staging({ ...ROLLED_BACK, wantedKey: "old" }) }, "promoted"],
    [
      "staging's catch-up is on hold",
      { leader: staging({}, { catchUpHolds: { threshold: entry } }) },
      "leader_stopped",
    ],
    ["staging lost its version choice", { leader: staging({}, { blocked: "dropped" }) }, "leader_stopped"],
    ["staging has an older version", { leader: staging({}, { desired: release("1.0.0") }) }, "version_differs"],
    ["staging has no version", { leader: staging({}, { desired: null }) }, "version_differs"],
    [
      "staging has another distribution",
      { leader: staging({}, { desired: { distribution: "k8s", version: "2.0.0" } }) },
      "version_differs",
    ],
    ["staging skipped the version", { leader: ahead }, "version_differs"],
    [
      "staging soaked the version and moved on",
      { leader: ahead, soak: { ...FACTS.soak, releases: [release("2.0.0")] } },
      "promoted",
    ],
    ["only the configuration changes", { leader: ahead, rollout: { ...FACTS.rollout, release: null } }, "promoted"],
    ["staging alone got a fix", { differingSetting: "exporters.otlp" }, "setting_differs"],
    ["staging has no connected host", { health: OFFLINE }, "no_evidence"],
    ["a host is unhealthy", { health: SICK }, "leader_unhealthy"],
    [
      "an unhealthy host is within maxUnhealthy",
      { health: SICK, follows: { ...follows, maxUnhealthy: { count: 1 } } },
      "promoted",
    ],
    [
      "the same commit was rolled back further up",
      { upstream: [staging({ ...ROLLED_BACK, newVersion: null }, { name: "dev" })] },
      "leader_stopped",
    ],
    [
      "the same version was rolled back further up",
      { upstream: [staging({ ...ROLLED_BACK, commit: "d" }, { name: "dev" })] },
      "leader_stopped",
    ],
    [
      "an unrelated change was rolled back further up",
      { upstream: [staging({ ...ROLLED_BACK, commit: "d", newVersion: null }, { name: "dev" })] },
      "promoted",
    ],
  ])("has the expected status when %s", (_name, change, status) => {
    const decided = decide(null, change);
    expect(decided.status).toBe(status);
    expect(holdOf(decided, "now") === undefined).toBe(status === "promoted");
    expect(decide(decided, change)).toEqual(decided);
  });

  test("reports when the soak ends", () => {
    expect(decide(null, { nowMs: 1_050 }).untilMs).toBe(1_100);
  });
});

describe("a rollout that was promoted", () => {
  const promoted = decide(null);
  const started = { ...FACTS.rollout, hasStarted: true };
  const fresh = { soak: { changeFromMs: 1_090, releases: [] } };
  test.each<Case>([
    ["staging moves on", { leader: staging({ n: 5, state: "running" }, { desired: release("3.0.0") }) }, "promoted"],
    ["staging goes offline", { health: OFFLINE }, "promoted"],
    ["staging turns unhealthy before the first wave", { health: SICK }, "leader_unhealthy"],
    ["staging turns unhealthy after the first wave has started", { health: SICK, rollout: started }, "promoted"],
    ["staging is rolled back", { leader: staging(ROLLED_BACK), rollout: started }, "leader_stopped"],
    [
      "staging's version is reverted",
      { leader: staging({}, { desired: release("1.0.0") }), rollout: started },
      "version_differs",
    ],
    ["it follows another fleet now", { ...fresh, leader: staging({}, { name: "qa" }) }, "soaking"],
  ])("has the expected status when %s", (_name, change, status) => {
    expect(decide(promoted, change).status).toBe(status);
  });

  test.each([
    [4, "soaking"],
    [5, "promoted"],
  ])("after a stop of staging/%i has ended, its status is %s", (n, status) => {
    const held = decide(promoted, { leader: staging({ ...PAUSED, n }) });
    expect([held.status, decide(held, fresh).status]).toEqual(["leader_stopped", status]);
  });
});

test("an override accepts the stops that were shown, and ends with a new one", () => {
  const stopped = { leader: staging(PAUSED), upstream: [staging(PAUSED, { name: "dev" })] };
  const skipped = overridden(decide(null, stopped), entry);
  expect(decide(skipped, stopped)).toEqual(skipped);
  expect(decide(skipped, { health: OFFLINE })).toEqual(skipped);
  const again = decide(skipped, { leader: staging(ROLLED_BACK) });
  expect(again).toMatchObject({ status: "leader_stopped", override: null });
  expect(decide(again, { health: OFFLINE }).status).toBe("no_evidence");
});

describe("the soak clock", () => {
  type Step = [nowMs: number, change?: Partial<Observation>];
  const run = (steps: readonly Step[]): Soak | null =>
    steps.reduce<Soak | null>(
      (soak, [nowMs, change]) =>
        advanceSoak(soak, { follows, leader: staging(), health: HEALTHY, hasChange: true, nowMs, ...change }),
      null,
    );
  const later = (state: NewestChange["state"]) => ({
    leader: staging({ n: 5, state, wantedKey: "l" }, { changeKey: "l", plannedKey: "l" }),
  });
  const tolerant = { ...follows, maxUnhealthy: { count: 1 } };
  test.each<[string, Step[], number | null]>([
    ["starts at the success, if that was before the first check", [[5_000]], 1_000],
    [
      "starts when the first host got the state, if that was later",
      [[5_000, { health: { ...HEALTHY, sinceMs: 4_000 } }]],
      4_000,
    ],
    ["does not count time without hosts before its start", [[1_000, { health: OFFLINE }], [5_000]], 5_000],
    [
      "pauses while all hosts are offline",
      [[1_000], [1_030, { health: OFFLINE }], [1_040, { health: OFFLINE }], [1_070]],
      1_040,
    ],
    ["pauses during a later rollout", [[1_000], [1_030, later("running")], [1_070, later("succeeded")]], 1_040],
    ["is off while a host is unhealthy", [[1_000], [1_030, { health: SICK }]], null],
    ["restarts after the recovery", [[1_000], [1_030, { health: SICK }], [1_070]], 1_070],
    [
      "restarts after a failure between two checks",
      [[1_000], [1_070, { health: { ...HEALTHY, restartsMs: [1_050] } }], [1_080]],
      1_050,
    ],
    [
      "tolerates as many restarts as maxUnhealthy allows",
      [[1_070, { follows: tolerant, health: { ...HEALTHY, restartsMs: [1_050, 1_020] } }]],
      1_020,
    ],
    ["restarts after a stop", [[1_000], [1_030, { leader: staging(ROLLED_BACK) }], [1_070]], 1_070],
    [
      "does not count a state without the change",
      [
        [1_000, { hasChange: false }],
        [1_070, later("succeeded")],
      ],
      1_070,
    ],
  ])("%s", (_name, steps, fromMs) => {
    expect(run(steps)?.changeFromMs).toBe(fromMs);
  });

  const movedTo = (version: string): Step => [
    2_000,
    { leader: staging({ state: "running" }, { desired: release(version) }) },
  ];
  test.each<[string, Step[], string[]]>([
    ["remembers a version that soaked", [[1_100], movedTo("3.0.0")], ["2.0.0"]],
    ["does not remember a version that was replaced before its soak ended", [[1_099], movedTo("3.0.0")], []],
    ["forgets a version that was reverted", [[1_100], movedTo("1.0.0"), movedTo("3.0.0")], []],
    [
      "forgets a version that was rolled back",
      [[1_100], [1_200, { leader: staging(ROLLED_BACK) }], movedTo("3.0.0")],
      [],
    ],
  ])("%s", (_name, steps, versions) => {
    expect(run(steps)?.releases.map(({ version }) => version)).toEqual(versions);
  });
});

describe("pinned settings", () => {
  const of = (batch: object): Settings => settingsOf({ processors: { batch } }, (text) => text);
  const change = (batch: object) => changesBetween(of({ size: 1 }), of(batch));
  const pins = pinSettings([], change({ size: 2 }), [of({ size: 20 })]);
  test.each<[string, object, string | null]>([
    ["staging keeps its value", { size: 20 }, null],
    ["staging changes another setting", { size: 20, timeout: 1 }, null],
    ["staging changes it again", { size: 10 }, "processors.batch.size"],
    ["staging removes it", {}, "processors.batch.size"],
  ])("differ only if staging changed the pinned value: %s", (_name, batch, differing) => {
    expect(differingSetting(pins, [of(batch)])).toBe(differing);
  });

  test("an unrelated commit for production keeps the pin, and a fix for production renews it", () => {
    const fixed = [of({ size: 10 })];
    expect(differingSetting(pinSettings(pins, change({ size: 2, timeout: 1 }), fixed), fixed)).not.toBeNull();
    expect(differingSetting(pinSettings(pins, change({ size: 3 }), fixed), fixed)).toBeNull();
  });

  test("settings that staging lacks, or has per host, are not pinned", () => {
    expect(pinSettings([], change({ size: 2, timeout: 1 }), [of({ size: 5 }), of({ size: 6 })])).toEqual([]);
  });
});
