/** Random steps. Each is chosen from what the world looks like now, so that short sequences reach deep situations. */
import { isHeld, isOpen } from "./history.ts";
import type { Host } from "./hosts.ts";
import type { Policy, Wave } from "./repository.ts";
import type { Change, HostEvent, Step } from "./steps.ts";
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

function randomPolicy(random: Random): Policy {
  const wave = (name: string, upTo: Wave["upTo"], approves: number, bakes: number): Wave => ({
    name,
    upTo,
    ...(random() < approves && { approval: oneOf(random, ["required", "required", "two_person"] as const) }),
    ...(random() < bakes && { bake: oneOf(random, ["30m", "60m"] as const) }),
  });
  return {
    waves: [
      wave("canary", 1, 0.15, 0.55),
      // Always empty in a fleet of this size.
      ...(random() < 0.3 ? [wave("early", "10%", 0.6, 0.4)] : []),
      ...(random() < 0.35 ? [wave("three", 3, 0.3, 0.4)] : []),
      wave("rest", "100%", 0.6, 0.15),
    ],
    ...(random() < 0.15 && { maxConcurrent: 1 }),
    ...(random() < 0.15 && { tolerates: 1 }),
    ...(random() < 0.3 && { onThreshold: oneOf(random, ["abort", "rollback"] as const) }),
    ...(random() < 0.2 && { onNewChange: "queue" as const }),
    ...(random() < 0.25 && { hasWindow: true }),
  };
}

const newChange = (random: Random): Change => oneOf(random, ["version", "configuration", "both"] as const);

/** Up to the first change under a random policy: in a fleet with no commit, with one, or with a successful rollout. */
export function openingSteps(random: Random, world: World): Step[] {
  const first: Step = { do: "commit", change: "policy" };
  const past = weighted<Step[]>(random, [
    [2, []],
    [4, [first]],
    [3, [first, { do: "commit", change: newChange(random) }]],
  ]);
  const name = oneOf(random, world.hosts).name;
  const trouble: Step[] =
    random() < 0.4 ? [{ do: "host", name, event: oneOf(random, ["offline", "fails", "slow"] as const) }] : [];
  return [...past, ...trouble, { do: "commit", change: newChange(random), policy: randomPolicy(random) }];
}

export function nextStep(random: Random, world: World, hasReverted: boolean): Step {
  const { newest, catchUp } = world;
  const isRunning = newest !== undefined && isOpen(newest);
  const isPaused = isRunning && isHeld(newest);
  const isStopped = isPaused || ["aborted", "rolled_back", "failed"].includes(newest?.state ?? "");
  const isAsking = newest?.state === "waiting_approval";
  const isCatchUpStopped = catchUp !== undefined && (isHeld(catchUp) || !isOpen(catchUp));
  const commit = (change: Change): Step => ({
    do: "commit",
    change,
    ...((change === "policy" || random() < 0.2) && { policy: randomPolicy(random) }),
  });
  return weighted<() => Step>(random, [
    [isRunning && !isStopped ? 2 : 5, () => commit(newChange(random))],
    [isStopped ? 4 : 1.5, () => commit("unrelated")],
    [isRunning || isStopped ? 2.5 : 0.2, () => commit("revert")],
    [hasReverted ? 4 : 0, () => commit("again")],
    [isStopped ? 2 : 0.8, () => commit("rename")],
    [0.4, () => commit("policy")],
    [isRunning && !isPaused ? 3 : 0.3, () => ({ do: "pause" })],
    [isPaused ? 4 : 0.1, () => ({ do: "resume" })],
    [isRunning ? 2 : 0.1, () => ({ do: "abort" })],
    [2, () => ({ do: "rollback" })],
    [isStopped ? 1.5 : 0.2, () => ({ do: "retry" })],
    [isAsking ? 6 : 0.1, () => ({ do: "approve", by: oneOf(random, ["ada", "bob"]) })],
    [0.4, () => ({ do: oneOf(random, ["pause", "pause", "abort"] as const), on: "catch-up" })],
    [isCatchUpStopped ? 2 : 0.1, () => ({ do: oneOf(random, ["resume", "retry"] as const), on: "catch-up" })],
    [world.isFrozen ? 0 : 1.2, () => randomFreeze(random)],
    [world.isFrozen ? 2 : 0, () => ({ do: "unfreeze" })],
    [world.hosts.length < 6 ? 2.5 : 0, () => randomJoin(random)],
    [7, () => hostStep(random, world)],
    [isRunning && !isPaused ? 5 : 1.5, () => ({ do: "wait", minutes: oneOf(random, [11, 25, 35, 65, 65, 300, 720]) })],
    [0.5, () => ({ do: "restart" })],
    [1.5, () => ({ do: "explain" })],
  ])();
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
});

/** Mostly of a host that a wave has taken, or that is in trouble. */
function hostStep(random: Random, { hosts, newest }: World): Step {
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
