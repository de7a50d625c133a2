/** Restarts a server that exits unexpectedly or hangs, with backoff. */
import { setTimeout as delay } from "node:timers/promises";
import type { Child } from "./child.ts";
import { nextDelayMs } from "../domain/backoff.ts";

export type Server = { child: Child; stop(): Promise<void> };
export type Running<T> = { current(): T; stop(): Promise<void> };
export type Liveness<T> = { answers(server: T): Promise<boolean>; everyMs: number };

/** Probes are counted instead of time, so that a suspended machine restarts nothing when it wakes. */
const FAILED_PROBES = 6;
const FIRST_WAIT_MS = 250;
const MAX_WAIT_MS = 15_000;
/** The backoff resets after a server has run this long. */
const STEADY_MS = 60_000;

/** Resolves when the first start succeeded. Until `stop` is called, the server is restarted whenever it exits. */
export async function keepRunning<T extends Server>(
  name: string,
  start: () => Promise<T>,
  log: (line: string) => void,
  liveness?: Liveness<T>,
): Promise<Running<T>> {
  const stopping = new AbortController();
  let current = await start();

  const again = async (waitMs: number): Promise<number> => {
    for (let wait = waitMs; ; wait = nextDelayMs(wait, MAX_WAIT_MS)) {
      await delay(wait, undefined, { signal: stopping.signal });
      try {
        current = await start();
        return nextDelayMs(wait, MAX_WAIT_MS);
      } catch (error) {
        log(`${name} failed to start (${(error as Error).message}); retrying`);
      }
    }
  };
  const watch = async (): Promise<void> => {
    let waitMs = FIRST_WAIT_MS;
    while (!stopping.signal.aborted) {
      const since = performance.now();
      const hangs = await untilDown(current, liveness);
      if (stopping.signal.aborted) return;
      log(`${name} ${hangs ? "does not answer" : "exited unexpectedly"}; restarting it`);
      if (hangs) await current.stop();
      waitMs = await again(performance.now() - since > STEADY_MS ? FIRST_WAIT_MS : waitMs);
    }
  };
  const watching = watch().catch((error: Error) => {
    if (error.name !== "AbortError") throw error;
  });
  return {
    current: () => current,
    stop: async () => {
      stopping.abort();
      await current.stop();
      await watching;
      // If a restart was in progress, `current` is now the new server, which must be stopped too.
      await current.stop();
    },
  };
}

/** Resolves with false when the server exits, and with true when it hangs. */
async function untilDown<T extends Server>(server: T, liveness: Liveness<T> | undefined): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  void server.child.exited.then(() => resolve(false));
  if (liveness === undefined) return await promise;
  let unanswered = 0;
  const probe = async (): Promise<void> => {
    if (unanswered++ >= FAILED_PROBES) resolve(true);
    else if (await liveness.answers(server).catch(() => false)) unanswered = 0;
  };
  const timer = setInterval(() => void probe(), liveness.everyMs);
  return await promise.finally(() => clearInterval(timer));
}
