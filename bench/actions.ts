/**
 * The billable Temporal actions of an idle installation, from the Temporal server's own `action` counter. It counts one
 * period of replication. Then it triggers one round of each rarer workflow, and multiplies that by its frequency.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Connection } from "@temporalio/client";
import { startHosts } from "../src/demo/stage/stage.ts";
import { sumDailyRounds } from "./idle-rounds.ts";
import { atMost } from "./report.ts";
import { configureFleet, SIMULATOR_ARGS, until, withInstallation, type Bench } from "./rollout/scenario.ts";

const HOSTS = 20;
const MONTH_MS = 30 * 86_400_000;
const MEASURED_MS = 5 * 60_000;
const SETTLE_MS = 90_000;
const MAX_ACTIONS = 1_000_000;
/** Longer than one round of a workflow. Temporal publishes its counters every second. */
const QUIET_MS = 4_000;
/** Each workflow continues as new after about 100 rounds, which costs less than two rounds. */
const CONTINUE_AS_NEW = 1.02;

async function openCounter({ stage }: Bench): Promise<() => Promise<number>> {
  const log = await readFile(join(stage.services.folder.path, "logs", "temporal.log"), "utf8");
  const port = /Metrics:\s+http:\/\/[^:]+:(\d+)/.exec(log)?.[1];
  if (port === undefined) throw new Error("Temporal's log does not name its metrics port");
  return async () => {
    const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const series = [...text.matchAll(/^(?:temporal_)?action(?:_total)?\{.*\bnamespace="default".*\} (\S+)$/gm)];
    if (series.length === 0) throw new Error("Temporal reports no `action` metric");
    return series.reduce((sum, [, value]) => sum + Number(value), 0);
  };
}

/** Reads the counter once it stops changing. Gives up after four tries, so a busy installation still gets a result. */
async function countWhenQuiet(count: () => Promise<number>): Promise<number> {
  for (let tries = 0; ; tries += 1) {
    const before = await count();
    await sleep(QUIET_MS);
    const after = await count();
    if (after === before || tries === 3) return after;
  }
}

async function measure(bench: Bench, client: Client): Promise<number> {
  const count = await openCounter(bench);
  // The sweeps that the setup has started end after a minute without work.
  await sleep(SETTLE_MS);
  const start = await countWhenQuiet(count);
  await sleep(MEASURED_MS);
  const counted = await count();
  const monthly = ((counted - start) * MONTH_MS) / MEASURED_MS;
  console.log(`${counted - start} actions in ${MEASURED_MS / 60_000} minutes: ${monthly} a month.`);
  const daily = await sumDailyRounds(client, () => countWhenQuiet(count), "actions");
  return Math.round((monthly + 30 * daily) * CONTINUE_AS_NEW);
}

await withInstallation(HOSTS, async (bench) => {
  const { stage, db } = bench;
  await startHosts(stage, { realHosts: [], simArgs: SIMULATOR_ARGS });
  await configureFleet(bench);
  await until("replicated", async () => (await db.query("select from staging")).rowCount === 0);
  const connection = await Connection.connect({ address: stage.services.temporalAddress });
  try {
    const monthly = await measure(bench, new Client({ connection }));
    const name = `idle, with ${HOSTS} hosts and ${(await db.query("select from depots")).rowCount} depots`;
    console.log(JSON.stringify(atMost(name, monthly, MAX_ACTIONS, "actions a month")));
  } finally {
    await connection.close();
  }
});
