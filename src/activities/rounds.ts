/** The polling loop of an activity: once a second while anything changes, and less often when idle. */
import { Context } from "@temporalio/activity";
import { isAboutStatus, readAgentChange } from "../domain/agents/agent-change.ts";
import { CHANNELS } from "../domain/channels.ts";
import { paceHeartbeats } from "./pace-heartbeats.ts";
import type { RolloutDeps } from "./rollout/rollout-deps.ts";
import { timingsOf } from "./rollout/timings.ts";
import { createChangeWaiter } from "./wait-for-change.ts";

export type Round = {
  at: Date;
  /** Time since the first round. */
  elapsedMs: number;
  /** The hosts whose health may have changed since the last round. Undefined means that all hosts must be checked. */
  hosts: string[] | undefined;
  /** Sends a heartbeat. Call it during long work. */
  beat: () => void;
};
/** Without `result`, the next round follows after a notification, and at the latest at `nextMs` or after a few seconds. */
export type Outcome<T> = { result: T } | { nextMs: number | null };
export type Pace = {
  /** Returns a multiplier for the interval between rounds. */
  slowdown?: () => number;
  /** Whether a notification of `CHANNELS.rollouts` matters. If absent, all notifications matter. */
  concerns?: (payload: string) => boolean;
};

/** In intervals of `fingerprintMs`: the wait while nothing is notified, and the time between two checks of all hosts. */
const IDLE_ROUNDS = 4;
const WIDE_ROUNDS = 15;
/** A slow round is followed by a rest that is this many times longer, within a limit. */
const REST = { factor: 4, mostMs: 4_000 };

export async function repeatRounds<T>(
  deps: Pick<RolloutDeps, "listener" | "now" | "timings">,
  check: (round: Round) => Promise<Outcome<T>>,
  { slowdown = () => 1, concerns }: Pace = {},
): Promise<T> {
  const timings = timingsOf(deps);
  const { fingerprintMs, leastWakeMs, longestWaitMs = Infinity } = timings;
  const { beat, stop } = paceHeartbeats();
  const heard = { anything: true, hosts: undefined as Set<string> | undefined };
  const hear = (matters: boolean): boolean => {
    heard.anything ||= matters;
    return matters;
  };
  const channels = {
    [CHANNELS.agents]: (payload: string): boolean => {
      const change = readAgentChange(payload);
      if (change === undefined) heard.hosts = undefined;
      else if (isAboutStatus(change)) for (const host of change.hosts) heard.hosts?.add(host);
      else return hear(concerns === undefined);
      return hear(true);
    },
    [CHANNELS.rollouts]: (payload: string) => hear(concerns?.(payload) ?? true),
    [CHANNELS.artifacts]: () => hear(concerns === undefined),
    [CHANNELS.plan]: () => hear(concerns === undefined),
  };
  const alarm = createChangeWaiter({ ...deps, timings: { ...timings, longestWaitMs } }, channels, beat);
  const startedMs = deps.now().getTime();
  let wideMs = startedMs;
  try {
    for (;;) {
      const [at, roundMs, beganMs] = [deps.now(), fingerprintMs * slowdown(), performance.now()];
      const atMs = at.getTime();
      const { anything, hosts } = heard;
      [heard.anything, heard.hosts] = [false, new Set()];
      const isWide = hosts === undefined || atMs >= wideMs;
      if (isWide) wideMs = atMs + WIDE_ROUNDS * fingerprintMs;
      const outcome = await check({ at, elapsedMs: atMs - startedMs, hosts: isWide ? undefined : [...hosts], beat });
      if ("result" in outcome) return outcome.result;
      const longestMs = Math.min(Math.max(IDLE_ROUNDS * fingerprintMs, roundMs), longestWaitMs);
      const dueInMs = Math.min((outcome.nextMs ?? Infinity) - atMs, longestMs);
      const tookMs = performance.now() - beganMs;
      const restMs = Math.max(Math.min(REST.mostMs, REST.factor * tookMs), anything ? Math.min(roundMs, dueInMs) : 0);
      const sleptMs = Math.min(restMs, longestMs) - leastWakeMs;
      if (sleptMs > 0) await Context.current().sleep(sleptMs);
      await alarm.wait(Math.max(0, sleptMs), dueInMs);
    }
  } finally {
    alarm.close();
    stop();
  }
}

/**
 * Lets an activity detect that a newer one has started in this process. That is faster than cancellation, which arrives
 * only with a heartbeat.
 */
export function createSuccession(): () => () => boolean {
  let latest = 0;
  return () => {
    latest += 1;
    const mine = latest;
    return () => mine !== latest;
  };
}
