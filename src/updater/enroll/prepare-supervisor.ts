/** The command `prepare-supervisor`, which the supervisor's unit runs as root before each start. */
import { existsSync } from "node:fs";
import { readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { configFileOf } from "../../domain/updater/collector-launch.ts";
import { adaptSupervisorConfig, settingIn } from "../../domain/updater/supervisor-config.ts";
import { collectorProblem } from "../../domain/updater/supervisor-support.ts";
import { normalizeVersion } from "../../domain/updater/version.ts";
import type { UpdaterSettings } from "../config.ts";
import { preparedMarkOf } from "../disk/spool-folder.ts";
import type { Log } from "../host/service.ts";
import { systemFiles, type Files } from "../disk/files.ts";
import { CannotStart } from "../disk/host-folder.ts";
import { readSupervisorBuild } from "../host/supervisor-version.ts";
import { Layout } from "../disk/layout.ts";
import { readUnit } from "./units.ts";

export const layoutOf = ({ installDir, binary, update }: UpdaterSettings): Layout =>
  new Layout({ installDir, binary, activation: update.activation }, systemFiles);

/**
 * Adapts the supervisor's configuration to its version, unless it runs a collector that the updater does not manage.
 * Throws `CannotStart` with the cause.
 */
export async function prepareSupervisor(
  settings: UpdaterSettings,
  say: (line: string) => void,
  mayWrite = true,
): Promise<"ready" | "outdated" | "no_collector" | "not_managed"> {
  const { manager, service } = settings.supervisor;
  if (manager !== "systemd" || service === undefined) return "not_managed";
  try {
    const { command } = await readUnit(service);
    const file = configFileOf(command);
    if (file === undefined) return "not_managed";
    const text = await readFile(file, "utf8");
    const collector = layoutOf(settings).stable;
    if (settingIn(text, ["agent", "executable"]) !== collector) return "not_managed";
    if (!existsSync(collector)) {
      say("No collector is installed yet. The updater starts the supervisor when it has installed one.");
      return "no_collector";
    }
    const build = await readSupervisorBuild(command[0] ?? "");
    // The supervisor's own error, "never connected", does not point to the cause.
    const version = normalizeVersion(basename(dirname(await realpath(collector))));
    const problem =
      version === undefined ? undefined : collectorProblem(build?.version, version, settings.distribution);
    if (problem !== undefined) say(`${problem}. Install the previous supervisor, and update the collector first.`);
    const adapted = build === undefined ? text : adaptSupervisorConfig(text, build);
    if (adapted === text) return "ready";
    if (!mayWrite) return "outdated";
    const before = await stat(file);
    await systemFiles.writeDurably(await realpath(file), adapted, before.mode & 0o777, before);
    say(`Adapted ${file} to OpAMP Supervisor ${build?.version}.`);
    return "ready";
  } catch (error) {
    throw new CannotStart(`the configuration of ${service} was not adapted: ${(error as Error).message}`);
  }
}

/**
 * The command takes longer than the rest of a restart. An update therefore checks before the stop, and lets one start
 * skip the command if that has nothing to do. The updater's unit may not write the supervisor's configuration.
 */
export async function prepareAhead(settings: UpdaterSettings, files: Files, log: Log): Promise<void> {
  try {
    if ((await prepareSupervisor(settings, () => undefined, false)) === "ready")
      await files.writeDurably(preparedMarkOf(settings), "", 0o600);
  } catch (error) {
    log.info({ error: String(error) }, "the supervisor's configuration is checked at its start instead");
  }
}
