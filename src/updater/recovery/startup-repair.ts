/**
 * Repairs a supervisor that does not start: restores its emptied files, quarantines a saved configuration that it cannot
 * read, stops an orphaned collector, or names the unknown process that holds a port.
 */
import { asStepError } from "../../domain/updater/step-error.ts";
import type { Clock } from "../clock.ts";
import type { Files } from "../disk/files.ts";
import { readForeignFile } from "../disk/files.ts";
import { METRICS_PORT } from "../../domain/updater/listening-ports.ts";
import { holderText, type FindHolders } from "../host/ports.ts";
import { endLeftovers, listProcesses, treeOf } from "../host/processes.ts";
import type { HostProcess, PortHolder } from "../host/host-process.ts";
import type { Log, ServiceManager } from "../host/service.ts";
import type { EmptiedFilesRepair } from "./repair-emptied-files.ts";
import { SavedConfigRepair } from "./repair-saved-config.ts";

export type StartupRepair = {
  /** Call when an attempt starts. Allows each repair once more. */
  begin: () => void;
  /** Call while the host is unhealthy. Returns a note for the attempt's error. Never throws. */
  look: () => Promise<string | undefined>;
  /**
   * Call periodically while the updater is idle. A supervisor that an operator stopped stays stopped, and other
   * processes are left alone. Returns true if another check is due soon. Never throws.
   */
  lookAtRest: () => Promise<boolean>;
  /** Call after an attempt, which may have created the collector's UID. Never throws. */
  rememberUid: () => Promise<void>;
};
export type StartupRepairDeps = {
  service: Pick<ServiceManager, "saidSinceStart" | "supervisorPid" | "hasFailed" | "start" | "stop">;
  emptied: Pick<EmptiedFilesRepair, "check" | "rememberUid">;
  /** The supervisor's copy of its last remote configuration. */
  savedConfig: string;
  /** The collector's own log, which is rewritten at each of its starts. */
  agentLog: string;
  isCollector: (it: HostProcess) => boolean;
  files: Pick<Files, "rename">;
  clock: Clock;
  log: Log;
  holders: FindHolders;
  list?: typeof listProcesses;
};

/** What the supervisor and the collector log when a port is in use. */
const NEVER_CONNECTED = "never connected to the Supervisor";
const PORT_IN_USE = /:(\d{1,5}): bind: (?:address already in use|Only one usage)/g;

export function createStartupRepair(deps: StartupRepairDeps): StartupRepair {
  const { service, emptied, log } = deps;
  const saved = new SavedConfigRepair(deps);
  let endedOrphans = false;
  /** The supervisor's PID at the last idle check. */
  let seen: number | "unknown" | undefined;

  async function mend(): Promise<string | undefined> {
    await emptied.check();
    const said = await service.saidSinceStart();
    const failed = said === undefined && (await service.hasFailed());
    if (!(await saved.look({ failed, said })) && !endedOrphans) {
      const orphans = await orphansOf(deps);
      if (orphans.length > 0) {
        endedOrphans = true;
        await end(orphans, deps);
        await service.start();
      }
    }
    return [saved.note, await unknownListenerProblem(said ?? "", deps)].filter(Boolean).join("; ") || undefined;
  }

  async function mendAtRest(): Promise<boolean> {
    // The other repair would restart the supervisor on a full disk, or without its state.
    if (await emptied.check()) return true;
    const failed = await service.hasFailed();
    const pid = failed ? undefined : ((await service.supervisorPid()) ?? "unknown");
    if (pid !== undefined && pid === seen) saved.begin(); // same PID as last time, so the supervisor did start
    seen = pid;
    // a running supervisor's output may contain errors that were already repaired
    const said = failed ? await service.saidSinceStart() : "";
    return (await saved.look({ failed, said })) || failed;
  }

  return {
    rememberUid: () => emptied.rememberUid(),
    begin: () => {
      saved.begin();
      endedOrphans = false;
    },
    look: async () => {
      try {
        return await mend();
      } catch (error) {
        // keep waiting: the host may still become healthy, and the attempt's own error takes precedence
        log.error({ error: String(error) }, "supervisor startup repair failed");
        return asStepError(error, "restarting").message;
      }
    },
    lookAtRest: async () => {
      try {
        return await mendAtRest();
      } catch (error) {
        log.error({ error: String(error) }, "supervisor startup repair failed");
        return false;
      }
    },
  };
}

/** Collectors of this installation that listen and are not the running supervisor's. */
async function orphansOf({ service, isCollector, holders, list = listProcesses }: StartupRepairDeps) {
  const all = await list(); // list first, so that a collector that starts meanwhile is not taken for an orphan
  const supervisor = await service.supervisorPid();
  const owned = new Set(supervisor === undefined ? [] : treeOf(all, supervisor).map(({ pid }) => pid));
  const unowned = all.filter((it) => isCollector(it) && !owned.has(it.pid));
  if (unowned.length === 0) return [];
  const listening = new Set((await holders()).map(({ process: { pid, started } }) => `${pid} ${started}`));
  return unowned.filter(({ pid, started }) => listening.has(`${pid} ${started}`));
}

async function end(orphans: readonly HostProcess[], { clock, log, list = listProcesses }: StartupRepairDeps) {
  const find = async () =>
    (await list()).filter((it) => orphans.some(({ pid, started }) => it.pid === pid && it.started === started));
  await endLeftovers({ find, isSupervisor: () => false, clock, log });
}

/** Names an unknown process on a port that the supervisor or the collector reports as taken. It is never stopped. */
async function unknownListenerProblem(said: string, deps: StartupRepairDeps): Promise<string | undefined> {
  const agentLog = (await readForeignFile(deps.agentLog))?.toString("utf8") ?? "";
  const ports = new Set(Array.from(`${said}\n${agentLog}`.matchAll(PORT_IN_USE), ([, port]) => Number(port)));
  if (said.includes(NEVER_CONNECTED)) ports.add(METRICS_PORT);
  if (ports.size === 0) return undefined;
  const strangers = (await deps.holders(ports)).filter(
    ({ port, on, process }: PortHolder) => ports.has(port) && on !== "other" && !deps.isCollector(process),
  );
  if (strangers.length === 0) return undefined;
  return `${strangers.map(holderText).join(", ")}, which is not a managed collector`;
}
