/**
 * Tests the new collector before anything on the host changes. It must run, print the expected version, have the
 * required components and accept its configuration. The supervisor must also be able to restart. The collector's
 * output stays in the host's log.
 */
import { StepError } from "../../domain/updater/step-error.ts";
import { validationCause, type ValidationCause } from "../../domain/updater/validation-cause.ts";
import { normalizeVersion } from "../../domain/updater/version.ts";
import type { Clock } from "../clock.ts";
import type { CollectorLaunch } from "./collector-launch.ts";
import { lacks, missingComponents } from "./component-check.ts";
import type { Runnable } from "../container/run-copies.ts";
import { readForeignFile } from "../disk/files.ts";
import { noexecMountOf } from "../disk/find-filesystem.ts";
import { asAccount, canActAs } from "../host/account.ts";
import type { Log } from "../host/service.ts";
import { runProgram, type ProgramResult, type ProgramRun, type RunBinary } from "../host/run-program.ts";
import { savedConfigProblem } from "../recovery/saved-config.ts";

export type Preflight = {
  binaryPath: string;
  /** If undefined, the binary runs from `binaryPath`. */
  runnable?: Runnable | undefined;
  version: string;
  /** How the supervisor launches the collector. Without it `validate` is not run. */
  validate: (() => Promise<CollectorLaunch>) | undefined;
  /** The supervisor's copy of its last remote configuration. */
  lastRemoteConfig: string;
  /** The file with the configuration that the new collector will run with. */
  effectiveConfig?: string | undefined;
  /** Describes a conflict on a port that the supervisor or the configuration needs, if there is one. */
  portProblem?: ((effectiveConfig: string | undefined) => Promise<string | undefined>) | undefined;
  /**
   * Why the installed supervisor cannot run this collector version. Undefined if it can, or if the supervisor's version
   * is unknown.
   */
  supervisorProblem?: ((version: string) => Promise<string | undefined>) | undefined;
};
type Run = (what: string, run: ProgramRun) => Promise<ProgramResult>;

const VERSION_TIMEOUT_MS = 30_000;
const VALIDATE_TIMEOUT_MS = 60_000;

/** Throws (class `preflight`) with the failed check, its exit code and where to find its output. */
export async function preflight(it: Preflight, clock: Clock, log: Log, timeoutMs = VERSION_TIMEOUT_MS): Promise<void> {
  const start = runnerOf(clock);
  const file = await executableOf(it);
  const run: RunBinary = async (what, program) => await start(what, { file, ...program });
  await checkVersion(it.version, run, log, timeoutMs);
  const unsupported = await it.supervisorProblem?.(it.version);
  if (unsupported !== undefined) throw new StepError("preflight", unsupported);
  await checkLastRemoteConfig(it.lastRemoteConfig);
  const problem = await it.portProblem?.(it.effectiveConfig);
  if (problem !== undefined) throw new StepError("preflight", `the supervisor would fail to restart: ${problem}`);
  const unlisted = it.effectiveConfig === undefined ? [] : await missingComponents(it.effectiveConfig, run, log);
  requireAccepted(await validate(it, start, log), unlisted, log);
}

function runnerOf(clock: Clock): Run {
  return async (what, program) => {
    try {
      return await runProgram(program, clock);
    } catch (error) {
      throw await cannotRun(what, program.file, error);
    }
  };
}

/**
 * The error for a program that did not start. It names a `noexec` mount, because `EACCES` alone suggests a wrong file
 * mode.
 */
export async function cannotRun(what: string, file: string, error: unknown): Promise<StepError> {
  const { code = "unknown reason" } = error as NodeJS.ErrnoException;
  const mount = code === "EACCES" ? await noexecMountOf(file) : undefined;
  const cause = mount === undefined ? "" : `: ${mount} is mounted noexec; use a file system that allows execution`;
  return new StepError("preflight", `${what} cannot be run (${code})${cause}`, error);
}

const executableOf = async ({ binaryPath, runnable }: Validation): Promise<string> =>
  (await runnable?.(binaryPath)) ?? binaryPath;

type Validation = Pick<Preflight, "binaryPath" | "runnable" | "validate" | "effectiveConfig">;

