/** Enrollment on Windows, where the supervisor is a service and the updater is a scheduled task. */
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { WINDOWS_FOLDER, WINDOWS_LAYOUT, withoutExe } from "../../domain/agents/host-layout.ts";
import { systemClock } from "../clock.ts";
import type { UpdaterSettings } from "../config.ts";
import { lockOwner } from "../disk/folder-lock.ts";
import { runPlainly } from "../host/processes.ts";
import { createWindowsManager } from "../host/windows.ts";
import { readServiceConfig, type ServiceConfig } from "../host/windows-registry.ts";
import { JOURNAL_FILE } from "../recovery/attempt-journal.ts";
import { SERVICE, windowsTask } from "../setup/service-file.ts";
import { PROGRAM_FOLDER, runTool, startTask, startTypeCommand, tryTool } from "../setup/windows-service.ts";
import type { Changes } from "./changes.ts";
import { layoutOf } from "./prepare-supervisor.ts";
import { Refused } from "./refused.ts";
import { SUPERVISOR, type InspectSystem, type Service } from "./system.ts";

const { paths } = WINDOWS_LAYOUT;
/** Groups are named by their ids, because their names are localized. */
const [SYSTEM, ADMINISTRATORS] = ["*S-1-5-18", "*S-1-5-32-544"];
const POLL_MS = 200;
const END_MS = 30_000;

export const inspectWindows: InspectSystem = async (settings, program) => {
  // Any user can create a folder in ProgramData, and SYSTEM would run what is in it. Only an administrator can have
  // written the supervisor's file, which vouches for the folder.
  const isEnrolled = existsSync(paths.supervisor) && existsSync(paths.updater);
  if (!isEnrolled && existsSync(WINDOWS_FOLDER))
    throw new Refused(`${WINDOWS_FOLDER} exists, but this host is not enrolled. Move that folder away.`);
  const config = await readServiceConfig(SUPERVISOR, runPlainly);
  const updater = await updaterTask(settings, program);
  const problems = await setupProblems(settings, program, config);
  // Ending the task kills the updater at once, whereas systemd would wait for the update.
  if (updater.isActive && existsSync(join(settings.stateDir, JOURNAL_FILE)))
    problems.push("The updater is switching the collector's version. Try again when it has finished.");
  return {
    problems,
    supervisor: await supervisorService(settings, config),
    supervisorCommand: config?.command,
    updater,
    env: process.env,
    files: [],
    makeFolders: async (changes) => {
      await (isEnrolled ? restrictFolder() : createFolder(changes));
      for (const folder of [settings.stateDir, settings.installDir, settings.supervisor.storageDir])
        await changes.makeFolder(folder, 0o700);
    },
    reload: async () => undefined,
  };
};

async function setupProblems(
  { binary }: UpdaterSettings,
  program: readonly string[],
  config: ServiceConfig | undefined,
): Promise<string[]> {
  const problems: string[] = [];
  if (config === undefined)
    problems.push(`The service ${SUPERVISOR} is not installed. Install upstream's MSI package.`);
  else if (!/LocalSystem$/i.test(config.account))
    problems.push(`The service ${SUPERVISOR} runs as ${config.account}, and enroll supports only LocalSystem.`);
  if (!program.every((file) => file.toLowerCase().startsWith(PROGRAM_FOLDER.toLowerCase())))
    problems.push(
      `This program will run as SYSTEM, so users must not be able to replace it. Run it from ${PROGRAM_FOLDER}Myriarch.`,
    );
  const own = await readServiceConfig(withoutExe(binary), runPlainly);
  if (own !== undefined && own.startType !== "disabled")
    problems.push(
      `The service ${withoutExe(binary)} would conflict with the managed collector, and --adopt needs Linux. ` +
        "Uninstall it, or stop and disable it.",
    );
  return problems;
}

async function createFolder(changes: Changes): Promise<void> {
  await mkdir(WINDOWS_FOLDER);
  changes.onUndo(async () => await rm(WINDOWS_FOLDER, { recursive: true, force: true }));
  await restrictFolder();
  if ((await readdir(WINDOWS_FOLDER)).length > 0) throw new Refused(`another program wrote to ${WINDOWS_FOLDER}`);
}

async function restrictFolder(): Promise<void> {
  const grants = [SYSTEM, ADMINISTRATORS].map((id) => `${id}:(OI)(CI)F`);
  await runTool(["icacls.exe", WINDOWS_FOLDER, "/inheritance:r", "/grant:r", ...grants]);
  await runTool(["icacls.exe", WINDOWS_FOLDER, "/setowner", ADMINISTRATORS]);
}

async function supervisorService(settings: UpdaterSettings, config: ServiceConfig | undefined): Promise<Service> {
  const { startType = "demand" } = config ?? {};
  const manager = createWindowsManager({
    service: SUPERVISOR,
    installDir: settings.installDir,
    stopTimeoutMs: settings.supervisor.stopTimeout,
    run: runPlainly,
    clock: systemClock,
  });
  return {
    isActive: await manager.isRunning(),
    isEnabled: startType === "auto",
    seeLog: `See ${join(settings.supervisor.storageDir, "agent.log")}, and the source ${SUPERVISOR} in the Application event log.`,
    enable: async (changes) => {
      changes.onUndo(async () => await runTool(startTypeCommand(SUPERVISOR, startType)));
      await runTool(startTypeCommand(SUPERVISOR, "auto"));
    },
    // Without a collector, the supervisor exits. The updater starts it after the first install.
    start: async () => (existsSync(layoutOf(settings).stable) ? await manager.start() : undefined),
    stop: manager.stop,
  };
}

/** A registered task starts every minute, so starting registers it and stopping removes it. */
async function updaterTask({ stateDir }: UpdaterSettings, program: readonly string[]): Promise<Service> {
  const task = windowsTask(program, paths.updater, stateDir);
  const command = (verb: string): string[] => ["schtasks.exe", verb, "/TN", SERVICE];
  const isRegistered = async (): Promise<boolean> => (await tryTool(command("/Query"))).code === 0;
  const isRunning = async (): Promise<boolean> => (await lockOwner(stateDir)) !== undefined;
  const saved = await readFile(task.file.path).catch(() => undefined);
  const isActive = await isRunning();
  return {
    isActive,
    isEnabled: saved?.equals(task.file.bytes) === true && (await isRegistered()),
    seeLog: `See the history of the task ${SERVICE} in Task Scheduler.`,
    enable: async () => (isActive ? await startTask(task) : undefined),
    start: async () => await startTask(task),
    stop: async () => {
      if (await isRegistered()) {
        await runTool([...command("/Change"), "/DISABLE"]);
        await tryTool(command("/End"));
        await runTool([...command("/Delete"), "/F"]);
      }
      const deadline = systemClock.monotonicMs() + END_MS;
      while (await isRunning()) {
        if (systemClock.monotonicMs() > deadline) throw new Refused("an updater runs outside its task. End it first.");
        await systemClock.sleep(POLL_MS);
      }
    },
  };
}
