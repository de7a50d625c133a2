/** Warnings about the trusted root file, for `check-config` and at startup. */
import { oldRootWarning } from "../../verify/root-age.ts";
import type { UpdaterSettings } from "../config.ts";

export const ROOT_FILE_SETTING = ["update", "trustedRootFile"];

/** Empty if no root file is in use, or nothing is wrong with it. Each warning names the setting and the path. */
export async function rootFileWarnings({ update }: UpdaterSettings, nowMs: number = Date.now()): Promise<string[]> {
  if (update.trustedRootFile === "" || update.publicKeys !== undefined) return [];
  const warning = await oldRootWarning(update.trustedRootFile, nowMs);
  return warning === undefined ? [] : [`${ROOT_FILE_SETTING.join(".")}: ${warning}`];
}
