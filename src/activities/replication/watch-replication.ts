/**
 * Waits for a reason to replicate: the generation changed, a depot joined or returned, or the periodic check found work.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Context } from "@temporalio/activity";
import { CHANNELS } from "../../domain/channels.ts";
import { listDepots, readGeneration } from "../../store/depot/depots.ts";
import type { Listener } from "../../store/listen.ts";
import { paceHeartbeats } from "../pace-heartbeats.ts";
import { isAllReplicated, type CheckDeps } from "./check-depots.ts";

export type WatchDeps = CheckDeps & { listener: Listener };
export type Reason = "generation" | "depot" | "quantum";
/** The depots are checked every `atMostMs`. While that finds no work, the wait lasts `idleMs`. */
type WatchInput = { generation: number; atMostMs: number; idleMs?: number };

const CHECK_EVERY_MS = 5_000;
/** Well below the heartbeat timeout. */
const ANSWER_WITHIN_MS = 20_000;

/** The result `parked` is only in histories of release 0.3.0. */
export const createReplicationWatcher =
  (deps: WatchDeps) =>
  async (input: WatchInput): Promise<Reason | "parked"> => {
    const { beat, stop } = paceHeartbeats();
    return watch(deps, input, beat).finally(stop);
  };

async function watch(deps: WatchDeps, input: WatchInput, beat: () => void): Promise<Reason> {
  const { cancellationSignal: signal, info } = Context.current();
  // A retry ends at its first check. Otherwise the restarts of several hours would add up to "keeps failing".
  const untilMs = performance.now() + (info.attempt > 1 ? 0 : (input.idleMs ?? 0));
  // A retry does not postpone the check.
  let checkMs = performance.now() + input.atMostMs - Math.max(0, Date.now() - info.scheduledTimestampMs);
  for (let checks = 0; ; checks++) {
    signal.throwIfAborted();
    beat();
    const woken = deps.listener.next(CHANNELS.artifacts, CHECK_EVERY_MS, (payload) => payload === "", signal);
    // A depot that was unreachable a moment ago is not probed again at once.
    const reason = await findReason(deps, input, checks > 0);
    if (reason !== undefined) return reason;
    if (performance.now() >= checkMs) {
      if (performance.now() >= untilMs || !(await hasNoWork(deps))) return "quantum";
      checkMs = performance.now() + input.atMostMs;
    }
    await woken;
  }
}

/** A depot that fails or hangs counts as work. The execution then records its error. */
const hasNoWork = (deps: WatchDeps): Promise<boolean> =>
  Promise.race([isAllReplicated(deps).catch(() => false), delay(ANSWER_WITHIN_MS, false, { ref: false })]);

async function findReason(
  { pool, depots }: WatchDeps,
  input: WatchInput,
  probes: boolean,
): Promise<Reason | undefined> {
  if ((await readGeneration(pool)).generation !== input.generation) return "generation";
  const all = await listDepots(pool);
  if (all.some((depot) => depot.answeredAt === null && depot.error === null)) return "depot";
  const unreachable = all.filter((depot) => probes && depot.error?.startsWith("depot_unreachable") === true);
  const answers = await Promise.all(unreachable.map(async (depot) => depots.of(depot).answers()));
  return answers.includes(true) ? "depot" : undefined;
}