/** Runs only `validate`. Returns why the collector rejects the configuration, if it does. */
export async function rejectionOf(it: Validation, clock: Clock, log: Log): Promise<string | undefined> {
  const verdict = await validate(it, runnerOf(clock), log);
  if (typeof verdict === "string") return undefined;
  return verdict.unknown.length > 0
    ? `unknown components ${verdict.unknown.join(", ")}`
    : (verdict.summary ?? verdict.how);
}

const REMEDY = "use a build that includes them, or remove them from the configuration";

/** The list of components omits deprecated names that still work, so it decides only where `validate` was not run. */
function requireAccepted(verdict: Verdict, unlisted: readonly string[], log: Log): void {
  if (verdict === "accepted" && unlisted.length > 0)
    log.info({ missing: unlisted }, "preflight: the collector accepts components that it does not list");
  if (verdict === "not_run" && unlisted.length > 0) throw lacks(unlisted, REMEDY);
  if (typeof verdict === "string") return;
  if (verdict.unknown.length > 0) throw lacks(verdict.unknown, REMEDY);
  const cause = verdict.summary === undefined ? "" : `: ${verdict.summary}`;
  throw new StepError(
    "preflight",
    "the new collector rejects the effective configuration (validate: " +
      `${verdict.how})${cause}; see the updater's log on the host for its output`,
  );
}

async function checkVersion(version: string, run: RunBinary, log: Log, timeoutMs: number): Promise<void> {
  const result = await run("--version", { args: ["--version"], timeoutMs });
  log.info({ ...result }, "preflight: --version");
  if (result.timedOut) throw new StepError("preflight", `--version timed out after ${timeoutMs / 1_000} s`);
  if (result.code !== 0)
    throw new StepError("preflight", `--version exited with ${ending(result)}; see the updater's log`);
  if (!namesVersion(result.output, version))
    throw new StepError("preflight", `the binary does not report version ${version}; see the updater's log`);
}

/** Whether an output has the version as a word of its own, with or without `v`. */
export function namesVersion(output: string, version: string): boolean {
  return output.split(/[\s,;:()"'=]+/).some((word) => normalizeVersion(word) === version);
}

/**
 * The supervisor cannot start with a saved configuration that it cannot read, so stopping it would leave the host
 * without a collector.
 */
async function checkLastRemoteConfig(path: string): Promise<void> {
  const problem = await savedConfigProblem(path);
  if (problem === undefined) return;
  throw new StepError(
    "preflight",
    `the supervisor would fail to restart: its saved remote configuration ${problem}; repair or remove ${path}`,
  );
}

/** Providers other than environment variables can read files or the network with the updater's privileges. */
export function hasForeignProviders(config: string): boolean {
  return Array.from(config.matchAll(/\$\{([A-Za-z][A-Za-z0-9+.-]*):/g)).some(([, scheme]) => scheme !== "env");
}

type Verdict = "accepted" | "not_run" | (ValidationCause & { how: string });

/**
 * Runs `validate` as the supervisor would run the collector. The configuration comes from a less privileged account,
 * and could make the collector read the updater's files. So if the updater cannot switch to that account, it validates
 * only configurations whose providers are all `env`.
 */
async function validate(it: Validation, start: Run, log: Log): Promise<Verdict> {
  const { effectiveConfig } = it;
  if (it.validate === undefined || effectiveConfig === undefined) return "not_run";
  const bytes = await readForeignFile(effectiveConfig);
  if (bytes === undefined || bytes.byteLength === 0) return "not_run"; // the supervisor has not written one yet
  const launch = await it.validate();
  const { args: extra = [] } = launch;
  const isFaithful = launch.environment !== undefined && canActAs(launch);
  if (!isFaithful && hasForeignProviders(bytes.toString("utf8"))) {
    log.info(
      {},
      "preflight: skipped validate: the configuration uses providers other than env, " +
        "and the supervisor's account or environment is unavailable",
    );
    return "not_run";
  }
  const file = await executableOf(it);
  const args = ["validate", "--config", effectiveConfig, ...(canActAs(launch) ? extra : [])];
  const result = await start("validate", asAccount(launch, { file, args, timeoutMs: VALIDATE_TIMEOUT_MS }));
  log.info({ ...result }, "preflight: validate");
  if (result.code === 0) return "accepted";
  return { ...validationCause(result.output), how: result.timedOut ? "timed out" : `exit ${ending(result)}` };
}

const ending = ({ code }: ProgramResult): string => (code === null ? "a signal" : `code ${code}`);
