/** `chaos updater`: enumerates each scenario's fault points, injects faults at each point, and prints the outcomes. */
import { availableParallelism } from "node:os";
import { recordCounts } from "../../scripts/testing/counts.ts";
import { seededChance } from "../../test/support/seeded-chance.ts";
import { EXIT_USAGE, endsBySignal, readOptions, type Values } from "../options.ts";
import { createProgress } from "../progress.ts";
import { casesOf, Tally } from "./cases.ts";
import { FAULTS, OFFERED, SCENARIOS, Stage, type Case, type ChaosWorld, type Scenario } from "./scenario.ts";
import { World } from "./world.ts";

export const UPDATER_USAGE = `chaos updater [--scenario NAME] [--fault kill|fail|full] [--point N] [--seed N --seconds S] [--jobs N]
  Without --seconds, every fault point runs. With it, a seeded sample runs for that long after the points are enumerated.
  scenarios: ${SCENARIOS.map(({ name }) => name).join(", ")}`;

const OPTIONS = {
  scenario: { type: "string" },
  fault: { type: "string" },
  point: { type: "string" },
  seed: { type: "string", default: "1" },
  seconds: { type: "string" },
  jobs: { type: "string", default: String(availableParallelism()) },
} as const;
const NUMBERS = ["point", "seed", "seconds", "jobs"] as const;
type Options = Values<typeof OPTIONS>;

/** Returns the exit code: 0 if all runs pass, 1 at the first failure, 2 for a usage error. */
export async function chaosUpdater(args: readonly string[]): Promise<number> {
  const options = readOptions(args, { options: OPTIONS, numbers: NUMBERS, usage: UPDATER_USAGE, problemOf });
  if (options === undefined) return EXIT_USAGE;
  const scenarios = scenariosOf(options);
  const world = await World.open(OFFERED);
  try {
    return await runAll(scenarios, options, world);
  } finally {
    await world.close();
  }
}

const scenariosOf = ({ scenario }: Options): Scenario[] =>
  SCENARIOS.filter(({ name }) => scenario === undefined || name === scenario);

function problemOf(options: Options): string | undefined {
  const { scenario, fault } = options;
  if (scenariosOf(options).length === 0) return `unknown scenario ${scenario}`;
  return fault !== undefined && !FAULTS.some((known) => known === fault) ? `unknown fault ${fault}` : undefined;
}

async function runAll(scenarios: readonly Scenario[], options: Options, world: ChaosWorld) {
  const jobs = Number(options.jobs);
  const tally = new Tally();
  const stages = new Map<string, Stage>();
  const cases: Case[] = [];
  await inParallel(jobs, scenarios.values(), async (scenario) => {
    const stage = await Stage.open(scenario, world);
    stages.set(scenario.name, stage);
    const points = await stage.record();
    console.log(`${scenario.name}: ${points.length} points enumerated`);
    tally.enumerated(points.length);
    cases.push(...casesOf(scenario, points, options));
  });
  const queue = options.seconds === undefined ? cases : shuffled(cases, Number(options.seed));
  const started = performance.now();
  // Counted from here, so that a slow enumeration cannot leave the sample empty.
  const until = started + Number(options.seconds ?? Infinity) * 1_000;
  const progress = createProgress();
  let breach: string | undefined;
  const stopped = endsBySignal();
  const due = takeWhile(queue, () => (breach ?? stopped()) === undefined && performance.now() < until);
  await inParallel(jobs, due, async (it) => {
    const { scenario, fault, point } = it;
    try {
      const stage = stages.get(scenario.name);
      if (stage === undefined) throw new Error(`${scenario.name} was not prepared`);
      tally.ran(it, await stage.run(fault, point.n));
      progress(tally.runs, options.seconds === undefined ? cases.length : undefined);
    } catch (error) {
      const again = `npm run chaos -- updater --scenario ${scenario.name} --fault ${fault} --point ${point.n}`;
      breach ??= `BREACH at ${point.label} (${fault})\n${String(error)}\nagain: ${again}`;
    }
  });
  console.log(tally.text((performance.now() - started) / 1_000, cases.length));
  breach ??= stopped();
  if (breach !== undefined) console.error(breach);
  recordCounts({ passed: tally.runs, failed: breach === undefined ? 0 : 1, skipped: 0 });
  return breach === undefined ? 0 : 1;
}

function* takeWhile<T>(all: readonly T[], more: () => boolean): Generator<T> {
  for (const one of all) {
    if (!more()) return;
    yield one;
  }
}

/** Runs `work` on every item, `jobs` at a time. Rethrows the first error after all workers have finished. */
async function inParallel<T>(jobs: number, all: Iterator<T>, work: (one: T) => Promise<void>): Promise<void> {
  const take = async (): Promise<void> => {
    for (let next = all.next(); next.done !== true; next = all.next()) await work(next.value);
  };
  const ends = await Promise.allSettled(Array.from({ length: jobs }, take));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

function shuffled<T>(all: readonly T[], seed: number): T[] {
  const chance = seededChance(seed);
  return all
    .map((one) => ({ one, at: chance() }))
    .toSorted((a, b) => a.at - b.at)
    .map(({ one }) => one);
}
