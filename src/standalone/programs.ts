/** The server and the depot as child processes, and their log files. */
import { once } from "node:events";
import { copyFile, readdir, stat, truncate } from "node:fs/promises";
import { get } from "node:http";
import { join } from "node:path";
import type { Layout } from "../domain/config/standalone.ts";
import { MAX_LOG_BYTES } from "../embedded/child.ts";
import type { Server } from "../embedded/keep-running.ts";
import { endProcess, findProcesses } from "../embedded/processes.ts";
import { programPath, startProgram, untilLogged, type Program } from "../embedded/program.ts";
import { isWorkerReady, roleFailure } from "../embedded/server-log.ts";

const READY_MS = 180_000;
export const PROBE_MS = 10_000;
const ROTATE_EVERY_MS = 60_000;

type Started = Server & { probeUrl: string };

const asServer = (child: Program, url: unknown): Started => ({
  child,
  probeUrl: new URL("/healthz", String(url)).href,
  stop: async () => void (await child.stop()),
});

/** Any status counts: a program that lacks its database or disk does not hang, and a restart would not help. */
export async function programAnswers({ probeUrl }: Pick<Started, "probeUrl">): Promise<boolean> {
  const request = get(probeUrl, { agent: false, signal: AbortSignal.timeout(PROBE_MS) });
  await once(request, "response");
  request.on("error", () => undefined).destroy();
  return true;
}

export async function startDepot({ folder, depotConfig }: Layout, signal: AbortSignal): Promise<Started> {
  const program = { name: "depot", script: programPath("myriarch-depot"), args: ["--config", depotConfig] };
  const child = await startProgram({ ...program, dataDir: folder, readyMs: READY_MS, signal });
  return asServer(child, child.ready.url);
}

/** Resolves when both the API and the worker are ready. */
export async function startServer({ folder, serverConfig }: Layout, signal: AbortSignal): Promise<Started> {
  await endLeftovers(serverConfig);
  const program = { name: "myriarchd", script: programPath("myriarchd"), args: ["--config", serverConfig] };
  const wait = { signal, failure: roleFailure };
  const child = await startProgram({ ...program, ...wait, dataDir: folder, readyMs: READY_MS });
  try {
    await untilLogged(child, (lines) => isWorkerReady(lines) || undefined, { ...wait, withinMs: READY_MS });
    return asServer(child, child.ready["metrics"]);
  } catch (error) {
    await child.stop();
    throw error;
  }
}

/**
 * Kills programs left over from a killed run. They would exit on their own, but keep their ports until then, and
 * SIGKILL is safe for all of them. The search repeats because the supervising process may just have restarted a role.
 */
export async function endLeftovers(...configFiles: string[]): Promise<void> {
  const isOurs = (args: string[]): boolean => {
    const [script = "", option, file = ""] = args.at(-2) === "--roles" ? args.slice(-5) : args.slice(-3);
    return /\/myriarch(d|-depot)\.[jt]s$/.test(script) && option === "--config" && configFiles.includes(file);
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
