/**
 * A rollout over 1,000 and over 10,000 simulated hosts in four waves, against API and worker processes: CPU, rows and WAL
 * per host, wall time against the ideal of its policy, a pause and a freeze in the last wave, and the size of every history.
 * See rollout/scenario.ts for its environment variables.
 */
import { loadavg } from "node:os";
import { atMost, atMostTimes, growthOf, withoutTarget, type Figure } from "./report.ts";
import { reportHistories } from "./rollout/histories.ts";
import { serverCpuMs } from "./rollout/meter.ts";
import {
  describeCost,
  hostsFor,
  idealMs,
  rollOutOneFleet,
  sizesOr,
  timeRollback,
  withInstallation,
  type Bench,
} from "./rollout/scenario.ts";

/**
 * Below this many hosts, a rollout's fixed cost outweighs its per-host cost. Above it, the simulator takes half a core.
 */
const LARGE = 5_000;

type Measured = { hosts: number; seconds: number; events: number; rowsRead: number };

const print = (figure: Figure): void => console.log(JSON.stringify(figure));

let smaller: Measured | undefined;
for (const size of sizesOr([1_000, 10_000])) {
  const measured = await withInstallation(hostsFor(size), measure);
  if (smaller !== undefined) reportGrowth(smaller, measured);
  smaller = measured;
}

function reportGrowth(small: Measured, large: Measured): void {
  const sizes = `${large.hosts} vs. ${small.hosts} hosts`;
  for (const [what, unit] of [
    ["wall time", "seconds"],
    ["longest history", "events"],
  ] as const) {
    const sized = (it: Measured) => ({ work: it.hosts, cost: it[unit] });
    print(growthOf(`${what}, ${sizes}`, sized(small), sized(large), unit));
  }
  print(atMostTimes(`rows read per host, ${sizes}`, large.rowsRead, small.rowsRead, 1.1, "rows"));
}

async function measure(bench: Bench): Promise<Measured> {
  const { stage, hosts } = bench;
  const { cost, wallMs, pauseMs, freezeMs } = await rollOutOneFleet(bench);
  const rowsRead = cost.rowsRead / hosts;
  console.log(describeCost(`${hosts} hosts`, hosts, cost));
  if (hosts >= LARGE)
    print(withoutTarget(atMost(`${hosts} hosts: server CPU per host`, serverCpuMs(cost) / hosts, 0, "ms")));

  print(atMost(`${hosts} hosts: response to a pause`, pauseMs, 500, "ms"));
  print(atMost(`${hosts} hosts: response to a freeze`, freezeMs, 500, "ms"));
  print(
    atMostTimes(`${hosts} hosts: wall time`, wallMs / 1000, idealMs(hosts) / 1000, hosts >= LARGE ? 1.5 : 1.15, "s"),
  );
  const events = await reportHistories(stage, `${hosts} hosts`);
  const rollbackMs = await timeRollback(bench);
  print(atMost(`${hosts} hosts: rollback, from the request to the first offer`, rollbackMs / 1000, 1, "s"));
  console.log(`Load average: ${(loadavg()[0] ?? 0).toFixed(1)}.`);
  return { hosts, seconds: wallMs / 1000, events, rowsRead };
}
