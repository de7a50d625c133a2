/** Runs the sequence of a seed, and shrinks one that fails to the steps that matter. */
import { miscounts } from "../../support/rows/miscounts.ts";
import { seededChance } from "../../support/seeded-chance.ts";
import { createOracle } from "../oracle/oracle.ts";
import { stateOf, stateText } from "../oracle/state.ts";
import { Violation } from "../oracle/violation.ts";
import type { Database } from "./database.ts";
import { nextEpisode } from "./episodes.ts";
import { nextStep, oneOf, openingSteps } from "./generate.ts";
import { nameOf } from "./screen.ts";
import { Player, type Step } from "./steps.ts";
import { World, type WorldOptions } from "./world.ts";

export type Run = {
  options: WorldOptions;
  steps: Step[];
  /** Each step, what hosts received during it, and the screen afterwards. */
  log: string[];
  reached: ReadonlySet<string>;
  violation?: Violation;
};

const RANDOM_STEPS = 10;

export function runSeed(database: Database, seed: number): Promise<Run> {
  // Scramble the seed, because similar seeds would give similar first random numbers.
  const random = seededChance(Math.imul(seed ^ (seed << 13), 0x9e3779b1));
  const hasEpisodes = seed % 3 === 0;
  const options = {
    hosts: ["a", "b", "c", "a", "c"].slice(0, oneOf(random, [3, 4, 4, 5])),
    updater: oneOf(random, ["current", "current", "released", "permissive"] as const),
    hasHandover: random() < 0.6,
    hasFlow: hasEpisodes && random() < 0.6,
  };
  return run(database, options, function* (world) {
    yield* openingSteps(random, world);
    let hasReverted = false;
    for (let i = 0; i < RANDOM_STEPS; i += 1) {
      if (hasEpisodes && i % 3 === 0 && i < RANDOM_STEPS - 1) {
        yield* nextEpisode(random, world);
        continue;
      }
      const step = nextStep(random, world, hasReverted);
      if (step.do === "commit") hasReverted = step.change === "revert";
      yield step;
    }
    yield { do: random() < 0.35 ? "converge" : "explain" };
  });
}

export const runSteps = (database: Database, steps: readonly Step[]): Promise<Run> =>
  run(database, { hosts: ["a", "b", "c"] }, () => steps);

async function run(database: Database, options: WorldOptions, stepsOf: (world: World) => Iterable<Step>): Promise<Run> {
  const world = await World.create(database, options);
  const oracle = createOracle(world);
  const player = new Player(world, oracle);
  const result: Run = { options, steps: [], log: [], reached: oracle.reached };
  world.observe = (event) => {
    if (event.is === "commit" || event.is === "attribute") result.log.push(`    ${fleetsText(world)}`);
    if (event.is === "receipt") {
      const { host, offer } = event.receipt;
      result.log.push(`    ${host.name} <- ${stateText(event.receipt)} (${nameOf(offer)}, ${offer.direction})`);
    }
    if (event.is === "install") result.log.push(`    ${event.host.name} <- ${event.version} (first install)`);
    if (event.is === "control") result.log.push(`    ${event.control} ${nameOf(event.rollout)}`);
    oracle.note(event);
  };
  for (const step of stepsOf(world)) {
    result.steps.push(step);
    result.log.push(stepText(step));
    try {
      await player.play(step);
    } catch (error) {
      result.violation = error instanceof Violation ? error : unexpected(error);
    }
    result.log.push(`    = ${screenText(world)}`);
    if (result.violation !== undefined) return result;
  }
  for (const path of world.paths) oracle.reached.add(path);
  const wrong = await miscounts(database.pool);
  if (wrong.length > 0) result.violation = new Violation("error", "a kept count is wrong", wrong.join("\n"));
  return result;
}

function fleetsText(world: World): string {
  const names = (fleet: string): string =>
    world
      .hostsOf(fleet)
      .map(({ name }) => name)
      .join(" ");
  return world.git.fleets.map((one) => `${one.fleet} [${names(one.fleet)}]: ${stateText(stateOf(one))}`).join("; ");
}

function unexpected(error: unknown): Violation {
  const { message, stack = "" } = error instanceof Error ? error : new Error(String(error));
  return new Violation("error", message, stack);
}

function stepText(step: Step): string {
  const words = Object.entries(step).map(([key, value]) =>
    typeof value === "string" ? value : `${key}=${JSON.stringify(value).replaceAll('"', "")}`,
  );
  return words.join(" ");
}

function screenText(world: World): string {
  const shown = world.rollouts.filter((one) =>
    one.n === 0 ? one.state !== "running" : one === world.newestOf(one.fleet) || one.ending === "rollback",
  );
  return shown.map((one) => `${nameOf(one)} ${one.state} (${one.reason})`).join("; ") || "no rollout";
}

/** Leaves out steps, then parts of policies, as long as the same rule is broken. */
export async function shrink(database: Database, failed: Run): Promise<Run> {
  let best = failed;
  for (let i = best.steps.length - 1; i >= 0; i -= 1) {
    for (const simplify of SIMPLIFICATIONS) {
      const step = best.steps[i];
      const simpler = step && simplify(step);
      if (simpler === undefined) continue;
      const steps = best.steps.toSpliced(i, 1, ...simpler);
      const tried = await run(database, best.options, () => steps);
      if (tried.violation?.rule !== failed.violation?.rule) continue;
      best = tried;
      if (simpler.length === 0) break;
    }
  }
  return best;
}

const POLICY_OPTIONS = [
  "maxConcurrent",
  "tolerates",
  "onThreshold",
  "onNewChange",
  "hasWindow",
  "offline",
  "dataFlow",
] as const;
const SIMPLIFICATIONS: ((step: Step) => Step[] | undefined)[] = [
  () => [],
  (step) => (step.do === "commit" && step.policy ? [{ ...step, policy: { ...step.policy, waves: [] } }] : undefined),
  ...POLICY_OPTIONS.map((option) => (step: Step) => {
    if (step.do !== "commit" || step.policy?.[option] === undefined) return undefined;
    const { [option]: _dropped, ...policy } = step.policy;
    return [{ ...step, policy }];
  }),
];

export function reportOf(seed: number, { options, log, violation }: Run): string {
  const fleet = `Hosts at ${String(options.hosts)}, ${options.updater} updaters ${options.hasHandover === true ? "with" : "without"} configuration handover`;
  return [`Seed ${seed}, guarantee ${violation?.guarantee}: ${violation?.message}`, fleet, ...log].join("\n");
}
