/**
 * For any ranges, commits and choices, a fleet's desired version is within the range that Git allows, and no plan has a
 * forbidden downgrade. If a dropped choice would need one, the fleet is blocked.
 */
import { createHash } from "node:crypto";
import fc from "fast-check";
import { expect, test } from "vitest";
import { desiredVersion } from "../fleet/desired-version.ts";
import { SPECS, type Fleet } from "../gitops/kinds.ts";
import { isAllowedChoice } from "../gitops/kinds/fleet.ts";
import { planFleet, type FleetPlan, type PlanHost } from "../rollout/plan/plan.ts";
import { compareVersions } from "../updater/version.ts";
import { chosenIn, refuseChoice, type Choice } from "./choice.ts";
import { dropText, markDrops, planDrops } from "./plan-drops.ts";

const VERSIONS = ["0.159.0", "0.160.0", "0.161.0", "0.161.1", "0.162.0-rc.1", "0.162.0", "0.163.0"];
const anyVersion = fc.constantFrom(...VERSIONS);
const anyRange = fc.oneof(
  fc.tuple(anyVersion, anyVersion).map(([a, b]) => `>=${a} <=${b}`),
  anyVersion.map((version) => `<${version}`),
  fc.constant("0.161.x"),
  fc.constant("*"),
);
/** Any valid `version.choice`, whose default is within the allowed range or list. */
const anyFrame = fc
  .oneof(
    anyRange.map((range) => ({ range })),
    fc.uniqueArray(anyVersion, { minLength: 1, maxLength: 4 }).map((list) => ({ list })),
  )
  .chain((frame) => {
    const inside = VERSIONS.filter((version) => isAllowedChoice(frame, version));
    return inside.length === 0
      ? fc.constant(undefined)
      : fc.constantFrom(...inside).map((version) => ({ choice: { ...frame, default: version } }));
  });
const anyGit = fc.oneof(
  { weight: 4, arbitrary: anyFrame },
  { weight: 1, arbitrary: anyVersion.map((target) => ({ target })) },
);
const anyStep = fc.oneof(
  fc.record({
    do: fc.constant("commit" as const),
    version: anyGit,
    allowDowngrade: fc.boolean(),
    name: fc.constantFrom("edge", "edge", "edge", "edge-eu"),
  }),
  fc.record({ do: fc.constant("choose" as const), version: anyVersion }),
  fc.record({ do: fc.constant("unchoose" as const) }),
  fc.record({ do: fc.constant("end badly" as const) }),
  fc.record({ do: fc.constant("join" as const), version: anyVersion }),
);
type Step = typeof anyStep extends fc.Arbitrary<infer T> ? T : never;

const fleetOf = (name: string, version: object): Fleet => ({
  kind: "Fleet",
  name,
  metadata: { name },
  source: { file: "fleets/edge.yaml", line: 1 },
  spec: SPECS.Fleet.parse({ selector: {}, blueprint: "base", version }),
});

type Host = { uid: string; version: string; stepDown: string | null; before: string | null };
type FleetState = {
  changeKey: string | null;
  plannedKey: string | null;
  seenCommit: string | null;
  seenChoice: string | null;
  held: { n: number | null; wantedKey: string } | null;
};
const FRESH: FleetState = { changeKey: null, plannedKey: null, seenCommit: null, seenChoice: null, held: null };

