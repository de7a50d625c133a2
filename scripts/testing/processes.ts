/** Reads the machine's processes from /proc. Other systems have none. */
import { readdirSync, readFileSync } from "node:fs";

export type ListedProcess = {
  pid: number;
  parent: number;
  /** The ID and the start time, because IDs are reused. */
  key: string;
  hasEnded: boolean;
  /** Includes the children that have ended and that the process has waited for. */
  cpuSeconds: number;
};

/** Linux reports CPU time in these units on every architecture that Node.js supports. */
const TICKS_PER_SECOND = 100;

/** Oldest first, so that a parent comes before its children. */
export function listProcesses(): ListedProcess[] {
  if (process.platform !== "linux") return [];
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => readProcess(Number(name)) ?? [])
    .toSorted((a, b) => a.started - b.started || a.pid - b.pid);
}

function readProcess(pid: number): (ListedProcess & { started: number }) | undefined {
  const stat = readProc(pid, "stat");
  const [state, parent, ...rest] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const started = rest[17];
  if (started === undefined) return undefined;
  return {
    pid,
    parent: Number(parent),
    started: Number(started),
    key: `${pid}/${started}`,
    hasEnded: state === "Z" || state === "X",
    cpuSeconds: rest.slice(9, 13).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND,
  };
}

/** The processes that the main thread of `pid` has started. Reading these is much cheaper than listing all. */
export const childrenOf = (pid: number): number[] =>
  (readProc(pid, `task/${pid}/children`).match(/\d+/g) ?? []).map(Number);

/** The CPU time that the processes `roots` and their descendants have used so far. */
export const cpuSecondsBelow = (roots: readonly number[]): number =>
  roots.reduce((sum, pid) => sum + (readProcess(pid)?.cpuSeconds ?? 0) + cpuSecondsBelow(childrenOf(pid)), 0);

/** Empty when the process has ended or belongs to another user. */
export function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch (error) {
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) return "";
    throw error;
  }
}
