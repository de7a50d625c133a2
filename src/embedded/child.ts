/**
 * Child processes that never outlive their parent. Each runs in its own process group, so that Ctrl-C reaches only the
 * parent, which stops the children in order. Each also has a guard: a small shell that reads a pipe from the parent
 * and kills the child when the pipe closes, even after SIGKILL. If the guard is killed too, the next start finds the
 * child by its command line.
 */
import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { closeSync, openSync, readFileSync, renameSync, statSync } from "node:fs";
import { once } from "node:events";
import { signalProcess } from "./processes.ts";

export type StopStep = { signal: NodeJS.Signals; waitMs: number };
export type Exit = { code: number | null; signal: NodeJS.Signals | null };

export type ChildOptions = {
  name: string;
  command: string;
  args: readonly string[];
  /** The whole environment; nothing is inherited. */
  env: NodeJS.ProcessEnv;
  cwd: string;
  /** The child appends its standard output and error directly to this file, because a pipe would break when we exit. */
  logFile: string;
  user?: { uid: number; gid: number } | undefined;
  /** The signals that stop the child, in order. The last must be one that the child cannot ignore. */
  stopSteps: readonly StopStep[];
  /** How the child ends when we die. With "stdin" it has no guard, and must exit when its standard input closes. */
  endsBy?: "guard" | "stdin";
};

export type Child = {
  name: string;
  pid: number;
  logFile: string;
  /** Where this start's lines begin in the log file, in bytes. */
  logStart: number;
  exited: Promise<Exit>;
  /** The exit status, or undefined while the child is running. */
  exit(): Exit | undefined;
  /** Resolves when the process has ended; the same promise for every caller. */
  stop(): Promise<Exit>;
  signal(signal: NodeJS.Signals): void;
};

export const MAX_LOG_BYTES = 20 * 1024 ** 2;

/** Starts the child and its guard. Afterwards the process exists (it need not be ready). Throws when it cannot start. */
export async function startChild(options: ChildOptions): Promise<Child> {
  const { name, logFile } = options;
  const { log, logStart } = openLog(logFile);
  let child: ChildProcess;
  try {
    const stdio: StdioOptions = [options.endsBy === "stdin" ? "pipe" : "ignore", log, log];
    child = spawn(options.command, options.args, {
      cwd: options.cwd,
      env: options.env,
      detached: true,
      stdio,
      ...options.user,
    });
    await once(child, "spawn");
  } catch (error) {
    throw new Error(`${name}: cannot start ${options.command}`, { cause: error });
  } finally {
    closeSync(log);
  }
  const pid = child.pid;
  if (pid === undefined) throw new Error(`${name}: started without a process id`);
  const unguard = options.endsBy === "stdin" ? undefined : guardProcess(pid, options.stopSteps[0]?.signal ?? "SIGTERM");

  let ended: Exit | undefined;
  const exited = new Promise<Exit>((resolve) => {
    child.once("exit", (code, signal) => {
      ended = { code, signal };
      unguard?.();
      resolve(ended);
    });
  });
  // The pipe breaks if the child exits first. The exit itself is reported elsewhere.
  child.stdin?.on("error", () => undefined);
  let stopping: Promise<Exit> | undefined;
  return {
    name,
    pid,
    logFile,
    logStart,
    exited,
    exit: () => ended,
    stop: () => (stopping ??= stopChild(pid, exited, () => ended !== undefined, options.stopSteps)),
    signal: (signal) => {
      if (ended === undefined) signalProcess(pid, signal);
    },
  };
}

/** The child's last log lines since this start, for error messages. */
export function logTail(child: Pick<Child, "logFile" | "logStart">, lines = 30): string {
  const written = readFileSync(child.logFile).subarray(child.logStart).toString("utf8");
  return written.trimEnd().split("\n").slice(-lines).join("\n");
}

async function stopChild(
  pid: number,
  exited: Promise<Exit>,
  ended: () => boolean,
  steps: readonly StopStep[],
): Promise<Exit> {
  for (const { signal, waitMs } of steps) {
    if (ended()) break;
    signalProcess(pid, signal);
    await within(exited, waitMs);
  }
  return exited;
}

/** Resolves with the promise, or undefined after `ms`; leaves no timer behind. */
export async function within<T>(promise: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, ms, undefined);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * The guard's script. `cat` returns when the pipe from this process closes. The script is passed as an argument,
 * because the child's user may be unable to read our folders. SIGINT works as the stop signal because the servers
 * install their own handler for it, although shells start background commands with it ignored.
 */
const GUARD = `cat >/dev/null
kill -"$2" "$1" 2>/dev/null || exit 0
i=0
while [ $i -lt 15 ]; do kill -0 "$1" 2>/dev/null || exit 0; sleep 1; i=$((i+1)); done
kill -KILL "$1" 2>/dev/null`;

/** Starts a guard that kills `pid` when this process dies. Call the returned function once `pid` has exited. */
export function guardProcess(pid: number, signal: NodeJS.Signals): () => void {
  const guard = spawn("/bin/sh", ["-c", GUARD, "myriarch-guard", String(pid), signal.replace("SIG", "")], {
    cwd: "/",
    env: { PATH: "/usr/bin:/bin" },
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  guard.on("error", () => undefined); // without a shell, the next start cleans up the orphan
  guard.stdin?.on("error", () => undefined); // the same applies if the guard was killed
  guard.unref();
  (guard.stdin as unknown as { unref?: () => void } | null)?.unref?.();
  // Kill the guard. If its pipe closed instead, it would signal a PID that may have been reused.
  return () => void guard.kill("SIGKILL");
}

function openLog(logFile: string): { log: number; logStart: number } {
  const size = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
  if (size > MAX_LOG_BYTES) renameSync(logFile, `${logFile}.1`);
  return { log: openSync(logFile, "a", 0o600), logStart: size > MAX_LOG_BYTES ? 0 : size };
}
