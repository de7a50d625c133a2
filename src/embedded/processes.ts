/**
 * Inspects and stops other processes. A process is identified by its PID and start time, because PIDs are reused and
 * signal 0 succeeds on zombies.
 */
import { readFileSync, readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { listByPs } from "../files/ps.ts";

export type ProcessInfo = { pid: number; /** Changes when the PID is reused. */ started: string; args: string[] };

const LINUX = process.platform === "linux";

/** The process, or undefined when it is gone, a zombie, or hidden. `args` is its command line. */
export function inspectProcess(pid: number): ProcessInfo | undefined {
  if (!Number.isSafeInteger(pid) || pid <= 0) return undefined;
  return LINUX ? inspectLinux(pid) : listByPs(pid)[0];
}

/** Every visible process whose command line satisfies `fits`. */
export function findProcesses(fits: (args: string[]) => boolean): ProcessInfo[] {
  const all = LINUX
    ? readdirSync("/proc")
        .filter((name) => /^\d+$/.test(name))
        .flatMap((name) => inspectLinux(Number(name)) ?? [])
    : listByPs();
  return all.filter(({ args }) => fits(args));
}

/**
 * Resolves to true once the process is gone, or to false after `atMostMs`. It polls, because only a child process has
 * an exit event.
 */
async function waitGone({ pid, started }: ProcessInfo, atMostMs: number): Promise<boolean> {
  const deadline = performance.now() + atMostMs;
  while (inspectProcess(pid)?.started === started) {
    if (performance.now() > deadline) return false;
    await delay(20);
  }
  return true;
}

/** Signals a process, or a group if `pid` is negative. A missing process is not an error. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** Stops a process that is not our child, waiting after each signal. Throws if it survives the last one. */
export async function endProcess(
  target: ProcessInfo,
  steps: readonly { signal: NodeJS.Signals; waitMs: number }[],
): Promise<void> {
  for (const { signal, waitMs } of steps) {
    if (inspectProcess(target.pid)?.started !== target.started) return;
    signalProcess(target.pid, signal);
    if (await waitGone(target, waitMs)) return;
  }
  throw new Error(`process ${target.pid} (${target.args[0] ?? "?"}) did not exit`);
}

function inspectLinux(pid: number): ProcessInfo | undefined {
  let stat: string;
  let cmdline: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    cmdline = readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch (error) {
    if (["ENOENT", "ESRCH", "EACCES"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
  // The second field is the name in parentheses and may contain any character. Field 3 is the state, and field 22 the
  // start time.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const started = fields[19];
  if (fields[0] === "Z" || fields[0] === "X" || started === undefined) return undefined;
  return { pid, started, args: cmdline.split("\0").slice(0, -1) };
}
