/**
 * Finds and ends the processes that one test run left behind, and no others. A process belongs to the run if it inherited
 * the run's marker variable, or if it was seen as a descendant of the run: servers get a clean environment. Linux only.
 */
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { inspectProcess, signalProcess } from "../../src/embedded/processes.ts";

export type Leftover = {
  pid: number;
  command: string;
  /** The test file that started it, if known. */ file: string | undefined;
};
export type ProcessWatch = {
  /** Add this to the environment of the run. */
  env: Readonly<Record<string, string>>;
  /** Waits up to `graceMs` for the run's processes to end, then kills and returns those that did not. */
  sweep(graceMs: number): Promise<Leftover[]>;
};

/** Set by test/support/setup/name-file.ts. */
export const FILE_VARIABLE = "TEST_FILE";
const SCAN_MS = 2_000;

export function watchProcesses(): ProcessWatch {
  // The id is in the name, so that a run inside a run carries both markers.
  const marker = `TEST_RUN_${randomBytes(8).toString("hex")}`;
  /** By process id and start time, because ids are reused. */
  const known = new Map<string, { isOurs: boolean; file: string | undefined; reads: number }>();

  const scan = (): Omit<Leftover, "command">[] => {
    const all = listProcesses();
    const keys = new Map(all.map(({ pid, key }) => [pid, key]));
    return all.flatMap(({ pid, parent, key }) => {
      let seen = known.get(key);
      // Read twice: between fork and exec a process still has its parent's environment.
      if (seen === undefined || (!seen.isOurs && seen.reads < 2)) {
        const env = readProc(pid, "environ").split("\0");
        const inherited = known.get(keys.get(parent) ?? "");
        const file = env.find((entry) => entry.startsWith(`${FILE_VARIABLE}=`))?.slice(FILE_VARIABLE.length + 1);
        const isOurs = env.includes(`${marker}=1`) || inherited?.isOurs === true;
        seen = { isOurs, file: file ?? inherited?.file, reads: (seen?.reads ?? 0) + 1 };
        known.set(key, seen);
      }
      return seen.isOurs ? [{ pid, file: seen.file }] : [];
    });
  };
  const scanning = setInterval(scan, SCAN_MS).unref();

  return {
    env: { [marker]: "1" },
    sweep: async (graceMs) => {
      clearInterval(scanning);
      const deadline = performance.now() + graceMs;
      while (scan().length > 0 && performance.now() < deadline) await delay(100);
      const leftovers = scan().map((it) => ({ ...it, command: inspectProcess(it.pid)?.args.join(" ") ?? "" }));
      // Repeated, because a supervisor may start a child between the scan and its own end.
      for (let round = 0, left = scan(); left.length > 0 && round < 50; round += 1, left = scan()) {
        for (const { pid } of left) signalProcess(pid, "SIGKILL");
        await delay(100);
      }
      return leftovers;
    },
  };
}

/** Oldest first, so that a parent comes before its children. Zombies have ended. */
function listProcesses(): { pid: number; parent: number; key: string }[] {
  if (process.platform !== "linux") return [];
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      const stat = readProc(Number(name), "stat");
      const [state, parent, ...rest] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      const started = rest[17];
      if (started === undefined || state === "Z" || state === "X") return [];
      return [{ pid: Number(name), parent: Number(parent), started: Number(started), key: `${name}/${started}` }];
    })
    .toSorted((a, b) => a.started - b.started || a.pid - b.pid);
}

/** Empty when the process has ended or belongs to another user. */
function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch (error) {
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) return "";
    throw error;
  }
}
