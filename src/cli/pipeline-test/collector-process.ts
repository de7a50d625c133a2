/** A running collector. Every wait ends with its condition, or fails when the process ends. */
import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { CollectorLog } from "../../domain/pipeline-test/collector-log.ts";
import { CannotTest } from "../../domain/pipeline-test/problem.ts";

export type CollectorProcess = {
  log: CollectorLog;
  /** Waits for `condition`. If the collector ends first, throws CannotTest with the text "before it WHAT". */
  until: (what: string, condition: () => boolean) => Promise<void>;
  /** Makes `until` check its condition again. */
  wake: () => void;
  /** Stops the collector gracefully, so that each component flushes its data into the next. Throws CannotTest. */
  shutDown: () => Promise<void>;
  kill: () => Promise<void>;
};

/** A collector installs its signal handler only after it is ready. On a busy machine, SIGTERM can come first. */
export class StoppedTooEarly extends CannotTest {}

type Start = { cwd: string; env: Record<string, string>; signal: AbortSignal; timeoutSeconds: number };

export function startCollector(
  file: string,
  args: string[],
  { cwd, env, signal, timeoutSeconds }: Start,
): CollectorProcess {
  const log = new CollectorLog();
  const child = spawn(file, args, {
    cwd,
    env: { ...env, PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let changed = Promise.withResolvers<void>();
  let [hasEnded, hasTimedOut] = [false, false];
  const wake = (): void => {
    changed.resolve();
    changed = Promise.withResolvers();
  };
  const kill = (): void => {
    child.kill("SIGKILL");
    child.stderr.destroy();
  };
  const timer = setTimeout(() => {
    hasTimedOut = true;
    kill();
  }, timeoutSeconds * 1000);
  signal.addEventListener("abort", kill);
  createInterface(child.stderr).on("line", (line) => {
    log.add(line);
    wake();
  });
  child.on("error", (error) => log.add(error.message));
  const ended = new Promise((resolve) => child.on("close", resolve)).then(() => {
    clearTimeout(timer);
    signal.removeEventListener("abort", kill);
    hasEnded = true;
    return wake();
  });
  const until = async (what: string, condition: () => boolean): Promise<void> => {
    while (!condition()) {
      signal.throwIfAborted();
      if (hasEnded) throw endedBefore(what, child, log, hasTimedOut ? timeoutSeconds : undefined);
      await changed.promise;
    }
  };
  return {
    log,
    until,
    wake,
    shutDown: () => {
      child.kill("SIGTERM");
      return until("had flushed its data", () => hasEnded && child.exitCode === 0 && log.isShutDown);
    },
    kill: () => (kill(), ended),
  };
}

function endedBefore(what: string, { signalCode, exitCode }: ChildProcess, log: CollectorLog, timeout?: number): Error {
  const how = timeout === undefined ? `exited (${signalCode ?? exitCode})` : `timed out after ${timeout} s`;
  const message = [`the collector ${how} before it ${what}`, ...log.plain].join("\n");
  return signalCode === "SIGTERM" ? new StoppedTooEarly(message) : new CannotTest(message);
}