/** An in-memory model of the server: one choice, one fleet and its hosts. Each plan is carried out at once. */
function createModel() {
  let fleet = fleetOf("edge", { choice: { range: "*", default: "0.161.0" } });
  let commits = 0;
  let ids = 0;
  let choice: Choice | undefined;
  let dropped: string | null = null;
  let hasDropped = false;
  let state = FRESH;
  let newest: { wantedKey: string; state: string } | null = null;
  const hosts: Host[] = ["a", "b", "c"].map((uid) => ({ uid, version: "0.160.0", stepDown: null, before: null }));

  const apply: { [D in Step["do"]]: (step: Extract<Step, { do: D }>) => void } = {
    commit: ({ version, allowDowngrade, name }) => {
      if (version === undefined) return; // refused by validation
      const next = fleetOf(name, { ...version, allowDowngrade });
      const drops = planDrops(new Map(choice === undefined ? [] : [[choice.fleet, choice]]), { objects: [next] });
      const moves = hosts.map(() => ({ from: fleet.name, to: name }));
      const [mark] = markDrops(drops, { objects: [fleet] }, moves);
      if (drops.length > 0) choice = undefined;
      if (name !== fleet.name) {
        state = FRESH; // a renamed fleet starts without state
        newest = null;
        dropped = null;
      }
      if (mark !== undefined) dropped = dropText(mark.drop);
      hasDropped = mark !== undefined;
      expect(mark === undefined || mark.fleet === name).toBe(true);
      fleet = next;
      commits += 1;
    },
    choose: ({ version }) => {
      if (refuseChoice(fleet, version) !== undefined) return;
      ids += 1;
      const { distribution } = fleet.spec.version ?? { distribution: "" };
      const [by, reason, at] = ["kim", "because", "2026-11-27T10:00:00.000Z"];
      choice = { id: `${ids}`, fleet: fleet.name, distribution, version, by, reason, at, defaultThen: "" };
      dropped = null;
    },
    unchoose: () => (choice = undefined),
    "end badly": () => {
      if (newest !== null && state.plannedKey === newest.wantedKey) newest = { ...newest, state: "aborted" };
    },
    join: ({ version }) => void hosts.push({ uid: `h${hosts.length}`, version, stepDown: null, before: null }),
  };

  const plan = (): { wanted: string; plan: FleetPlan; isFirst: boolean } => {
    const wants = desiredVersion(fleet, choice);
    if (wants === undefined) throw new Error("every fleet of the model has a version");
    const want = { version: wants.version, config: "cc" };
    const seen = choice === undefined ? null : (chosenIn(fleet, choice)?.id ?? null);
    const made = planFleet({
      fleet: fleet.name,
      commit: `c${commits}`,
      choice: seen,
      dropped,
      allowDowngrade: wants.allowDowngrade,
      hosts: hosts.map((host): PlanHost => ({
        uid: host.uid,
        hostName: host.uid,
        want,
        renderError: null,
        before: host.before === null ? null : { version: host.before, config: "cc" },
        is: { version: host.version, config: "cc", hasConfig: true },
        matches: [],
        unhealthy: [],
        stepDown: host.stepDown,
        wayBack: "yes",
        hasFailed: false,
        openIn: "none",
        isTarget: false,
      })),
      state,
      active: null,
      newest,
      proven: null,
      order: (uid) => uid,
      keyOf: (text) => createHash("sha256").update(text).digest("hex"),
    });
    const isFirst = hasDropped;
    hasDropped = false;
    const { action, changeKey, settles, hold } = made;
    const isPlanned = action.do === "create" || settles;
    state = {
      changeKey,
      plannedKey: isPlanned ? changeKey : state.plannedKey,
      seenCommit: `c${commits}`,
      seenChoice: seen,
      held:
        hold !== null
          ? { n: null, wantedKey: changeKey }
          : isPlanned || changeKey !== state.changeKey
            ? null
            : state.held,
    };
    if (hold === null) dropped = null;
    if (action.do === "create") newest = { wantedKey: changeKey, state: "succeeded" };
    return { wanted: wants.version, plan: made, isFirst };
  };
  const carryOut = ({ action, catchUp, joiners }: FleetPlan, wanted: string): void => {
    const moves = [...(action.do === "create" ? action.targets : []), ...catchUp, ...joiners];
    for (const host of hosts) {
      host.before = wanted;
      const to = moves.find((move) => move.host === host.uid)?.toVersion ?? null;
      if (to === null) continue;
      host.stepDown = host.version;
      host.version = to;
    }
  };
  return { step: (step: Step) => apply[step.do](step as never), plan, carryOut, hosts, fleet: () => fleet };
}

/** Whether this is a forbidden downgrade, written independently of the planner's rule. */
const isDown = (fleet: Fleet, { version, stepDown }: Host, to: string): boolean =>
  fleet.spec.version?.allowDowngrade !== true && compareVersions(to, version) < 0 && to !== stepDown;

test("any commits and choices stay in range, cause no forbidden downgrade, and block where a dropped choice would [G9][V36]", () => {
  let drops = 0;
  let holds = 0;
  let renames = 0;
  fc.assert(
    fc.property(fc.array(anyStep, { minLength: 1, maxLength: 14 }), (steps) => {
      const model = createModel();
      for (const step of steps) {
        const name = model.fleet().name;
        model.step(step);
        const { wanted, plan, isFirst } = model.plan();
        const fleet = model.fleet();
        const { target, choice: frame } = fleet.spec.version ?? {};
        expect(target === wanted || (frame !== undefined && isAllowedChoice(frame, wanted))).toBe(true);
        const moves = [...(plan.action.do === "create" ? plan.action.targets : []), ...plan.catchUp, ...plan.joiners];
        for (const { host: uid, toVersion } of moves) {
          const host = model.hosts.find((one) => one.uid === uid);
          expect(toVersion).toBe(wanted);
          expect(host && isDown(fleet, host, wanted)).toBe(false);
        }
        if (plan.hold !== null) expect(moves).toEqual([]);
        // A dropped choice is not a change if the desired version stays the same.
        const isChange = name !== fleet.name || model.hosts.some(({ before }) => before !== null && before !== wanted);
        const needsDown = model.hosts.some((host) => isDown(fleet, host, wanted));
        if (isFirst) expect(plan.hold !== null).toBe(isChange && needsDown);
        drops += isFirst ? 1 : 0;
        holds += isFirst && plan.hold !== null ? 1 : 0;
        renames += isFirst && name !== fleet.name ? 1 : 0;
        model.carryOut(plan, wanted);
      }
    }),
    { numRuns: 1_000, seed: 39 },
  );
  // Checks that the generated cases include enough drops, blocked fleets and renames.
  expect(Math.min(drops, holds, renames)).toBeGreaterThan(20);
});
