/** What must carry over from a collector's own service, so that it runs the same way under the supervisor. */
import { existsSync } from "node:fs";
import { open, readFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { adoptedConfigs, RENAMED_ID } from "../../domain/adoption/adopted-configs.ts";
import { componentProblem, distributionProblem } from "../../domain/adoption/collector-build.ts";
import {
  CARRIED_SETTINGS,
  folderVariables,
  readCollectorOptions,
  unitProblem,
  wrapperProblem,
} from "../../domain/adoption/collector-unit.ts";
import {
  hiddenPathProblem,
  sandboxLines,
  settingsLeftBehind,
  type NeededPaths,
} from "../../domain/adoption/sandbox.ts";
import {
  inlineEnvironment,
  serviceAssignments,
  serviceSettings,
  withWordsOf,
} from "../../domain/adoption/systemd-text.ts";
import { editEnvironmentFile } from "../../domain/agents/environment-file.ts";
import { parseComponentList, type ComponentList } from "../../domain/gitops/component-list.ts";
import { systemClock } from "../clock.ts";
import type { UpdaterSettings } from "../config.ts";
import { versionIn } from "../container/image.ts";
import type { Owner } from "../disk/files.ts";
import { lookUpAccount } from "../host/process.ts";
import { runProgram } from "../host/run-program.ts";
import { SYSTEMD_PATH } from "../host/unit-account.ts";
import { dropInFolder } from "../setup/service-file.ts";
import { addressFilterProblem } from "./address-filter.ts";
import { Refused } from "./refused.ts";
import type { PlannedFile } from "./system.ts";
import { systemctl, type Unit } from "./units.ts";

export type Adoption = {
  binary: string;
  version: string;
  /** Undefined if the build does not list its components. */
  components: ComponentList | undefined;
  /** The contents of the service's `--config` files, in order. */
  configs: string[];
  /** The service's `--feature-gates` options. */
  args: string[];
  account: Owner;
  /** The files that give the supervisor's service the account, environment, sandbox and limits of the adopted service. */
  files: PlannedFile[];
  /** Lines for the user, about what does not carry over. */
  notes: string[];
};

export const ADOPTED_ENVIRONMENT = "/etc/opampsupervisor/adopted.env";
export const ADOPTED_DROP_IN = `${dropInFolder("opampsupervisor")}/70-myriarch-adopted.conf`;
const RUN_TIMEOUT_MS = 30_000;
/** The component list of a full distribution is some 100 KiB. */
const KEEP_LIST = { stream: "stdout", maxBytes: 4 * 1024 ** 2 } as const;

/** Throws `Refused` with the reason why this service cannot be adopted. */
export async function planAdoption(
  unit: Unit,
  settings: UpdaterSettings,
  server: string,
  supervisorProgram: string | undefined,
): Promise<Adoption> {
  // Releases up to 0.3.0 adopted the package's unit without the checks that an unknown unit needs.
  const refuseFor = (problem: string | undefined): void => {
    if (problem !== undefined && unit.name !== `${settings.binary}.service`) throw new Error(problem);
  };
  try {
    const [binary, ...options] = await commandOf(unit);
    const unitText = await systemctl("cat", unit.name);
    const unitSettings = serviceSettings(unitText);
    const needed = neededPaths(unit, settings, supervisorProgram);
    const blocked = hiddenPathProblem(unit.property, needed) ?? (await addressFilterProblem(unit.property, server));
    if (blocked !== undefined) throw new Error(blocked);
    const sandbox = sandboxLines(unit, serviceAssignments(unitText), needed);
    refuseFor(wrapperProblem(binary, await headOf(binary)) ?? unitProblem(unit.property, unitSettings));
    refuseFor(unit.environment === undefined ? "one of its EnvironmentFile= files cannot be read" : undefined);
    // Check the options first: the program must not be run unless it is a collector.
    const { configFiles, args } = readCollectorOptions(options);
    const folder = workingFolderOf(unit);
    const texts = await Promise.all(configFiles.map((file) => readFile(resolve(folder ?? "/", file), "utf8")));
    const { configs, removed, renamed } = adoptedConfigs(texts, { server, args, environment: unit.environment ?? {} });
    const account = await lookUpAccount(unit.property("User") || "root");
    const { version, output, components } = await inspectBuild(binary, account);
    refuseFor(componentProblem(components) ?? distributionProblem(output, settings.distribution));
    const files = [
      { path: ADOPTED_ENVIRONMENT, content: environmentFile(unit), mode: 0o600 },
      { path: ADOPTED_DROP_IN, content: dropIn(unit, folder, sandbox), mode: 0o644 },
    ];
    const notes = notesOf(unit, settingsLeftBehind(unitSettings), removed, renamed);
    return { binary, version, components, configs, args, account, files, notes };
  } catch (error) {
    throw new Refused(`${unit.name} cannot be adopted: ${(error as Error).message}.`);
  }
}

/** Includes the old unit's own folders, which systemd opened for that unit only. */
const neededPaths = (
  { property }: Unit,
  settings: UpdaterSettings,
  supervisorProgram: string | undefined,
): NeededPaths => ({
  programs: [settings.installDir, ...(supervisorProgram === undefined ? [] : [supervisorProgram])],
  read: [dirname(ADOPTED_ENVIRONMENT)],
  written: [settings.supervisor.storageDir, ...folderVariables(property).flatMap(([, paths]) => paths.split(":"))],
});

async function commandOf({ command, mainPid }: Unit): Promise<[binary: string, ...options: string[]]> {
  const running = mainPid === undefined ? "" : await readFile(`/proc/${mainPid}/cmdline`, "utf8").catch(() => "");
  const [program, ...options] = withWordsOf(command, running.split("\0").slice(0, -1));
  if (program === undefined) throw new Error("it has no ExecStart=");
  const binary = findProgram(program);
  if (binary === undefined) throw new Error(`its program ${program} does not exist`);
  return [binary, ...options];
}

/** The file that systemd runs for the first word of `ExecStart=`, if it exists. */
export function findProgram(program: string): string | undefined {
  const candidates = program.startsWith("/") ? [program] : SYSTEMD_PATH.split(":").map((it) => join(it, program));
  return candidates.find((path) => existsSync(path));
}

async function headOf(path: string): Promise<string> {
  const file = await open(path, "r");
  try {
    return (await file.read(Buffer.alloc(4), 0, 4, 0)).buffer.toString("latin1");
  } finally {
    await file.close();
  }
}

/** systemd marks an optional folder with a prefix. */
const workingFolderOf = ({ property }: Unit): string | undefined => /\/.*/.exec(property("WorkingDirectory"))?.[0];

async function inspectBuild(file: string, account: Owner) {
  const run = { file, timeoutMs: RUN_TIMEOUT_MS, ...account };
  const { output } = await runProgram({ ...run, args: ["--version"] }, systemClock);
  const version = versionIn(output);
  if (version === undefined) throw new Error(`${file} --version prints no version`);
  const listed = await runProgram({ ...run, args: ["components"], keep: KEEP_LIST }, systemClock);
  const read = listed.code === 0 ? parseComponentList(listed.output) : undefined;
  return { version, output, components: read?.ok === true ? read.list : undefined };
}

/** The unit's variables as one environment file, in systemd's order: a later assignment wins. */
function environmentFile({ property, environmentText }: Unit): string {
  const { variables, isComplete } = inlineEnvironment(property("Environment"));
  if (!isComplete) throw new Error("systemd does not show one of its Environment= values. Move it to EnvironmentFile=");
  return editEnvironmentFile("", new Map([...folderVariables(property), ...variables])) + environmentText;
}

function dropIn({ name, property }: Unit, folder: string | undefined, sandbox: readonly string[]): string {
  const settings: [string, string][] = [
    ["User", property("User") || "root"],
    ["WorkingDirectory", folder ?? (property("WorkingDirectory").endsWith("~") ? "-~" : "")],
    ...CARRIED_SETTINGS.map((key): [string, string] => [key, property(key)]),
  ];
  // An empty Group= resets the supervisor's own group to the account's.
  const lines = settings.filter(([key, value]) => value !== "" || key === "Group");
  return `# Written by "myriarch-updater enroll --adopt": the collector keeps the account and environment of ${name}.
[Service]
${lines.map(([key, value]) => `${key}=${value.replaceAll("%", "%%")}`).join("\n")}
EnvironmentFile=${ADOPTED_ENVIRONMENT}
# That service may have been started while the supervisor was not installed. Only one collector may run.
ExecStartPre=-+systemctl stop ${name.replaceAll("\\", "\\\\")}
${sandbox.map((line) => `${line}\n`).join("")}`;
}

function notesOf({ name }: Unit, leftBehind: string[], removed: string[], renamed: string[]): string[] {
  const notes = [
    ...removed.map(
      (id) => `The adopted copy of the configuration omits the extension ${id}: the supervisor reports instead.`,
    ),
    ...renamed.map((id) => `The extension ${id} reports to another server. The adopted copy calls it ${RENAMED_ID}.`),
  ];
  if (leftBehind.length === 0) return notes;
  return [
    ...notes,
    `Warning: these settings of ${name} do not carry over: ${leftBehind.join(", ")}. ` +
      "To keep them, run: systemctl edit opampsupervisor.service",
  ];
}
