/**
 * Waits for a reason to replicate: the generation changed, a depot joined or returned, or the maximum wait has elapsed.
 */
import { Context } from "@temporalio/activity";
import { CHANNELS } from "../../domain/channels.ts";
import type { Pool } from "../../store/database.ts";
import { listDepots, readGeneration } from "../../store/depot/depots.ts";
import type { Listener } from "../../store/listen.ts";
import { paceHeartbeats } from "../pace-heartbeats.ts";
import type { DepotClients } from "./depot-clients.ts";

export type WatchDeps = { pool: Pool; listener: Listener; depots: DepotClients };
export type Reason = "generation" | "depot" | "quantum";
type WatchInput = { generation: number; atMostMs: number };

const CHECK_EVERY_MS = 5_000;

/** The result `parked` is only in histories of release 0.3.0. */
export const createReplicationWatcher =
  (deps: WatchDeps) =>
  async (input: WatchInput): Promise<Reason | "parked"> => {
    const { beat, stop } = paceHeartbeats();
    return watch(deps, input, beat).finally(stop);
  };

async function watch(deps: WatchDeps, input: WatchInput, beat: () => void): Promise<Reason> {
  const signal = Context.current().cancellationSignal;
  const until = performance.now() + input.atMostMs;
  for (let checks = 0; ; checks++) {
    signal.throwIfAborted();
    beat();
    const woken = deps.listener.next(CHANNELS.artifacts, CHECK_EVERY_MS, (payload) => payload === "", signal);
    // A depot that was unreachable a moment ago is not probed again at once.
    const reason = await findReason(deps, input, checks > 0);
    if (reason !== undefined) return reason;
    if (performance.now() >= until) return "quantum";
    await woken;
  }
}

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
