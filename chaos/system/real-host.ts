/**
 * A host whose updater, supervisor and collector are processes that can be killed. Observed through its files and logs.
 */
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { findProcesses, signalProcess } from "../../src/embedded/processes.ts";
import { programPath, startProgram } from "../../src/embedded/program.ts";
import { currentVersion, demoSoftware, prepareRealHost, type RealHostOptions } from "../../src/demo/stage/real-host.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { JOURNAL_FILE } from "../../src/updater/recovery/attempt-journal.ts";
import { lowPort } from "../../test/support/low-port.ts";
import { CONFIG_NUMBER, VERSIONS, type Goal } from "../rollout/plan.ts";
import { keepProgramUp } from "../rollout/servers.ts";
import type { LogLine } from "./check.ts";
import type { HostVictim } from "./plan.ts";

export type RealHost = {
  name: string;
  /** Returns false if that process is not running. */
  kill(victim: HostVictim): boolean;
  /** Reads the active version and the configuration number from the host's disk. */
  state(): Promise<Goal>;
  /** True if the collector is healthy and no update is unfinished. */
  isWell(): Promise<boolean>;
  /** The updater's and supervisor's log lines since `at`, a `performance.now()` time. */
  linesSince(at: number): Promise<LogLine[]>;
  stop(): Promise<void>;
};
type Options = Pick<RealHostOptions, "name" | "dataDir" | "serverUrl" | "enrollmentTokenFile" | "trustedRootFile">;

/** Simulates a service manager's delay before it restarts the updater. */
const RESTART_MS = 1_000;

export async function startRealHost(options: Options, log: (line: string) => void): Promise<RealHost> {
  const { name, dataDir } = options;
  const folder = join(dataDir, "hosts", name);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const ports = { supervisorHealth: await lowPort(), collectorHealth: await lowPort() };
  const attributes = { "demo.health_port": String(ports.collectorHealth) };
  const software = demoSoftware(VERSIONS[0]);
  const { updaterFile, paths, env } = await prepareRealHost({ ...options, folder, ports, attributes, software });
  // A long timeout, as the machine is busy. A short backoff, as the next round may offer the same archive again.
  await editYaml(updaterFile, ["update", "healthTimeout"], "120s");
  await editYaml(updaterFile, ["update", "failedRetryBackoff"], "1s");
  const program = {
    name,
    script: programPath("myriarch-updater"),
    args: ["run", "--config", updaterFile],
    dataDir,
    env,
  };
  const updater = await keepProgramUp(name, () => startProgram(program), log);
  const logs = [join(dataDir, "logs", `${name}.log`), join(paths.stateDir, "supervisor.log")];
  const effectiveFile = join(paths.storageDir, "effective.yaml");
  const killSupervisor = (): boolean => killByArgument(join(folder, "supervisor.yaml"));
  return {
    name,
    kill: (victim) => (victim === "updater" ? updater.kill(RESTART_MS) : killSupervisor()),
    state: async () => ({
      version: await currentVersion(paths),
      config: Number(parseDocument(await readFile(effectiveFile, "utf8")).getIn([...CONFIG_NUMBER, "value"])),
    }),
    isWell: async () =>
      (await fetch(`http://127.0.0.1:${ports.collectorHealth}/`)).ok && !existsSync(join(paths.stateDir, JOURNAL_FILE)),
    linesSince: async (at) =>
      (await Promise.all(logs.map(readLog)))
        .flat()
        .filter((line) => line.at >= at)
        .toSorted((a, b) => a.at - b.at),
    stop: async () => {
      await updater.stop();
      // If the updater was down at that moment, its supervisor and collector are still running.
      killSupervisor();
      killByArgument(effectiveFile);
    },
  };
}

/** Kills the processes that have `file` in their arguments. Returns false if there are none. */
function killByArgument(file: string): boolean {
  const found = findProcesses((args) => args.some((arg) => arg.endsWith(file)));
  for (const { pid } of found) signalProcess(pid, "SIGKILL");
  return found.length > 0;
}

async function readLog(file: string): Promise<LogLine[]> {
  const lines = (await readFile(file, "utf8")).split("\n").slice(0, -1);
  const origin = Date.now() - performance.now();
  return lines
    .filter((line) => line.startsWith('{"level"'))
    .map((line) => JSON.parse(line) as Omit<LogLine, "at"> & { time: string })
    .map(({ time, ...line }) => ({ ...line, at: Date.parse(time) - origin }));
}
