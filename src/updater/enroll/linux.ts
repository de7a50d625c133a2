/** Enrollment on Linux, where the supervisor and the updater are systemd units. */
import { existsSync } from "node:fs";
import { chown } from "node:fs/promises";
import { basename } from "node:path";
import { PATHS } from "../../domain/agents/enrollment-snippet.ts";
import { TESTED_SUPERVISORS } from "../../domain/updater/supervisor-support.ts";
import type { UpdaterSettings } from "../config.ts";
import { systemFiles } from "../disk/files.ts";
import { prepareFolder } from "../disk/host-folder.ts";
import { lookUpAccount } from "../host/process.ts";
import { PROXY_FILE, SERVICE, systemdFiles } from "../setup/service-file.ts";
import { planProxy } from "./plan-proxy.ts";
import { Refused } from "./refused.ts";
import { SUPERVISOR, type InspectSystem, type PlannedFile, type Service } from "./system.ts";
import { readUnit, systemctl, type Unit } from "./units.ts";

export const inspectLinux: InspectSystem = async (settings, program) => {
  if (!existsSync("/run/systemd/system")) throw new Refused("systemd is not running, and enroll needs it.");
  const supervisor = await readUnit(`${SUPERVISOR}.service`);
  const updater = await readUnit(`${SERVICE}.service`);
  const proxy = planProxy(settings.server.endpoint, process.env, await systemFiles.read(PROXY_FILE));
  return {
    problems: unitProblems(supervisor, updater),
    supervisor: serviceOf(supervisor),
    supervisorCommand: supervisor.loadState === "loaded" ? supervisor.command : undefined,
    updater: serviceOf(updater),
    env: proxy.env,
    files: [
      ...(proxy.content === undefined ? [] : [{ path: PROXY_FILE, content: proxy.content, mode: 0o600 }]),
      ...missingUnits(settings, program, supervisor, updater),
    ],
    makeFolders: async (changes, account) => {
      for (const [folder, mode] of [
        [settings.stateDir, 0o700],
        [settings.installDir, 0o755],
      ] as const) {
        await changes.makeFolder(folder, mode);
        await prepareFolder(folder, mode);
      }
      // The updater's unit can write to the supervisor's storage only if that exists when the unit starts.
      const { storageDir } = settings.supervisor;
      if (existsSync(storageDir)) return;
      const { uid, gid } = account ?? (await lookUpAccount(supervisor.property("User") || "root"));
      await changes.makeFolder(storageDir, 0o755);
      await chown(storageDir, uid, gid);
    },
    reload: async () => await systemctl("daemon-reload"),
  };
};

export const serviceOf = ({ name, isActive, isEnabled }: Unit): Service => ({
  isActive,
  isEnabled,
  seeLog: `See: journalctl -u ${name}`,
  enable: async (changes) => {
    changes.onUndo(async () => await systemctl("disable", name));
    await systemctl("enable", name);
  },
  start: async () => void (await systemctl("start", name)),
  stop: async () => {
    await systemctl("stop", name);
    await systemctl("reset-failed", name).catch(() => undefined); // it fails for a unit that systemd has unloaded
  },
});

function unitProblems({ name, loadState }: Unit, updater: Unit): string[] {
  const problems: string[] = [];
  if (loadState === "not-found")
    problems.push(
      `${name} is not installed. Install upstream's ${SUPERVISOR} package, ${TESTED_SUPERVISORS.oldest} or newer.`,
    );
  else if (loadState !== "loaded")
    problems.push(`${name} cannot be started (${loadState}). See: systemctl status ${name}`);
  if (updater.loadState === "masked") problems.push(`${updater.name} is masked. Run: systemctl unmask ${updater.name}`);
  return problems;
}

/** The unit files that the host lacks. Without the Debian package, it has only the executable. */
function missingUnits(settings: UpdaterSettings, program: readonly string[], ...units: Unit[]): PlannedFile[] {
  const paths = units.flatMap((unit) => [unit.property("FragmentPath"), ...unit.property("DropInPaths").split(" ")]);
  const present = new Set(paths.map((path) => basename(path)));
  return systemdFiles(settings, program, PATHS.updater)
    .filter(({ path }) => !present.has(basename(path)))
    .map(({ path, text }) => ({ path, content: text, mode: 0o644 }));
}
