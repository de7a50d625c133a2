/**
 * With `passthrough_logs`, upstream's supervisor closes the collector's pipes as soon as the collector exits, and so
 * sometimes loses its last output. That happens to about one fatal error in twenty on a busy machine.
 */
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../eventually.ts";

const CLOSED_EARLY = /Error reading agent stderr.*file already closed/;
const FAILED = "Agent crashed during config application";
const MAX_TRIES = 8;

export type Provocation<T> = {
  /** A part of the collector's fatal error. */
  cause: string;
  /** The supervisor's whole log. */
  log: () => Promise<string>;
  /** Makes the collector fail, with another configuration for each `n`. */
  provoke: (n: number) => Promise<T>;
  /** Called with the result of each try in which the supervisor lost the collector's error. */
  whenLost?: (result: T) => void;
};

/**
 * Resolves with the first try whose cause the supervisor has read. A try is repeated only if the supervisor's own log
 * lacks the cause and shows the closed pipe, so a cause that Myriarch loses still fails the test.
 */
export async function provokeLoggedFailure<T>({ cause, log, provoke, whenLost }: Provocation<T>): Promise<T> {
  for (let n = 0; n < MAX_TRIES; n++) {
    const from = (await log()).length;
    const result = await provoke(n);
    const probe = async (): Promise<string | false> => {
      const text = firstFailureIn((await log()).slice(from));
      return (text.includes(cause) || (text.includes(FAILED) && CLOSED_EARLY.test(text))) && text;
    };
    const pause = (): Promise<void> => delay(500); // reading a host's journal is expensive
    const logged = await eventually(`the supervisor logs "${cause}" or a closed pipe`, probe, 240_000, { pause });
    if (logged.includes(cause)) return result;
    console.warn(`the supervisor lost the output with "${cause}"; provoking the failure again`);
    whenLost?.(result);
  }
  throw new Error(`the supervisor lost the output with "${cause}" ${MAX_TRIES} times in a row`);
}

/** The supervisor starts the collector again after 5 s, but reports only the first exit as the configuration's status. */
function firstFailureIn(log: string): string {
  const lines = log.split("\n");
  const timeOf = (line = ""): number => Number(/"ts":([\d.]+)/.exec(line)?.[1]);
  const failedAt = timeOf(lines.find((line) => line.includes(FAILED)));
  return Number.isNaN(failedAt) ? log : lines.filter((line) => timeOf(line) < failedAt + 5).join("\n");
}
