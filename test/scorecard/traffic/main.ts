/** `npm run scorecard -- --traffic DIR`: exits with 1 if the gate misses a goal, and with 2 for bad input. */
import { parseArgs } from "node:util";
import { describeTrials, goalsOf, runTrials } from "./score.ts";
import { readSeries } from "./series.ts";
import { runServiceTrials, serviceGoalsOf } from "./services.ts";

const USAGE = "usage: npm run scorecard -- --traffic DIR [--trials N] [--seed N]";

try {
  const { traffic, trials, seed } = parseArgs({
    options: {
      traffic: { type: "string" },
      trials: { type: "string", default: "32" },
      seed: { type: "string", default: "1" },
    },
  }).values;
  if (traffic === undefined || !/^[1-9]\d{0,3}$/.test(trials) || !/^\d{1,9}$/.test(seed)) throw new Error(USAGE);
  const series = readSeries(traffic);
  const totals = runTrials(series, Number(trials), Number(seed));
  console.log(describeTrials(totals, goalsOf(totals)));
  // These hosts mix all kinds of traffic.
  const services = runServiceTrials(series, 4 * Number(trials), Number(seed));
  console.log(`\n${describeTrials(services, serviceGoalsOf(services))}`);
  process.exitCode = [...goalsOf(totals), ...serviceGoalsOf(services)].every(({ isMet }) => isMet) ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
