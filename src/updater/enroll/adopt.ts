/** The changes of an adoption. Each one registers its undo. */
import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { UpdaterSettings } from "../config.ts";
import { systemFiles } from "../disk/files.ts";
import { UNIT_FOLDER } from "../setup/service-file.ts";
import { ADOPTED_FILE, savedConfigPath, saveAdoptedConfig } from "./adopted-config.ts";
import type { Adoption } from "./adoption-plan.ts";
import type { Changes } from "./changes.ts";
import { layoutOf } from "./prepare-supervisor.ts";
import { systemctl, type Unit } from "./units.ts";

/**
 * Makes the old binary the active version, and so the first rollback target. Its configuration becomes the supervisor's
 * saved remote configuration, which the first one from Git replaces; a file in `config_files` would be merged forever.
 */
export async function importCollector(adoption: Adoption, settings: UpdaterSettings, changes: Changes): Promise<void> {
  const { binary, version, configs, account } = adoption;
  const layout = layoutOf(settings);
  await changes.write(join(settings.stateDir, ADOPTED_FILE), JSON.stringify(configs), 0o600);
  changes.onUndo(async () => await rm(savedConfigPath(settings), { force: true }));
  await saveAdoptedConfig(settings, configs, account);
  await changes.makeFolder(layout.versionFolder(version), 0o755);
  await systemFiles.copyDurably(binary, layout.versionBinary(version), 0o755);
  // Last, because an active version tells a later run that the import is complete.
  changes.onUndo(async () => await rm(join(settings.installDir, "current"), { force: true }));
  await layout.activate(version);
}

/** Keeps the old service from starting again. Returns a sentence for each change. */
export async function retireService({ name, isEnabled, property }: Unit, changes: Changes): Promise<string[]> {
  if (isEnabled) changes.onUndo(async () => await systemctl("enable", name));
  await systemctl("disable", name);
  // A unit file in /etc cannot be masked, and no package enables it again.
  if (property("FragmentPath").startsWith(`${UNIT_FOLDER}/`)) return [`Disabled ${name}.`];
  changes.onUndo(async () => await systemctl("unmask", name));
  await systemctl("mask", name);
  // Upstream's package restarts the service at each upgrade if this file exists, and the upgrade fails on a masked unit.
  const config = `/etc/${name.replace(/\.service$/, "")}/config.yaml`;
  if (!existsSync(config)) return [`Masked ${name}.`];
  await rename(config, `${config}.adopted`);
  changes.onUndo(async () => await rename(`${config}.adopted`, config));
  return [`Masked ${name}, and renamed its configuration to ${config}.adopted.`];
}
