/**
 * In release 0.3.0, an idle singleton workflow slept ("parked") until a worker sent `waitEnded`. This code replays
 * those waits.
 */
import { condition, patched, setHandler } from "@temporalio/workflow";
import type { Watched } from "../../activities/plan/watch-fleets.ts";
import type { Reason } from "../../activities/replication/watch-replication.ts";
import { waitEnded } from "../../temporal/messages.ts";

const MAX_PARKED_MS = 15 * 60_000;

/** Histories with parking contain this patch marker, so a replay must call this even if it ignores the result. */
export const hadParking = (): boolean => patched("park-singletons");

export async function watchFleetsParked(watch: () => Promise<Watched>): Promise<void> {
  let hasEnded = false;
  setHandler(waitEnded, () => void (hasEnded = true));
  hadParking();
  const { isParked } = await watch();
  if (isParked) await condition(() => hasEnded, MAX_PARKED_MS);
}

export async function pollParked(park: () => Promise<void>, intervalMs: number, isPoked: () => boolean): Promise<void> {
  let hasEnded = false;
  setHandler(waitEnded, () => void (hasEnded = true));
  if (isPoked()) return;
  await park();
  await condition(() => hasEnded || isPoked(), Math.max(intervalMs, MAX_PARKED_MS));
}

export function watchReplicationParked(watch: { reason: Reason | undefined }, generation: number): void {
  setHandler(waitEnded, (message) => {
    const result = message?.result as { reason: Reason; generation: number } | undefined;
    if (!result) watch.reason ??= "quantum";
    // A late result of the previous watch must not cancel this execution.
    else if (result.generation === generation) watch.reason = result.reason;
  });
  hadParking();
}
