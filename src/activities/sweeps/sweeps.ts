/**
 * The jobs that belong to no open rollout. Each is an activity of the workflow `sweeps`, and fails independently. To
 * keep an idle installation cheap, one activity checks which of them have work, and a sweep runs only while it has
 * work.
 */
import { transaction } from "../../store/database.ts";
import { hasNewHosts } from "../../store/agent/first-installs.ts";
import { readFreezeChanges } from "../../store/freeze/frozen-rollouts.ts";
import { closeWithdrawals, hasOpenWithdrawals } from "../../store/offer/offers.ts";
import { announceDue, hasDelayedEvents } from "../../store/rollout/announce.ts";
import { endedWithHostsInFlight } from "../../store/rollout/open-rollouts.ts";
import { SWEEP_NAMES, type SweepName } from "../../temporal/messages.ts";
import { createFirstInstalls } from "../first-install/first-installs.ts";
import { followFreezes } from "../freeze/follow-freezes.ts";
import { createFollowerCheck, type FollowPromotions } from "../promotion/follow-promotions.ts";
import { advanceAttempts } from "../rollout/advance-attempts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { timingsOf } from "../rollout/timings.ts";
import { createSuccession, repeatRounds } from "../rounds.ts";
import { createDepartureSweep } from "./follow-departures.ts";
import { forEachAlone, type Sweep } from "./sweep.ts";
import { createGateWaker } from "./wake-gates.ts";

/** `idleMs`: return when there was no work for this long. `quantumMs`: return after this time in any case. */
export type SweepInput = { idleMs: number; quantumMs: number };
export type WatchSweepsInput = { names: SweepName[]; quantumMs: number };
export type SweepActivities = Record<SweepName, (input: SweepInput) => Promise<void>> & {
  /** Waits until some of these sweeps have work, and returns those. Heartbeats. */
  watchSweeps(input: WatchSweepsInput): Promise<SweepName[]>;
};

function createSweeps(deps: RolloutDeps, followPromotions: FollowPromotions): Record<SweepName, Sweep> {
  const { pool } = deps;
  const firstInstalls = createFirstInstalls(deps);
  return {
    wakeGates: createGateWaker(deps),
    followDepartures: createDepartureSweep(pool),
    finishHosts: {
      hasWork: async () => (await endedWithHostsInFlight(pool)).length > 0,
      run: async ({ at, beat }) =>
        forEachAlone(await endedWithHostsInFlight(pool), beat, ({ fleet, n }) => advanceAttempts(pool, fleet, n, at)),
    },
    closeWithdrawals: { hasWork: () => hasOpenWithdrawals(pool), run: ({ at }) => closeWithdrawals(pool, at) },
    followFreezes: {
      hasWork: async ({ at }) => (await readFreezeChanges(pool, at)).length > 0,
      run: ({ beat }) => followFreezes(deps, beat),
    },
    followPromotions: { hasWork: createFollowerCheck(pool), run: ({ beat }) => followPromotions(beat) },
    advanceFirstInstalls: { hasWork: () => hasNewHosts(pool), run: () => firstInstalls.advance() },
    announceChanges: { hasWork: () => hasDelayedEvents(pool), run: () => transaction(pool, announceDue) },
  };
}

export function createSweepActivities(deps: RolloutDeps, followPromotions: FollowPromotions): SweepActivities {
  const sweeps = createSweeps(deps, followPromotions);
  const succeed = createSuccession();
  const activities = SWEEP_NAMES.map((name) => [name, (input: SweepInput) => runSweep(deps, sweeps[name], input)]);
  return {
    ...(Object.fromEntries(activities) as Omit<SweepActivities, "watchSweeps">),
    watchSweeps: ({ names, quantumMs }) => {
      const isReplaced = succeed();
      return repeatRounds<SweepName[]>(deps, async (round) => {
        const due: SweepName[] = [];
        // A sweep whose check throws is started, so that its own activity shows the error.
        for (const name of names) if (await sweeps[name].hasWork(round).catch(() => true)) due.push(name);
        return due.length > 0 || round.elapsedMs >= quantumMs || isReplaced() ? { result: due } : { nextMs: null };
      });
    },
  };
}

function runSweep(deps: RolloutDeps, sweep: Sweep, { idleMs, quantumMs }: SweepInput): Promise<void> {
  const { fingerprintMs } = timingsOf(deps);
  let workedMs = 0;
  return repeatRounds<void>(deps, async (round) => {
    const hasWork = await sweep.hasWork(round);
    if (hasWork) {
      workedMs = round.elapsedMs;
      await sweep.run(round);
    }
    if (round.elapsedMs >= Math.min(workedMs + idleMs, quantumMs)) return { result: undefined };
    return hasWork ? { nextMs: round.at.getTime() + fingerprintMs } : { nextMs: null };
  });
}
