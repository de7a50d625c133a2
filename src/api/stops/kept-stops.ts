/** The stops that the database could not store. This process repeats them in order, and no update starts meanwhile. */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { within } from "../http/timeout.ts";
import type { Presence } from "./presence.ts";

export type KeptStop = {
  /** A stop replaces an earlier one with the same key. */
  key: string;
  url: string;
  /** Undefined if the database could not even check the credential. */
  principal: string | undefined;
  /** Returns whether the stop is settled: stored or refused. */
  repeat(): Promise<boolean>;
};
export type KeptStops = {
  /** Call it when a stop arrives, and its result before the answer. If the database hangs, the stop counts as kept meanwhile. */
  receive(): () => void;
  /** False if there is no room, or the process is stopping. */
  keep(stop: KeptStop): boolean;
  /** Resolves when no stop is kept, or all replicas can see that one is. Await it before sending offers. */
  announce: () => Promise<void>;
  close(): Promise<void>;
};

/** For each principal. Unchecked credentials share one allowance, so that they cannot displace a user's stop. */
const MAX_KEPT = 500;
const REPEAT_MS = 2_000;
const ANSWER_MS = 2_000;

/** Without `presence`, no other process learns of the stops. */
export function createKeptStops(log: Pick<Logger, "error">, presence?: Presence, repeatMs = REPEAT_MS): KeptStops {
  let kept: KeptStop[] = [];
  let running: Promise<void> | undefined;
  const hanging = new Set<object>();
  const closing = new AbortController();
  const hasStop = (): boolean => kept.length + hanging.size > 0;
  const publish = (): void => presence?.set(hasStop() ? "stop" : "clear");
  const work = async (): Promise<void> => {
    while (kept.length > 0 && !closing.signal.aborted) {
      await delay(repeatMs, undefined, { signal: closing.signal }).catch(() => undefined);
      for (const stop of kept) {
        if (closing.signal.aborted || !(await stop.repeat().catch(() => false))) break;
        kept = kept.filter((it) => it !== stop);
      }
      publish();
    }
    running = undefined;
  };
  return {
    receive() {
      const request = { isAnswered: false };
      within(ANSWER_MS, Promise.resolve(presence?.sync())).catch(() => {
        if (!request.isAnswered) hanging.add(request);
        publish();
      });
      return () => {
        request.isAnswered = true;
        hanging.delete(request);
        publish();
      };
    },
    keep(stop) {
      const others = kept.filter(({ key }) => key !== stop.key);
      if (closing.signal.aborted || others.filter((it) => it.principal === stop.principal).length >= MAX_KEPT)
        return false;
      kept = [...others, stop];
      publish();
      running ??= work();
      return true;
    },
    announce: async () => (hasStop() ? presence?.sync() : undefined),
    async close() {
      if (closing.signal.aborted) return;
      closing.abort();
      await running;
      for (const { url, principal } of kept)
        log.error(
          { url, principal },
          "this process ends with a kept stop, so all fleets will be frozen; send it again",
        );
      await presence?.close();
    },
  };
}
