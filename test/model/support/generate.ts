/** Random steps. Each is chosen from what the world looks like now, so that short sequences reach deep situations. */
import { SITES, type Change } from "./commits.ts";
import type { Host } from "./hosts.ts";
import type { Policy, Wave } from "./repository.ts";
import { isHeld, isOpen, type ShownRollout } from "./screen.ts";
import type { HostEvent, Step } from "./steps.ts";
import type { World } from "./world.ts";

export type Random = () => number;
type Choices<T> = readonly (readonly [weight: number | boolean, value: T])[];

function weighted<T>(random: Random, choices: Choices<T>): T {
  let left = random() * choices.reduce((sum, [weight]) => sum + Number(weight), 0);
  for (const [weight, value] of choices) if ((left -= Number(weight)) < 0) return value;
  throw new Error("there is nothing to choose from");
}
export const oneOf = <T>(random: Random, values: readonly T[]): T =>
  weighted(
    random,
    values.map((value) => [1, value]),
  );

export function randomPolicy(random: Random): Policy {
  const wave = (name: string, upTo: Wave["upTo"], approves: number, bakes: number): Wave => ({
    name,
    upTo,
    ...(random() < approves && { approval: oneOf(random, ["required", "required", "two_person"] as const) }),
    ...(random() < bakes && { bake: oneOf(random, ["30m", "60m"] as const) }),
  });
  return {
    waves: [
      wave("canary", 1, 0.15, 0.55),
      // This wave is always empty in fleets as small as the model's.
      ...(random() < 0.3 ? [wave("early", "10%", 0.6, 0.4)] : []),
      ...(random() < 0.35 ? [wave("three", 3, 0.3, 0.4)] : []),
      wave("rest", "100%", 0.6, 0.15),
    ],
    ...(random() < 0.15 && { maxConcurrent: 1 }),
    ...(random() < 0.15 && { tolerates: 1 }),
    ...(random() < 0.3 && { onThreshold: oneOf(random, ["abort", "rollback"] as const) }),
    ...(random() < 0.2 && { onNewChange: "queue" as const }),
    ...(random() < 0.25 && { hasWindow: true }),
    ...(random() < 0.4 && { offline: "wait" as const }),
  };
}

const newChange = (random: Random): Change =>
  oneOf(random, ["version", "version", "configuration", "settings", "both"] as const);

/** Returns a random policy. If hosts report their data flow, it usually has a data flow check. */
export function policyFor(random: Random, world: World): Policy {
  const policy = randomPolicy(random);
  if (!world.hasFlow || random() < 0.2) return policy;
  return { ...policy, dataFlow: { onNoEvidence: oneOf(random, ["hold", "continue"] as const) } };
}

export const randomCommit = (random: Random, world: World): Step => ({
  do: "commit",
  change: world.hasFlow && random() < 0.5 ? "lossy" : newChange(random),
  policy: policyFor(random, world),
});

/**
 * The first steps of a sequence. They create one or two fleets, sometimes with a successful rollout, and then commit a
 * change with a random policy.
 */
export function openingSteps(random: Random, world: World): Step[] {
  const first: Step = { do: "commit", change: "policy" };
  const two: Step = { do: "two fleets", isFollowing: false };
  const labPolicy: Step = { ...first, fleet: 1, policy: randomPolicy(random) };
  const past = weighted<Step[]>(random, [
    [1, []],
    [1.5, [first]],
    [1.5, [first, { do: "commit", change: newChange(random) }]],
    [
      1.5,
      [
        { do: "two fleets", isFollowing: true },
        // The first check of the leader starts the soak.
        { do: "wait", minutes: 1 },
        { do: "wait", minutes: 35 },
      ],
    ],
    [1, [two, labPolicy]],
    [2.5, [two, { do: "commit", fleet: 1, change: newChange(random) }, labPolicy]],
    [1.5, [two, { do: "commit", change: newChange(random) }, labPolicy]],
  ]);
  const name = oneOf(random, world.hosts).name;
  const trouble: Step[] =
    random() < 0.4 ? [{ do: "host", name, event: oneOf(random, ["offline", "fails", "slow"] as const) }] : [];
  const isShared = random() < (past.at(-1)?.do === "wait" ? 0.8 : 0.25);
  return [
    ...past,
    ...(world.hasFlow ? [{ do: "wait", minutes: 11 } as const] : []),
    ...trouble,
    { do: "commit", change: newChange(random), policy: policyFor(random, world), ...(isShared && { isShared }) },
  ];
}

/** Picks a random step, usually for the fleet with the newest rollout. */
export function nextStep(random: Random, world: World, hasReverted: boolean): Step {
  const busiest = world.rollouts.findLast(({ n }) => n > 0)?.fleet;
  const { fleets } = world.git;
  const chosen = weighted(
    random,
    fleets.map((one) => [one.fleet === busiest ? 4 : 1, one]),
  );
  const fleet = fleets.indexOf(chosen);
  const step = stepIn(random, world, chosen.fleet, hasReverted);
  return fleet === 0 || "fleet" in step || "name" in step ? step : { ...step, fleet };
}

