/**
 * Where the `temporal` program (and, for workflow tests, the time-skipping server) comes from. Precedence, highest
 * first: the environment variable, PATH, conda-forge, and last Temporal's release, pinned by hash. If the
 * variable names an unusable program, there is no fallback.
 */
import { execFile } from "node:child_process";
import { access, constants } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { ensureCondaPackage } from "./conda.ts";
import { findOnPath } from "./tool-folders.mjs";
import { ensurePinnedProgram } from "./pinned-program.ts";
import { CONDA_TEMPORAL as CONDA, TEMPORAL, TEMPORAL_TEST_SERVER, type PinnedProgram } from "./temporal-pins.mjs";

const run = promisify(execFile);

export type FoundProgram = { path: string; source: string; version: string };

/** The server version in the pinned build. */
const PINNED_SERVER = "1.32";
/** The oldest that the tests run. An older one is used only for its own database, or if no other can be installed. */
const OLDEST_SERVER = CONDA.server;

/**
 * The server version, which determines the database schema: `1.32` for `temporal version 1.9.1 (Server 1.32.0, UI
 * 2.54.1)`.
 */
export const serverVersionOf = (version: string): string => /Server (\d+\.\d+)/.exec(version)?.[1] ?? version.trim();

/**
 * Finds or installs `temporal`. Checks that it runs, with `--version`. Errors mention MYRIARCH_TEMPORAL_BIN.
 * `createdBy` is the version that wrote an existing database file. A program that can open it is preferred.
 */
export async function ensureTemporal(
  log: (line: string) => void,
  env = process.env,
  signal?: AbortSignal,
  createdBy?: string,
): Promise<FoundProgram> {
  const identify = async (path: string, source: string): Promise<FoundProgram> => {
    const { stdout } = await run(path, ["--version"], { env: { PATH: env["PATH"] } });
    return { path, source, version: stdout.trim().split("\n")[0] ?? "" };
  };
  const given = await fromVariable(TEMPORAL, env, (path) => identify(path, TEMPORAL.variable));
  if (given !== undefined) return given;
  const onPath: FoundProgram[] = [];
  const commands = findOnPath(TEMPORAL.program, env);
  for (const path of commands) {
    // A version manager leaves a command on PATH also when it has no version to run.
    const program = await identify(path, "PATH").catch(() => undefined);
    if (program?.version.startsWith("temporal ") === true) onPath.push(program);
    else log(`not using ${path}: it does not report a version of Temporal's CLI`);
  }
  const servers = [...onPath.map(({ version }) => serverVersionOf(version)), CONDA.server, PINNED_SERVER];
  const needed = servers.find((server) => createdBy !== undefined && server === serverVersionOf(createdBy));
  if (createdBy !== undefined && needed === undefined && onPath.length < commands.length)
    throw needsServer(serverVersionOf(createdBy), "repair the temporal command on PATH");
  const fits = (server: string): boolean => needed === undefined || server === needed;

  const found = onPath.find(({ version }) => fits(serverVersionOf(version)));
  if (found !== undefined && (needed !== undefined || !isOld(found))) return found;
  const context = { log, env, signal };
  const conda = fits(CONDA.server) ? await ensureCondaPackage(CONDA.name, CONDA.version, context) : undefined;
  if (conda !== undefined) return await identify(join(conda, TEMPORAL.program), "conda-forge");
  if (!fits(PINNED_SERVER)) throw needsServer(CONDA.server, "install micromamba");
  try {
    return await identify(await ensurePinnedProgram(TEMPORAL, context), `release ${TEMPORAL.version} of its CLI`);
  } catch (error) {
    if (found === undefined || signal?.aborted === true) throw error;
    log(`using ${found.path}, which is older than any tested version, because the download failed`);
    return found;
  }
}

const needsServer = (server: string, remedy: string): Error =>
  new Error(
    `this data folder needs Temporal server ${server}: ${remedy}, or set ${TEMPORAL.variable}. ` +
      "With another version, workflow histories are set aside and open rollouts resume from PostgreSQL",
  );

const isOld = ({ version }: FoundProgram): boolean =>
  serverVersionOf(version).localeCompare(OLDEST_SERVER, "en", { numeric: true }) < 0;

/** Filters `flags` to those that this binary's `server start-dev` supports. An unknown flag would make it exit. */
export async function knownFlags({ path }: Pick<FoundProgram, "path">, flags: readonly string[]): Promise<string[]> {
  const { stdout } = await run(path, ["server", "start-dev", "--help"], { env: { PATH: process.env["PATH"] } });
  const listed = new Set(stdout.split(/\s+/));
  return flags.filter((flag) => listed.has(flag));
}

/** Finds or installs the time-skipping test server. Errors mention MYRIARCH_TEMPORAL_TEST_BIN. */
export async function ensureTemporalTestServer(log: (line: string) => void, env = process.env): Promise<string> {
  const pin = TEMPORAL_TEST_SERVER;
  const given = await fromVariable(pin, env, (path) => Promise.resolve(path));
  return given ?? findOnPath(pin.program, env)[0] ?? (await ensurePinnedProgram(pin, { log, env }));
}

async function fromVariable<T>(
  { variable }: PinnedProgram,
  env: NodeJS.ProcessEnv,
  use: (path: string) => Promise<T>,
): Promise<T | undefined> {
  const given = env[variable];
  if (!given) return undefined;
  try {
    await access(given, constants.X_OK);
    return await use(given);
  } catch (error) {
    throw new Error(`${variable}=${given} cannot be run: ${(error as Error).message}`, { cause: error });
  }
}
