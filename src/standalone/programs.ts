/** The server and the depot as child processes, and their log files. */
import { copyFile, readdir, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import type { Layout } from "../domain/config/standalone.ts";
import { MAX_LOG_BYTES } from "../embedded/child.ts";
import type { Server } from "../embedded/keep-running.ts";
import { endProcess, findProcesses } from "../embedded/processes.ts";
import { programPath, startProgram, untilLogged, type Program } from "../embedded/program.ts";
import { isWorkerReady, roleFailure } from "../embedded/server-log.ts";

const READY_MS = 180_000;
const ROTATE_EVERY_MS = 60_000;

const asServer = (child: Program): Server => ({ child, stop: async () => void (await child.stop()) });

export async function startDepot({ folder, depotConfig }: Layout, signal: AbortSignal): Promise<Server> {
  const program = { name: "depot", script: programPath("myriarch-depot"), args: ["--config", depotConfig] };
  return asServer(await startProgram({ ...program, dataDir: folder, readyMs: READY_MS, signal }));
}

/** Resolves when both the API and the worker are ready. */
export async function startServer({ folder, serverConfig }: Layout, signal: AbortSignal): Promise<Server> {
  const program = { name: "myriarchd", script: programPath("myriarchd"), args: ["--config", serverConfig] };
  const wait = { signal, failure: roleFailure };
  const child = await startProgram({ ...program, ...wait, dataDir: folder, readyMs: READY_MS });
  try {
    await untilLogged(child, (lines) => isWorkerReady(lines) || undefined, { ...wait, withinMs: READY_MS });
    return asServer(child);
  } catch (error) {
    await child.stop();
    throw error;
  }
}

/**
 * Kills programs left over from a killed run. They would exit on their own, but keep their ports until then, and
 * SIGKILL is safe for all of them. The search repeats because the supervising process may just have restarted a role.
 */
export async function endLeftovers({ serverConfig, depotConfig }: Layout): Promise<void> {
  const isOurs = (args: string[]): boolean => {
    const [script = "", option, file] = args.at(-2) === "--roles" ? args.slice(-5) : args.slice(-3);
    return (
      /\/myriarch(d|-depot)\.[jt]s$/.test(script) &&
      option === "--config" &&
      (file === serverConfig || file === depotConfig)
    );
  };
  for (let left = findProcesses(isOurs); left.length > 0; left = findProcesses(isOurs))
    await Promise.all(left.map((process) => endProcess(process, [{ signal: "SIGKILL", waitMs: 60_000 }])));
}

/** Keeps one rotated copy of each log. The programs append, so their files can be truncated while they run. */
export async function rotateLogs(folder: string, maxBytes = MAX_LOG_BYTES): Promise<void> {
  for (const name of await readdir(folder)) {
    const file = join(folder, name);
    if (!name.endsWith(".log") || (await stat(file)).size <= maxBytes) continue;
    await copyFile(file, `${file}.1`).catch((error: NodeJS.ErrnoException) => {
      // On a full disk, truncate without a copy, because the database needs the space.
      if (error.code !== "ENOSPC") throw error;
    });
    await truncate(file);
  }
}

export function keepRotatingLogs(folder: string, log: (line: string) => void): void {
  const rotate = (): void =>
    void rotateLogs(folder).catch((error: Error) => log(`cannot rotate logs: ${error.message}`));
  setInterval(rotate, ROTATE_EVERY_MS).unref();
}
