/** Runs one tier as a child process. It always ends, and none of the tier's processes outlives it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import {
  countReport,
  CPU_VARIABLE,
  fileTimes,
  readCounts,
  unexplainedSkips,
  type AllowedSkip,
  type Counts,
  type FileTime,
  type Report,
} from "./counts.ts";
import { raiseCpuShare } from "./cpu-share.ts";
import { describeFailure, lastLines } from "./failures.ts";
import { watchProcesses } from "./leftovers.ts";
import { createMemoryFolder, plainTmpdir } from "./memory-folder.ts";
import { decodeProgress, type Progress } from "./progress.ts";
import { guardProcess } from "../../src/embedded/child.ts";
import type { Tier } from "../tiers.ts";

export const ROOT = dirname(dirname(import.meta.dirname));
const TAIL_LENGTH = 200_000;

export type TierOptions = {
  /** Further arguments of vitest. */
  vitestArgs: readonly string[];
  /** If set, the tier fails when it runs no test, or skips a test that is not listed here. */
  allowedSkips: readonly AllowedSkip[] | undefined;
  /** With "pipe", nothing is printed, and Vitest reports only what failed. */
  output: "inherit" | "pipe";
  onProgress?: (progress: Progress) => void;
  /** How long processes may take to end after the tests have ended. */
  graceMs: number;
  /** Ends the tier, as a failure. */
  signal: AbortSignal;
};
export type TierResult = {
  counts: Counts;
  failures: string[];
  /** A test failed, as opposed to the run being stopped or leaving something behind. */
  hasFailedTest: boolean;
  files: FileTime[];
  /** The end of the piped output. */
  output: string;
};

export async function runTier(
  { run, inMemory, wrapper, env: own }: Omit<Tier, "load">,
  options: TierOptions,
): Promise<TierResult> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-report-"));
  const [reportFile, countsFile, cpuFile] = [join(folder, "report.json"), join(folder, "counts"), join(folder, "cpu")];
  const memory = inMemory === true ? await createMemoryFolder() : undefined;
  const env = { ...own, MYRIARCH_COUNTS: countsFile, [CPU_VARIABLE]: cpuFile, TMPDIR: memory ?? plainTmpdir() };
  try {
    for (const file of [countsFile, cpuFile]) await writeFile(file, "");
    const args = "program" in run ? run.program : vitestCommand(run.vitest, reportFile, options);
    const wrapped = wrapper === undefined ? args : [wrapper, process.execPath, ...args];
    const { exitCode, problems, tail } = await runWatched(wrapped, env, reportFile, options);
    const report = existsSync(reportFile) ? (JSON.parse(await readFile(reportFile, "utf8")) as Report) : undefined;
    const recorded = readCounts(countsFile);
    const counts = report === undefined ? recorded.counts : countReport(report, exitCode);
    if (report === undefined && exitCode !== 0 && counts.failed === 0) problems.push(`exit code ${exitCode}`);
    const isUnexplained = exitCode !== 0 && recorded.failures.length === 0;
    const failures = isUnexplained ? [describeFailure("with this output:", lastLines(tail))] : recorded.failures;
    if (options.allowedSkips !== undefined && counts.failed === 0) {
      const skips = report === undefined ? [] : unexplainedSkips(report, ROOT, options.allowedSkips);
      problems.push(...skips.map((test) => `skipped in CI, and not listed in test/allowed-skips.ts: ${test}`));
      if (counts.passed === 0 && problems.length === 0) problems.push("no test ran");
    }
    return {
      counts: { ...counts, failed: counts.failed + problems.length },
      failures: [...failures, ...problems.map((problem) => `FAILED ${problem}`)],
      hasFailedTest: recorded.failures.length > 0,
      files: report ? fileTimes(report, ROOT, await readFile(cpuFile, "utf8")) : [],
      output: tail,
    };
  } finally {
    await rm(folder, { recursive: true, force: true });
    if (memory !== undefined) await rm(memory, { recursive: true, force: true });
  }
}

const vitestCommand = (args: readonly string[], reportFile: string, options: TierOptions): string[] => [
  join(ROOT, "node_modules", "vitest", "vitest.mjs"),
  "run",
  ...(options.output === "inherit"
    ? ["--reporter=default"]
    : ["--reporter=minimal", `--reporter=${join(import.meta.dirname, "progress-reporter.ts")}`]),
  `--reporter=${join(import.meta.dirname, "failure-reporter.ts")}`,
  "--reporter=json",
  `--outputFile.json=${reportFile}`,
  ...args,
  ...options.vitestArgs,
];

async function runWatched(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  reportFile: string,
  { output, onProgress, graceMs, signal }: TierOptions,
): Promise<{ exitCode: number | null; problems: string[]; tail: string }> {
  const watch = watchProcesses();
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: { ...process.env, ...env, ...watch.env },
    stdio: ["ignore", output, output],
    detached: true,
  });
  await once(child, "spawn");
  const pid = child.pid as number;
  raiseCpuShare(pid);
  // Signals to our process group no longer reach the tier.
  child.once("exit", guardProcess(pid, "SIGTERM"));
  let tail = "";
  for (const pipe of [child.stdout, child.stderr].filter((it) => it !== null))
    createInterface(pipe).on("line", (line) => {
      const progress = decodeProgress(line);
      if (progress === undefined) tail = `${tail}${line}\n`.slice(-TAIL_LENGTH);
      else onProgress?.(progress);
    });
  // Not "close": a process that was left behind may hold the pipes open.
  const exited = once(child, "exit");
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  while (isRunning() && !signal.aborted && !existsSync(reportFile)) await Promise.race([exited, delay(200)]);

  const problems = signal.aborted ? [`stopped: ${String(signal.reason)}`] : [];
  if (signal.aborted) child.kill("SIGTERM");
  // The report comes before the global teardown, which stops servers: that gets a grace period of its own.
  await Promise.race([exited, delay(3 * graceMs, undefined, { ref: false })]);
  for (const { pid: left, command, file } of await watch.sweep(graceMs))
    problems.push(`${file ?? "a test"} left process ${left} running, now killed: ${command.slice(0, 300)}`);
  child.kill("SIGKILL");
  await exited;
  for (const pipe of [child.stdout, child.stderr]) pipe?.destroy();
  return { exitCode: child.exitCode, problems, tail };
}
