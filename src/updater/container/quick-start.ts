/** Finds out whether the collector can start before its binary, which has hundreds of megabytes, is hashed or copied. */
import { readFile } from "node:fs/promises";
import { configFileOf } from "../../domain/updater/collector-launch.ts";
import { mayReplace } from "../../domain/updater/image-seed.ts";
import { settingIn } from "../../domain/updater/supervisor-config.ts";
import type { UpdaterSettings } from "../config.ts";
import { CannotStart } from "../disk/host-folder.ts";
import { readSupervisorBuild } from "../host/supervisor-version.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { askVersion, imageBinary } from "./image.ts";

export type QuickStart = {
  imageVersion: string | undefined;
  /** Where the collector can start from now. Undefined if the seed must come first. */
  from: "image" | "volume" | undefined;
};

export async function planQuickStart({ container, supervisor }: UpdaterSettings, host: HostDeps): Promise<QuickStart> {
  if (container?.imageDir === undefined) return { imageVersion: undefined, from: "volume" };
  const { imageDir, imagePrecedence, versionSource } = container;
  const imageVersion = await askVersion(imageBinary({ host, imageDir }), host).catch((error: Error) => {
    if (versionSource === "image") throw new CannotStart(`the image's collector is unusable: ${error.message}`);
    return undefined; // the seed reports it
  });
  if (versionSource === "image") return { imageVersion, from: "image" };
  if (imageVersion === undefined) return { imageVersion, from: undefined };
  const active = await host.layout.activeVersion();
  if (active !== undefined)
    return { imageVersion, from: mayReplace(imageVersion, active, imagePrecedence) ? undefined : "volume" };
  return { imageVersion, from: (await canRedirect(supervisor.command ?? [], host)) ? "image" : undefined };
}

/** False if the supervisor or the collector is started through a wrapper, which must stay in use. */
async function canRedirect(command: readonly string[], { layout }: HostDeps): Promise<boolean> {
  const config = await readFile(configFileOf(command) ?? "", "utf8").catch(() => "");
  if (settingIn(config, ["agent", "executable"]) !== layout.stable) return false;
  return (await readSupervisorBuild(command[0] ?? "")) !== undefined;
}
