/** Follows the hosts of ephemeral fleets as they leave, return and are forgotten. */
import { hasLeft } from "../../domain/fleet/ephemeral.ts";
import * as departures from "../../store/agent/departures.ts";
import { notifyAgentChanges } from "../../store/agent/agents.ts";
import { forgetDeparted } from "../../store/agent/forget-agents.ts";
import { transaction, type Db, type Pool } from "../../store/database.ts";
import { pruneForgottenTargets } from "../../store/history/prune-catch-ups.ts";
import {
  countDepartures,
  readOpenChange,
  readRolloutsWithDeparted,
  rejoinLastWave,
  releaseDeparted,
} from "../../store/rollout/departed-targets.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import { lockFleet, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { checkRegressions } from "../rollout/advance-attempts.ts";
import type { Sweep } from "./sweep.ts";

const FORGET_BATCH = 1_000;
/** The minimum time between batches of forgotten hosts, because each batch triggers a plan. */
const FORGET_EVERY_MS = 10_000;
/** A process that has not checked for this long cannot know how long the server was down. */
const UNOBSERVED_MS = 30_000;

export function createDepartureSweep(pool: Pool): Sweep {
  let [outageMs, forgetMs, checkedMs] = [0, 0, -Infinity];
  return {
    hasWork: async ({ at }) => {
      const isReachable = await departures.isAnyAgentConnected(pool);
      if (isReachable === false || performance.now() - checkedMs > UNOBSERVED_MS) outageMs = at.getTime();
      checkedMs = performance.now();
      if (isReachable === undefined) return false;
      return (await departures.hasDepartures(pool)) || (await departures.readAbsences(pool)).length > 0;
    },
    run: async ({ at: now }) => {
      await noteReturns(pool, now);
      await noteDepartures(pool, outageMs, now);
      if (now.getTime() < forgetMs) return;
      forgetMs = now.getTime() + FORGET_EVERY_MS;
      const expired = await departures.readExpired(pool, now, FORGET_BATCH);
      if (expired.length === 0) return;
      await transaction(pool, (tx) => forgetDeparted(tx, expired, now));
      await pruneForgottenTargets(pool, expired);
    },
  };
}

async function noteReturns(pool: Pool, now: Date): Promise<void> {
  for (const [fleet, hosts] of byFleet(await departures.readReturned(pool)))
    await transaction(pool, async (tx) => {
      if (fleet !== null) await lockFleet(tx, fleet);
      await departures.clearDepartures(tx, hosts);
      if (fleet !== null) await changeOpenRollout(tx, fleet, hosts, now, (row) => rejoinLastWave(tx, row, hosts));
    });
}

async function noteDepartures(pool: Pool, outageMs: number, now: Date): Promise<void> {
  const leaving = (await departures.readAbsences(pool)).filter((absence) => hasLeft(absence, outageMs, now.getTime()));
  for (const [fleet, absent] of byFleet(leaving))
    await transaction(pool, async (tx) => {
      await lockFleet(tx, fleet);
      const hosts = await departures.recordDepartures(tx, absent, now);
      await changeOpenRollout(tx, fleet, hosts, now, async (row) => {
        await countDepartures(tx, row, hosts, now);
        await releaseDeparted(tx, row, now);
      });
      await notifyAgentChanges(tx, [{ scope: "status", hosts }]);
    });
  for (const name of await readRolloutsWithDeparted(pool, now))
    await transaction(pool, (tx) => changeRollout(tx, name, now, (row) => releaseDeparted(tx, row, now)));
}

async function changeOpenRollout(
  tx: Db,
  fleet: string,
  hosts: string[],
  now: Date,
  change: (row: RolloutRow) => Promise<void>,
): Promise<void> {
  const name = await readOpenChange(tx, fleet);
  if (name === undefined) return;
  await changeRollout(tx, name, now, async (row) => {
    await change(row);
    await checkRegressions(tx, row, now, hosts);
  });
}

const byFleet = <F>(hosts: readonly { fleet: F; host: string }[]): [F, string[]][] =>
  [...Map.groupBy(hosts, ({ fleet }) => fleet)].map(([fleet, own]) => [fleet, own.map(({ host }) => host)]);