function stepIn(random: Random, world: World, fleet: string, hasReverted: boolean): Step {
  const [newest, catchUp] = [world.newestOf(fleet), world.catchUpOf(fleet)];
  const hasOthers = world.git.fleets.length > 1;
  const isRunning = newest !== undefined && isOpen(newest);
  const isPaused = isRunning && isHeld(newest);
  const isStopped = isPaused || ["aborted", "rolled_back", "failed"].includes(newest?.state ?? "");
  const isAsking = newest?.state === "waiting_approval";
  const isCatchUpStopped = catchUp !== undefined && (isHeld(catchUp) || !isOpen(catchUp));
  const commit = (change: Change): Step => ({
    do: "commit",
    change,
    ...((change === "policy" || random() < 0.2) && { policy: policyFor(random, world) }),
  });
  return weighted<() => Step>(random, [
    [isRunning && !isStopped ? 2 : 5, () => commit(newChange(random))],
    [isStopped ? 4 : 1.5, () => commit("unrelated")],
    [isRunning || isStopped ? 2.5 : 0.2, () => commit("revert")],
    [hasReverted ? 4 : 0, () => commit("again")],
    [isStopped ? 2 : 0.8, () => commit("rename")],
    [0.4, () => commit("policy")],
    [hasOthers ? 1 : 0, () => commit("copy")],
    [hasOthers ? 11 : 1.5, () => randomMove(random, world)],
    [world.rollouts.filter(({ n }) => n > 0).length > 1 ? 2 : 0, () => ({ do: "rollback", on: "older" })],
    [1.5, () => ({ do: "roll back fleet", ...(random() < 0.4 && { to: oneOf(random, [0, 1]) }) })],
    [newest?.holds.promotion ? 4 : 0, () => ({ do: "promote" })],
    [newest?.state === "waiting_window" ? 2 : 0, () => ({ do: "skip-window" })],
    [newest?.holds.promotion ? 8 : 0, () => ({ do: "wait", minutes: 35 })],
    [1, () => ({ do: "revoke", version: oneOf(random, ["desired", "desired", "good"] as const) })],
    [world.revoked.size > 0 ? 2 : 0, () => ({ do: "unrevoke" })],
    [isRunning && !isPaused ? 3 : 0.3, () => ({ do: "pause" })],
    [isPaused ? 7 : 0.1, () => ({ do: "resume" })],
    [isRunning ? 2 : 0.1, () => ({ do: "abort" })],
    [2, () => ({ do: "rollback" })],
    [isStopped && !isRunning ? 6 : 0.7, () => ({ do: "retry" })],
    [isAsking ? 10 : 0.1, () => ({ do: "approve", by: oneOf(random, ["ada", "bob"]) })],
    [0.4, () => ({ do: oneOf(random, ["pause", "pause", "abort"] as const), on: "catch-up" })],
    [isCatchUpStopped ? 2 : 0.1, () => ({ do: oneOf(random, ["resume", "retry"] as const), on: "catch-up" })],
    [world.isFrozen ? 0 : 2, () => randomFreeze(random)],
    [world.isFrozen ? 2 : 0, () => ({ do: "unfreeze", scope: oneOf(random, ["fleet", "all", "all"] as const) })],
    [world.hosts.length < 6 ? 2.5 : 0, () => randomJoin(random)],
    [11, () => hostStep(random, world.hosts, newest)],
    [
      isRunning && !isPaused ? (newest.state === "running" ? 18 : 6) : 1.5,
      () => ({ do: "wait", minutes: oneOf(random, [11, 25, 35, 65, 65, 300, 720]) }),
    ],
    [0.5, () => ({ do: "restart" })],
    [1.5, () => ({ do: "explain" })],
  ])();
}

function randomMove(random: Random, world: World): Step {
  const site = oneOf(random, SITES);
  const { name } = oneOf(random, world.hosts);
  const { length } = world.git.fleets;
  const fleet = Math.floor(random() * length);
  const isUnassigned = world.hosts.some((host) => world.fleetOf(host) === undefined);
  return weighted<Step>(random, [
    [3, { do: "label", name, site }],
    [5, { do: "attribute", name, site }],
    [3, { do: "move", move: "selector", site, fleet }],
    [3, { do: "move", move: "priority", site, fleet }],
    [length < 3 ? 1.5 : 0, { do: "move", move: "split", site }],
    [1, { do: "move", move: "unassign", site }],
    [1, { do: "move", move: "merge", site, fleet }],
    [0.5, { do: "move", move: "delete", site, fleet }],
    [isUnassigned ? 8 : 1.5, { do: "move", move: "undo", site }],
  ]);
}

const randomFreeze = (random: Random): Step => ({
  do: "freeze",
  scope: oneOf(random, ["fleet", "all"] as const),
  ...(random() < 0.3 && { minutes: 30 }),
});

const randomJoin = (random: Random): Step => ({
  do: "join",
  behavior: oneOf(random, ["ok", "ok", "ok", "ok", "fails", "slow"] as const),
  isCurrent: random() < 0.5,
  site: oneOf(random, SITES),
});

/** Picks a random host event. Prefers hosts that are in a wave, offline, unhealthy, slow or failing. */
function hostStep(random: Random, hosts: readonly Host[], newest: ShownRollout | undefined): Step {
  const isInWave = ({ name }: Host): boolean =>
    newest?.targets.some(({ host, wave }, i) => host === name && (wave !== null || i === 0)) === true;
  const isFine = (host: Host): boolean => host.isConnected && host.isHealthy && host.behavior === "ok";
  const host = weighted(
    random,
    hosts.map((one) => [isInWave(one) || !isFine(one) ? 3 : 1, one]),
  );
  const event = weighted<HostEvent>(
    random,
    host.isConnected
      ? [
          [3, "offline"],
          [2, "resync"],
          [3, host.isHealthy ? "regress" : "recover"],
          [host.behavior === "ok" ? 1 : 0, "fails"],
          [host.behavior === "ok" ? 1 : 0, "slow"],
          [host.behavior === "ok" ? 0 : 4, "ok"],
        ]
      : [
          [3, "online"],
          [1, "delete"],
        ],
  );
  return { do: "host", name: host.name, event };
}
