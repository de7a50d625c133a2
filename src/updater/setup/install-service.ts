/** The command `install-service`: folders, unit and drop-in, or the Windows task. With `dryRun` it only shows them. */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import type { UpdaterSettings } from "../config.ts";
import { CannotStart, prepareFolder } from "../disk/host-folder.ts";
import { SERVICE, systemdFiles, windowsTask, type ServiceFile } from "./service-file.ts";
import { requireAdministrator, startTask, startTypeCommand } from "./windows-service.ts";

export type ServiceRequest = {
  settings: UpdaterSettings;
  /** An absolute path. */
  configFile: string;
  /** How this program is started. */
  program: readonly string[];
  dryRun: boolean;
  /** A prefix for all written paths, for building an image on another machine. */
  root: string;
  say: (line: string) => void;
};

/** Throws `CannotStart` for a problem that the operator must fix. */
export async function installService(request: ServiceRequest): Promise<void> {
  if (process.platform === "win32") await installTask(request);
  else await installUnit(request);
}

async function installUnit({ settings, configFile, program, dryRun, root, say }: ServiceRequest): Promise<void> {
  const files = systemdFiles(settings, program, configFile);
  if (dryRun) {
    for (const { path, text } of files) say(`# ${path}\n${text}`);
    return;
  }
  // systemd mounts these folders before the updater starts, so they must already exist.
  await prepareFolder(`${root}${settings.stateDir}`, 0o700);
  await prepareFolder(`${root}${settings.installDir}`, 0o755);
  for (const file of files) await write({ ...file, path: `${root}${file.path}` });
  for (const { path } of files) say(`Wrote ${root}${path}`);
  say(`Now run:\n  systemctl daemon-reload\n  systemctl enable --now ${SERVICE}.service`);
  if (files.length > 1)
    say("The supervisor's drop-ins apply after the reload. The supervisor does not need a restart.");
}

async function installTask({ settings, configFile, program, dryRun, say }: ServiceRequest): Promise<void> {
  const { file, commands: own } = windowsTask(program, configFile, settings.stateDir);
  const { manager, service } = settings.supervisor;
  // Upstream's installer sets the service to start on demand, so no collector would run after a reboot.
  const commands = manager === "windows" && service !== undefined ? [startTypeCommand(service, "auto"), ...own] : own;
  if (dryRun) {
    say(`${file.path}:\n${file.text}\n${commands.map((words) => words.join(" ")).join("\n")}`);
    return;
  }
  await requireAdministrator();
  await prepareFolder(settings.stateDir, 0o700);
  await startTask({ file, commands });
  say(`The task ${SERVICE} is running and will start at every boot.`);
}

async function write({ path, text }: ServiceFile): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o755 });
    await writeFile(path, text, { mode: 0o644 });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CannotStart(
      `${path} cannot be written (${String(code)}); run this as root, or preview the files with --dry-run`,
    );
  }
}
