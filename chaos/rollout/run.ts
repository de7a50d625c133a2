/** The state that a round's fault injectors share. */
import { setTimeout as delay } from "node:timers/promises";
import type { Stage } from "./stage.ts";

export type Run = {
  stage: Stage;
  /** The time of the commit, from `performance.now()`. */
  since: number;
  /** Aborted when the rollout has ended. */
  signal: AbortSignal;
  /** Counts the event `what`, and adds it to the timeline that is printed if the round fails. */
  note: (what: string, detail?: string) => void;
  /** When a process was killed on a demo host, keyed by host name. */
  killedAt: Map<string, number>;
};

/** Resolves early when `signal` is aborted. */
export const sleep = (ms: number, signal: AbortSignal): Promise<unknown> =>
  delay(Math.max(0, ms), undefined, { signal }).catch(() => undefined);

/** Runs each task after the one before it has ended. */
export type Queue = (task: () => Promise<void>) => Promise<void>;
export function createQueue(): Queue {
  let last = Promise.resolve();
  return (task) => (last = last.then(task));
}
