/**
 * The planner's wait. Meanwhile it does the sweeps that belong to no running wave: it follows hosts whose rollout has ended
 * before them and hosts that leave, runs the gates of ended waves, closes withdrawals, follows freezes and promotions, advances first
 * installs, and sends delayed events to the web UI.
 */
import { isAboutStatus, readAgentChange } from "../../domain/agents/agent-change.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { transaction } from "../../store/database.ts";
import { closeWithdrawals } from "../../store/offer/offers.ts";
import { announceDue } from "../../store/rollout/announce.ts";
import { restartAbsences } from "../../store/rollout/host-watches.ts";
import { stragglers } from "../../store/rollout/open-rollouts.ts";
import { createFirstInstalls } from "../first-install/first-installs.ts";
import { followFreezes } from "../freeze/follow-freezes.ts";
import type { FollowPromotions } from "../promotion/follow-promotions.ts";
import { advanceAttempts } from "../rollout/advance-attempts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { timingsOf } from "../rollout/timings.ts";
import { createLateAnalysis, sweepGates, sweepHosts } from "../rollout/watch-gates.ts";
import { waitContext } from "../wait-context.ts";
import { createChangeWaiter } from "../wait-for-change.ts";
import type { Planner } from "./plan-changes.ts";
import { createDepartureSweep } from "./sweep-departures.ts";

/** Changes within `restMs` are planned after it. A poke of the workflow (Git, a version choice) waits for nothing. */
export type WatchFleetsInput = { fingerprint: string; quantumMs: number; restMs?: number };
export type Watched = { reason: "changed" | "quantum"; fingerprint: string };

/** In rounds of `fingerprintMs`: the wait while nothing is notified, and the time between sweeps without a report. */
const IDLE_ROUNDS = 4;
const REGRESSION_ROUNDS = 15;

export function createFleetWatcher(
  deps: RolloutDeps,
  planner: Planner,
  followPromotions: FollowPromotions,
): (input: WatchFleetsInput) => Promise<Watched> {
  const { pool, now } = deps;
  const { fingerprintMs, leastWakeMs } = timingsOf(deps);
  const firstInstalls = createFirstInstalls(deps);
  const measureEndedWaves = createLateAnalysis(deps);
  const sweepDepartures = createDepartureSweep(pool);
  let hasRun = false;
  return async ({ fingerprint, quantumMs, restMs = 0 }) => {
    if (!hasRun) await restartAbsences(pool, now());
    hasRun = true;
    const startedMs = now().getTime();
    const heard: Heard = { anything: true, hosts: undefined };
    const alarm = listenForChanges(deps, heard);
    let regressionsMs = startedMs;
    try {
      for (;;) {
        const at = now();
        const atMs = at.getTime();
        const { anything, hosts } = heard;
        [heard.anything, heard.hosts] = [false, new Set()];
        const isWide = hosts === undefined || atMs >= regressionsMs;
        if (isWide) regressionsMs = atMs + REGRESSION_ROUNDS * fingerprintMs;
        const unfinished = await stragglers(pool);
        const errors = await runEach([
          () => sweepDepartures(at),
          ...unfinished.map(
            ({ fleet, n }) =>
              () =>
                advanceAttempts(pool, fleet, n, at),
          ),
          async () => (isWide ? sweepHosts(deps, at) : hosts.size > 0 && sweepHosts(deps, at, [...hosts])),
          () => sweepGates(deps),
          measureEndedWaves,
          () => closeWithdrawals(pool, at),
          () => followFreezes(deps, () => waitContext().heartbeat()),
          () => followPromotions(() => waitContext().heartbeat()),
          () => firstInstalls.advanceIfDue(),
          () => transaction(pool, announceDue),
        ]);
        const restsMs = errors.length > 0 ? 0 : startedMs + restMs - atMs;
        if (restsMs <= 0 && (await planner.isDue(fingerprint))) return { reason: "changed", fingerprint };
        if (errors.length > 0) throw errors[0];
        if (atMs - startedMs >= quantumMs) return { reason: "quantum", fingerprint };
        const isBusy = anything || unfinished.length > 0 || restsMs > 0;
        const roundMs = restsMs > 0 ? Math.min(restsMs, fingerprintMs) : fingerprintMs;
        if (isBusy) await waitContext().sleep(Math.max(0, roundMs - leastWakeMs));
        await alarm.wait(atMs, isBusy ? atMs : atMs + IDLE_ROUNDS * fingerprintMs);
      }
    } finally {
      alarm.close();
    }
  };
}

/** `hosts`: those whose health may have changed. Undefined: any. */
type Heard = { anything: boolean; hosts: Set<string> | undefined };

function listenForChanges(deps: RolloutDeps, heard: Heard): ReturnType<typeof createChangeWaiter> {
  const hear = (): boolean => (heard.anything = true);
  return createChangeWaiter(deps, {
    [CHANNELS.agents]: (payload) => {
      const change = readAgentChange(payload);
      if (change === undefined) heard.hosts = undefined;
      else if (isAboutStatus(change)) for (const host of change.hosts) heard.hosts?.add(host);
      return hear();
    },
    [CHANNELS.rollouts]: hear,
    [CHANNELS.artifacts]: hear,
    [CHANNELS.plan]: hear,
  });
}

/** Returns what the sweeps threw. One that keeps failing must stop neither the later ones nor the planner. */
async function runEach(sweeps: readonly (() => Promise<unknown>)[]): Promise<unknown[]> {
  const errors: unknown[] = [];
  for (const sweep of sweeps) await sweep().catch((error: unknown) => errors.push(error));
  return errors;
}
