/**
 * `chaos rollout` and `chaos system`: run rollouts while killing processes and sending controls, then print a summary.
 */
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { recordCounts } from "../../scripts/testing/counts.ts";
import { EXIT_USAGE, endsBySignal, readOptions, type Values } from "../options.ts";
import { runRound } from "./round.ts";
import { openStage, type Part } from "./stage.ts";

export const ROLLOUT_USAGE = `chaos rollout|system [--rounds N] [--seed N --seconds S] [--hosts N] [--cap N] [--keep]
  Each round rolls out a commit while an operator pauses it and the API, worker, Temporal and PostgreSQL are killed.
  Round i uses seed N + i. "system" adds three demo hosts, kills of depots, updaters and supervisors, network faults,
  outages of several minutes, freezes and unrelated commits.
  With --seconds, no round starts after that time. --keep keeps the data folder with all logs.`;

const OPTIONS = {
  rounds: { type: "string", default: "30" },
  seed: { type: "string", default: "1" },
  seconds: { type: "string" },
  hosts: { type: "string", default: "200" },
  cap: { type: "string", default: "20" },
  keep: { type: "boolean", default: false },
} as const;
const NUMBERS = ["rounds", "seed", "seconds", "hosts", "cap"] as const;
type Done = { updates: number; notes: string[]; ms: number };
type Options = Values<typeof OPTIONS>;

/** Returns the exit code: 0 if all rounds pass, 1 at the first failure, 2 for a usage error. */
export async function chaosRollout(part: Part, args: readonly string[]): Promise<number> {
  const options = readOptions(args, { options: OPTIONS, numbers: NUMBERS, usage: ROLLOUT_USAGE });
  if (options === undefined) return EXIT_USAGE;
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-chaos-"));
  await chmod(dataDir, 0o711); // PostgreSQL's account must traverse it
  try {
    return await runAll(part, dataDir, options);
  } finally {
    if (options.keep) console.error(`kept: ${dataDir}`);
    else await rm(dataDir, { recursive: true, force: true });
  }
}

async function runAll(part: Part, dataDir: string, options: Options): Promise<number> {
  const [hosts, cap, first] = [Number(options.hosts), Number(options.cap), Number(options.seed)];
  const until = performance.now() + Number(options.seconds ?? Infinity) * 1_000;
  const stage = await openStage(part, dataDir, { hosts, cap }, first, (line) => console.error(line));
  const done: Done[] = [];
  let breach: string | undefined;
  const stopped = endsBySignal();
  try {
    for (let seed = first; seed < first + Number(options.rounds); seed++) {
      // Always run the first round, so that a slow machine still tests something.
      if (stopped() !== undefined || (performance.now() >= until && seed > first)) break;
      const startedAt = performance.now();
      const story: string[] = [];
      const notes: string[] = [];
      const note = (what: string, detail = ""): void => {
        notes.push(what);
        story.push(`  ${((performance.now() - startedAt) / 1_000).toFixed(1)} s ${what} ${detail}`);
      };
      try {
        const updates = await runRound(stage, seed, note);
        done.push({ updates, notes, ms: performance.now() - startedAt });
        console.error(`round ${done.length}, seed ${seed}: ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
      } catch (error) {
        // A round begins with the hosts as the rounds before it left them.
        const again = `npm run chaos -- ${part} --seed ${first} --rounds ${seed - first + 1} --hosts ${hosts} --cap ${cap}`;
        breach = `BREACH in round ${seed - first + 1}, seed ${seed}\n${String(error)}\n${story.join("\n")}\nagain: ${again}`;
        break;
      }
    }
  } finally {
    await stage.close();
  }
  console.log(`${hosts} simulated and ${stage.realHosts.length} demo hosts, ${cap} at a time: ${textOf(done)}`);
  if (breach !== undefined) console.error(breach);
  if (stopped() !== undefined) console.error(stopped());
  recordCounts({ passed: done.length, failed: breach === undefined ? 0 : 1, skipped: 0 });
  return (breach ?? stopped()) === undefined ? 0 : 1;
}

function textOf(done: readonly Done[]): string {
  const seconds = done.reduce((sum, { ms }) => sum + ms, 0) / 1_000 / Math.max(1, done.length);
  const updates = done.reduce((sum, round) => sum + round.updates, 0);
  const notes = done.flatMap((round) => round.notes).toSorted();
  return [
    `${done.length} rounds completed (${seconds.toFixed(1)} s per round), ${updates} host updates`,
    ...Array.from(
      Map.groupBy(notes, (what) => what),
      ([what, { length }]) => `${String(length).padStart(6)} × ${what}`,
    ),
  ].join("\n");
}
