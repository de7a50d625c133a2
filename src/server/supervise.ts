/**
 * `myriarchd` without `--roles`: one API process and one worker process under one parent, so that a native crash in
 * the worker does not disconnect the agents. A child that dies or hangs is restarted with backoff, and the parent
 * exits after both have exited.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { nextDelayMs } from "../domain/backoff.ts";

export const ROLES = ["api", "worker"] as const;
export type Role = (typeof ROLES)[number];

/** A child that exits with this code has a configuration, or a database schema, that a restart cannot fix. */
export const EXIT_CONFIG = 78;
const FIRST_BACKOFF_MS = 250;
const MAX_BACKOFF_MS = 15_000;
const STABLE_MS = 30_000;
/** Longer than a role's normal shutdown, in which it disconnects agents and hands over activities. */
const STOP_MS = 30_000;
const BEAT_MS = 5_000;
/** Two minutes. Intervals are counted instead of time, so that a suspended machine kills nothing when it wakes. */
const MISSED_BEATS = 24;

type Options = {
  program: string;
  args: readonly string[];
  log: Logger;
  /** How long the worker may wait at shutdown for its staged archives to be replicated. */
  drainTimeoutMs: number;
};

/**
 * Resolves with the exit code once every role has ended after SIGTERM, SIGINT or a configuration error. The worker
 * stops first, so that the API can report its drain and serve staged archives meanwhile. A second signal kills both.
 */
export async function supervise({ program, args, log, drainTimeoutMs }: Options): Promise<number> {
  const children = new Map<Role, ChildProcess>();
  const roles = new Map<Role, Promise<void>>();
  const stopping = new AbortController();
  let exitCode = 0;
  const stopRole = async (role: Role, withinMs: number): Promise<void> => {
    children.get(role)?.kill("SIGTERM");
    const killing = setTimeout(() => children.get(role)?.kill("SIGKILL"), withinMs);
    await roles.get(role);
    clearTimeout(killing);
  };
  const stop = (): void => {
    if (stopping.signal.aborted) {
      for (const child of children.values()) child.kill("SIGKILL");
      return;
    }
    stopping.abort();
    void stopRole("worker", drainTimeoutMs + STOP_MS).then(() => stopRole("api", STOP_MS));
  };
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, stop);
  process.on("disconnect", () => stopping.signal.aborted || stop());

  const keep = async (role: Role): Promise<void> => {
    let backoffMs = FIRST_BACKOFF_MS;
    while (!stopping.signal.aborted) {
      const startedAt = performance.now();
      const child = spawn(process.execPath, [program, ...args, "--roles", role], {
        stdio: ["ignore", "inherit", "inherit", "ipc"],
        // In our process group, the child would get Ctrl-C as well as our signal, and exit at once.
        detached: true,
      });
      children.set(role, child);
      killWhenSilent(child, () => log.error({ role }, "process does not answer; killing it"));
      const { code, signal } = await ended(child);
      if (stopping.signal.aborted) return;
      if (code === EXIT_CONFIG) {
        exitCode = EXIT_CONFIG;
        stop();
        return;
      }
      if (performance.now() - startedAt > STABLE_MS) backoffMs = FIRST_BACKOFF_MS;
      log.error({ role, code, signal, backoffMs }, "process exited; restarting it");
      await delay(backoffMs, undefined, { signal: stopping.signal }).catch((error: Error) => {
        if (error.name !== "AbortError") throw error;
      });
      backoffMs = nextDelayMs(backoffMs, MAX_BACKOFF_MS);
    }
  };
  for (const role of ROLES) roles.set(role, keep(role));
  await Promise.all(roles.values());
  return exitCode;
}

/** A role sends heartbeats from its event loop, so they end if the process is stopped or blocked. */
export function killWhenSilent(child: ChildProcess, onSilent: () => void): void {
  let missed = 0;
  const timer = setInterval(() => {
    if (++missed !== MISSED_BEATS) return;
    onSilent();
    child.kill("SIGKILL");
  }, BEAT_MS).unref();
  child.on("message", () => (missed = 0));
  void ended(child).then(() => clearInterval(timer));
}

const ended = (child: ChildProcess): Promise<{ code: number | null; signal: string | null }> =>
  new Promise((resolve) => {
    child.once("exit", (code, signal) => resolve({ code, signal }));
    child.once("error", () => resolve({ code: null, signal: null }));
  });

/** Why a role shuts down. */
export type EndCause = "SIGTERM" | "SIGINT" | "parent gone";
export type Ending = {
  /** Registers a cleanup. Cleanups run in reverse order. */
  onEnd: (close: (cause: EndCause) => unknown) => void;
  /** Aborted when shutdown begins. */
  signal: AbortSignal;
};

/**
 * Sets up a role's shutdown: SIGTERM, SIGINT or the parent's death runs the registered cleanups once, and a second
 * signal exits immediately. Call it before the first `await`, so that a parent that dies during startup leaves no
 * orphan. An orphan kills itself after `orphanMs`, because no other process would end a shutdown that hangs.
 */
export function endsGracefully(log: Logger, orphanMs = STOP_MS): Ending {
  const ending = new AbortController();
  const closers: ((cause: EndCause) => unknown)[] = [];
  const closeAll = async (cause: EndCause): Promise<void> => {
    for (const close of closers.toReversed()) await close(cause);
  };
  const end = (cause: EndCause): void => {
    if (ending.signal.aborted) {
      if (cause !== "parent gone") process.exit(1);
      return;
    }
    log.info({ cause }, "stopping");
    ending.abort();
    closeAll(cause).then(
      () => process.exit(0),
      (error: unknown) => {
        log.error({ err: error }, "shutdown failed");
        process.exit(1);
      },
    );
  };
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, () => end(signal));
  const orphaned = (): void => {
    // Not `exit`: that waits for threads, and Temporal's worker may hang in one.
    setTimeout(() => process.kill(process.pid, "SIGKILL"), orphanMs);
    end("parent gone");
  };
  if (process.send !== undefined) {
    process.on("disconnect", orphaned);
    // With a callback, a closed channel raises no error.
    const beat = (): unknown => process.send?.("heartbeat", undefined, undefined, () => undefined);
    setInterval(beat, BEAT_MS).unref();
    beat();
    // The parent may have died while this role's code was loading.
    if (!process.connected) orphaned();
  }
  return { onEnd: (close) => void closers.push(close), signal: ending.signal };
}
