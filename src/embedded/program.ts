/** Starts Myriarch's programs as child processes, with a log file and a ready line. They exit with their parent. */
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { logTail, startChild, within, type Child, type StopStep } from "./child.ts";
import { readRebuildable } from "./files.ts";
import { endProcess, inspectProcess } from "./processes.ts";

export type ProgramOptions = {
  /**
   * Must be unique in the data folder. Names the log file, and the PID file by which the next start finds an orphan.
   */
  name: string;
  /** Absolute path of the TypeScript file, for example of `src/bin/myriarch-depot.ts`. */
  script: string;
  args: readonly string[];
  dataDir: string;
  /** Added to our own environment. */
  env?: Readonly<Record<string, string>>;
  cwd?: string;
  readyMs?: number;
  /** Aborts the start: stops the program and throws the abort reason. */
  signal?: AbortSignal | undefined;
  /**
   * Finds the cause of a failed start in the log lines. Needed for a program that keeps running after such a failure.
   */
  failure?: LogWait["failure"];
};

/** What a program prints on standard output once it serves: `{"ready":true,"url":"http://127.0.0.1:4711"}`. */
type ReadyLine = { ready: true; url?: string } & Readonly<Record<string, unknown>>;
export type Program = Child & { ready: ReadyLine };

const STOP: readonly StopStep[] = [
  { signal: "SIGTERM", waitMs: 15_000 },
  { signal: "SIGKILL", waitMs: 5_000 },
];
const READ_EVERY_MS = 50;
const END_WITH_PARENT = new URL("./end-with-parent.ts", import.meta.url).href;
export const programPath = (name: string): string => fileURLToPath(new URL(`../bin/${name}.ts`, import.meta.url));

/** Starts the program and waits for its ready line. First stops any orphan of the same name from an earlier run. */
export async function startProgram(options: ProgramOptions): Promise<Program> {
  const { name, dataDir, signal, failure, readyMs = 60_000 } = options;
  signal?.throwIfAborted();
  await Promise.all(["logs", "run"].map((folder) => mkdir(join(dataDir, folder), { recursive: true, mode: 0o700 })));
  const note = join(dataDir, "run", `${name}.json`);
  await endEarlier(note);
  // An install may have replaced or removed the Node.js binary that runs this process.
  if (!existsSync(process.execPath)) throw new Error(`${process.execPath} no longer exists. Start again.`);
  const child = await startChild({
    name,
    command: process.execPath,
    args: ["--import", END_WITH_PARENT, options.script, ...options.args],
    env: { ...process.env, ...options.env, MYRIARCH_PARENT_PID: String(process.pid) },
    cwd: options.cwd ?? dataDir,
    logFile: join(dataDir, "logs", `${name}.log`),
    stopSteps: STOP,
    endsBy: "stdin",
  });
  await remember(note, child.pid);
  try {
    return { ...child, ready: await untilLogged(child, readyLineOf, { withinMs: readyMs, signal, failure }) };
  } catch (error) {
    await child.stop();
    throw error;
  }
}

type LogWait = {
  withinMs: number;
  signal?: AbortSignal | undefined;
  failure?: ((lines: readonly string[]) => string | undefined) | undefined;
};

/** Waits until `find` finds something in the log of this start. Throws as soon as the program has exited or failed. */
export async function untilLogged<T>(
  child: Child,
  find: (lines: readonly string[]) => T | undefined,
  { withinMs, signal, failure }: LogWait,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    signal?.throwIfAborted();
    const exit = child.exit(); // check first, so that the log is complete if the program has exited
    const lines = (await readFile(child.logFile)).subarray(child.logStart).toString("utf8").split("\n").slice(0, -1);
    const cause = failure?.(lines);
    if (cause !== undefined) throw new Error(`cannot start ${child.name}: ${cause}`);
    const found = find(lines);
    if (found !== undefined) return found;
    if (exit !== undefined || performance.now() > deadline) {
      const why = exit === undefined ? `is not ready after ${withinMs} ms` : `ended (${exit.signal ?? exit.code})`;
      throw new Error(`${child.name} ${why}. Last log lines:\n${logTail(child)}`);
    }
    await within(child.exited, READ_EVERY_MS);
  }
}

function readyLineOf(lines: readonly string[]): ReadyLine | undefined {
  const line = lines.find((text) => text.startsWith('{"ready":true'));
  return line === undefined ? undefined : (JSON.parse(line) as ReadyLine);
}

async function remember(note: string, pid: number): Promise<void> {
  const process = inspectProcess(pid);
  if (process === undefined) return; // already exited; the wait for readiness reports why
  await writeFile(note, JSON.stringify(process));
}

async function endEarlier(note: string): Promise<void> {
  const { pid, started } = await readRebuildable(note);
  const earlier = inspectProcess(Number(pid));
  if (earlier !== undefined && earlier.started === started) await endProcess(earlier, STOP);
  await rm(note, { force: true });
}
