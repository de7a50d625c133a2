/** Kills and restarts PostgreSQL, Temporal, the API and the worker. */
import { setTimeout as delay } from "node:timers/promises";
import { startChild, type Child } from "../../src/embedded/child.ts";
import { programPath } from "../../src/embedded/program.ts";

export const VICTIMS = ["api", "worker", "temporal", "postgres"] as const;
export type Victim = (typeof VICTIMS)[number];

export type Kept = {
  /** Kills the process, and restarts it after `outageMs`. Returns false if it is already down. */
  kill(outageMs: number): boolean;
  /** The number of successful starts so far. */
  starts(): number;
  stop(): Promise<void>;
};
type Server = { child: Child; stop(): Promise<unknown> };

/** The restart delay after an unexpected exit. */
const AGAIN_MS = 250;

/** Starts a server, and restarts it after every exit until `stop` is called. Resolves after the first start. */
export async function keepUp(name: string, start: () => Promise<Server>, log: (line: string) => void): Promise<Kept> {
  let server: Server | undefined = await start();
  let outageMs = AGAIN_MS;
  let starts = 1;
  const ending = new AbortController();
  const again = async (): Promise<Server | undefined> => {
    await delay(outageMs, undefined, { signal: ending.signal }).catch(() => undefined);
    outageMs = AGAIN_MS;
    if (ending.signal.aborted) return undefined;
    return start().catch((error: Error) => {
      log(`${name} failed to start (${error.message}); retrying`);
      return undefined;
    });
  };
  const watching = (async () => {
    while (!ending.signal.aborted) {
      await server?.child.exited;
      server = undefined;
      while (server === undefined && !ending.signal.aborted) server = await again();
      starts += 1;
    }
  })();
  return {
    kill: (ms) => {
      if (server === undefined || server.child.exit() !== undefined) return false;
      outageMs = ms;
      server.child.signal("SIGKILL");
      return true;
    },
    starts: () => starts,
    stop: async () => {
      ending.abort();
      await server?.stop();
      await watching;
      await server?.stop();
    },
  };
}

export const keepProgramUp = (name: string, start: () => Promise<Child>, log: (line: string) => void): Promise<Kept> =>
  keepUp(name, () => start().then((child) => ({ child, stop: () => child.stop() })), log);

const END_WITH_PARENT = new URL("../../src/embedded/end-with-parent.ts", import.meta.url).href;

/** Starts one server role. Callers wait for its responses, not for a ready line. */
export function startRole(role: "api" | "worker", configFile: string, dataDir: string): Promise<Child> {
  return startChild({
    name: role,
    command: process.execPath,
    args: ["--import", END_WITH_PARENT, programPath("myriarchd"), "--config", configFile, "--roles", role],
    env: { ...process.env, MYRIARCH_PARENT_PID: String(process.pid) },
    cwd: dataDir,
    logFile: `${dataDir}/logs/${role}.log`,
    // Its data is discarded, so it needs no graceful stop.
    stopSteps: [{ signal: "SIGKILL", waitMs: 5_000 }],
    endsBy: "stdin",
  });
}
