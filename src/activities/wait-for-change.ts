/**
 * Waits for notifications inside an activity, and keeps heartbeating. A notification that arrives between two waits is
 * not lost.
 */
import { Context } from "@temporalio/activity";
import type { Listener } from "../store/listen.ts";
import { timingsOf, type Timings } from "./rollout/timings.ts";

/** A heartbeat at least this often, so that a lost worker is noticed and a cancellation arrives. */
const BEAT_MS = 4_000;

export type ChangeWaiter = {
  /** Resolves at the next notification, at `atMs`, or at the next heartbeat; throws when the activity is cancelled. */
  wait(nowMs: number, atMs: number | null): Promise<void>;
  close(): void;
};

/** `channels` maps each channel to a filter of the payloads that end a wait. A database reconnect always ends it. */
export function createChangeWaiter(
  deps: { listener: Listener; timings?: Timings },
  channels: Record<string, (payload: string) => boolean>,
  beat = (): void => Context.current().heartbeat(),
): ChangeWaiter {
  const { leastWakeMs, longestWaitMs = BEAT_MS } = timingsOf(deps);
  let rung = false;
  let ring = (): void => undefined;
  const offs = Object.entries(channels).map(([channel, fits]) =>
    deps.listener.on(channel, (payload) => {
      if (payload !== undefined && !fits(payload)) return;
      rung = true;
      ring();
    }),
  );
  const sleep = (ms: number): Promise<void> => Context.current().sleep(ms);
  return {
    wait: async (nowMs, atMs) => {
      beat();
      await sleep(leastWakeMs);
      const untilMs = Math.min(longestWaitMs, Math.max(0, (atMs ?? Number.POSITIVE_INFINITY) - nowMs)) - leastWakeMs;
      if (!rung && untilMs > 0) {
        const rings = new Promise<void>((resolve) => {
          ring = resolve;
        });
        const timer = new AbortController();
        const { cancellationSignal } = Context.current();
        await Promise.race([rings, delay(untilMs, AbortSignal.any([timer.signal, cancellationSignal]))]);
        timer.abort();
        cancellationSignal.throwIfAborted();
      }
      rung = false;
    },
    close: () => {
      for (const off of offs) off();
    },
  };
}

const delay = (ms: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const timer = setTimeout(done, ms);
    function done(): void {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    }
    signal.addEventListener("abort", done, { once: true });
  });
