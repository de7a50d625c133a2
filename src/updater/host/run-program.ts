/** Runs a program with limits on time and output, in its own process group so that none of its children survive. */
import { spawn } from "node:child_process";
import type { Clock } from "../clock.ts";

export type ProgramRun = {
  file: string;
  args: readonly string[];
  timeoutMs: number;
  env?: Record<string, string> | undefined;
  cwd?: string | undefined;
  uid?: number | undefined;
  gid?: number | undefined;
  /** How much output to keep. The default is 64 KiB of both streams. With `isLimit`, more ends the program like a timeout. */
  keep?: { stream: "stdout" | "both"; maxBytes: number; isLimit?: boolean } | undefined;
  /** Ends the program like a timeout. */
  signal?: AbortSignal | undefined;
  /** Its standard input. */
  input?: Uint8Array;
  onOutput?: (text: string) => void;
};
export type ProgramResult = {
  /** Null if the program was killed by a signal or timed out. */
  code: number | null;
  timedOut: boolean;
  /** The beginning of the output, up to `keep.maxBytes`. */
  output: string;
};
/** Runs a fixed binary; `what` names the call in errors. */
export type RunBinary = (what: string, run: Omit<ProgramRun, "file">) => Promise<ProgramResult>;

const KEEP: NonNullable<ProgramRun["keep"]> = { stream: "both", maxBytes: 64 * 1024 };
const BUSY_TRIES = 20;
const BUSY_WAIT_MS = 50;

/** Throws only when the program cannot be started at all. */
export async function runProgram(run: ProgramRun, clock: Clock): Promise<ProgramResult> {
  for (let tries = 1; ; tries++) {
    try {
      return await runOnce(run);
    } catch (error) {
      // a file just written may still be held open for writing by a child that another thread is starting
      if ((error as NodeJS.ErrnoException).code !== "ETXTBSY" || tries >= BUSY_TRIES) throw error;
      await clock.sleep(BUSY_WAIT_MS);
    }
  }
}

async function runOnce(run: ProgramRun): Promise<ProgramResult> {
  const { file, args, timeoutMs, env, cwd, uid, gid, keep = KEEP, signal, input, onOutput } = run;
  return await new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      stdio: [input === undefined ? "ignore" : "pipe", "pipe", "pipe"],
      // A detached process has no console on Windows, and PowerShell then exits with code 0 without running anything.
      detached: process.platform !== "win32",
      windowsHide: true,
      cwd,
      ...(env === undefined ? {} : { env }),
      ...(uid === undefined ? {} : { uid }),
      ...(gid === undefined ? {} : { gid }),
    });
    child.stdin?.on("error", () => undefined).end(input); // the exit code shows a program that ends early
    const chunks: Buffer[] = [];
    let bytes = 0;
    let timedOut = false;
    const take = (chunk: Buffer) => {
      if (bytes < keep.maxBytes) chunks.push(chunk.subarray(0, keep.maxBytes - bytes));
      bytes += chunk.byteLength;
      onOutput?.(chunk.toString("utf8"));
      if (keep.isLimit === true && bytes > keep.maxBytes && !timedOut) cutOff();
    };
    child.stdout?.on("data", take);
    if (keep.stream === "both") child.stderr?.on("data", take);
    else child.stderr?.resume();
    const endGroup = () => {
      if (child.pid === undefined) return;
      try {
        // Windows reuses PIDs quickly. Unlike a kill by PID, `child.kill` cannot hit another process.
        if (process.platform === "win32") child.kill("SIGKILL");
        else process.kill(-child.pid, "SIGKILL");
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
      }
    };
    const cutOff = () => {
      timedOut = true;
      endGroup();
    };
    const timer = setTimeout(cutOff, signal?.aborted ? 0 : timeoutMs);
    signal?.addEventListener("abort", cutOff);
    child.once("error", (error) => {
      clearTimeout(timer);
      reject(error);
    });
    // Children left in its process group would keep our pipes open.
    child.once("exit", endGroup);
    child.once("close", (code) => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", cutOff);
      resolve({ code, timedOut, output: Buffer.concat(chunks).toString("utf8") });
    });
  });
}

export type RunCommand = (file: string, args: readonly string[], timeoutMs: number) => Promise<ProgramResult>;
