/**
 * Keeps an adopted collector's configuration until one from Git is applied. When the first one fails, the server sends
 * its base configuration, which carries no data. The server never had the adopted one, so the host restores it.
 */
import { createHash } from "node:crypto";
import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { BASE_CONFIGS } from "../../domain/agents/base-config.ts";
import { REMOTE_CONFIG_STATUS, type AgentRemoteConfig } from "../../protocol/messages.ts";
import { decodeRemoteConfig, encodeRemoteConfig } from "../../protocol/remote-config.ts";
import type { Clock } from "../clock.ts";
import { readForeignFile, systemFiles, type Owner } from "../disk/files.ts";
import type { Log, ServiceManager } from "../host/service.ts";
import { SAVED_CONFIG_FILE, SUPERVISOR_STATE_FILE } from "../recovery/saved-config.ts";

/** In the state folder: the adopted configuration files as a JSON list, until a configuration from Git is applied. */
export const ADOPTED_FILE = "adopted.json";

type Folders = { stateDir: string; supervisor: { storageDir: string } };
export type AdoptedDeps = {
  settings: Folders;
  host: { service: Pick<ServiceManager, "isRunning" | "stop" | "start">; clock: Clock; log: Log };
};

const POLL_MS = 2_000;
const SupervisorState = z.object({
  last_remote_config_status: z.object({ status: z.string(), last_remote_config_hash: z.string() }),
});

export const savedConfigPath = ({ supervisor }: Folders): string => join(supervisor.storageDir, SAVED_CONFIG_FILE);

/**
 * Writes `configs` as the supervisor's saved remote configuration. The supervisor must be stopped. It merges the files
 * in the order of their names.
 */
export async function saveAdoptedConfig(
  settings: Folders,
  configs: readonly string[],
  owner: Owner,
  configHash: Uint8Array = createHash("sha256").update(JSON.stringify(configs)).digest(),
): Promise<void> {
  const config = new Map(
    configs.map((text, index) => [
      `adopted-${String(index).padStart(3, "0")}`,
      { body: Buffer.from(text), contentType: "text/yaml" },
    ]),
  );
  await systemFiles.writeDurably(savedConfigPath(settings), encodeRemoteConfig({ config, configHash }), 0o600, owner);
}

/** Resolves when there is no adopted configuration to keep, or when `signal` is aborted. */
export async function watchAdoptedConfig(
  deps: AdoptedDeps & { updater: { whileIdle: (work: () => Promise<void>) => Promise<void> }; signal: AbortSignal },
): Promise<void> {
  const { updater, host, signal } = deps;
  let isOpen = true;
  while (isOpen && !signal.aborted) {
    try {
      await updater.whileIdle(async () => void (isOpen = await keepAdoptedConfig(deps)));
    } catch (error) {
      host.log.error({ error: String(error) }, "cannot check or restore the adopted configuration");
    }
    if (isOpen) await host.clock.sleep(POLL_MS, signal).catch(() => undefined); // the loop checks the signal
  }
}

/**
 * Restores the adopted configuration if the server's base configuration has replaced it. Returns false once there is no
 * adopted configuration to keep.
 */
export async function keepAdoptedConfig({ settings, host }: AdoptedDeps): Promise<boolean> {
  const file = join(settings.stateDir, ADOPTED_FILE);
  const stored = await systemFiles.read(file);
  if (stored === undefined) return false;
  const saved = await readSaved(settings);
  if (saved === undefined || isAdopted(saved) || !(await isApplied(settings, saved))) return true;
  if (!isBase(saved)) {
    await systemFiles.remove(file);
    host.log.info({}, "a configuration from the server has replaced the adopted one");
    return false;
  }
  const configs = z.array(z.string()).parse(JSON.parse(stored));
  if (!(await host.service.isRunning())) return true;
  await host.service.stop();
  try {
    // Read again, because another configuration may have arrived. Keeping the hash stops the server from resending.
    const last = await readSaved(settings);
    if (last !== undefined && isBase(last)) {
      await saveAdoptedConfig(settings, configs, await lstat(savedConfigPath(settings)), last.configHash);
      host.log.warn({}, "the server reverted this host's first configuration; restored the adopted one");
    }
  } finally {
    await host.service.start();
  }
  return true;
}

const isAdopted = ({ config }: AgentRemoteConfig): boolean => config.has("adopted-000");

const isBase = ({ config }: AgentRemoteConfig): boolean =>
  Array.from(config.values()).every(({ body }) =>
    BASE_CONFIGS.some((it) => it.body === Buffer.from(body).toString("utf8")),
  );

async function readSaved(settings: Folders): Promise<AgentRemoteConfig | undefined> {
  const bytes = await readForeignFile(savedConfigPath(settings));
  try {
    return bytes === undefined || bytes.length === 0 ? undefined : decodeRemoteConfig(bytes);
  } catch {
    return undefined; // the supervisor writes the file in place, so it may be incomplete
  }
}

async function isApplied({ supervisor }: Folders, { configHash }: AgentRemoteConfig): Promise<boolean> {
  const text = (await readForeignFile(join(supervisor.storageDir, SUPERVISOR_STATE_FILE)))?.toString("utf8") ?? "";
  // Parse all values as strings: a hash such as 12e4 would otherwise become a number.
  const last = SupervisorState.safeParse(parse(text, { schema: "failsafe" })).data?.last_remote_config_status;
  return (
    last?.status === String(REMOTE_CONFIG_STATUS.applied) &&
    last.last_remote_config_hash === Buffer.from(configHash).toString("hex")
  );
}
