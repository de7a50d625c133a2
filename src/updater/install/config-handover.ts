/**
 * Replaces and restores the supervisor's saved remote configuration together with the collector's binary.
 *
 * An update backs up the old configuration and writes the new one before it activates the new version. A rollback
 * activates the old version before it restores the backup. So after a crash at any point, an active new version has
 * its configuration, and an active old version has either its own or a backup of it.
 */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { isMap, parseDocument } from "yaml";
import { z } from "zod";
import { StepError } from "../../domain/updater/step-error.ts";
import { REMOTE_CONFIG_STATUS } from "../../protocol/messages.ts";
import { decodeRemoteConfig } from "../../protocol/remote-config.ts";
import type { Clock } from "../clock.ts";
import { composeConfig, type CollectorLaunch } from "./collector-launch.ts";
import { MAX_FOREIGN_BYTES, readForeignFile, TEMPORARY } from "../disk/files.ts";
import { ownerOf } from "../host/account.ts";
import { inspectRemoteConfig, SAVED_CONFIG_FILE, SUPERVISOR_STATE_FILE } from "../recovery/saved-config.ts";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";

const BACKUP_FILE = "handover.json";
const CANDIDATE_FILE = "myriarch-preflight.yaml";
const STATUS_KEY = "last_remote_config_status";

const Backup = z.object({
  /** The collector version that the backed-up configuration belongs to; empty before a first install. */
  version: z.string(),
  /** The saved remote configuration in base64. Null if the supervisor had none. */
  saved: z.string().nullable(),
  status: z.json(),
  replacedBySha256: z.string(),
});

/** `config` is always an encoded `AgentRemoteConfig`. `apply` and `restore` need a stopped supervisor. */
export type ConfigHandover = {
  /** Writes what the collector would run with to a file that the supervisor's account can read, and returns its path. */
  writeCandidate: (config: Uint8Array) => Promise<string>;
  apply: (config: Uint8Array, previousVersion: string) => Promise<void>;
  /** Restores the backup if it belongs to `version`, and then discards it. */
  restore: (version: string) => Promise<void>;
  /** Identifies the configuration that `apply` wrote, while its backup exists. */
  appliedSha256: () => Promise<string | undefined>;
  discardBackup: () => Promise<void>;
  /** Removes the candidate, and the temporary files of a killed process. */
  sweep: () => Promise<void>;
};
export type HandoverDeps = {
  state: StateFolder;
  storageDir: string;
  launch: () => Promise<CollectorLaunch>;
  clock: Clock;
};

export const configSha256 = (config: Uint8Array): string => createHash("sha256").update(config).digest("hex");

/** Throws (class `preflight`) for a configuration on which the supervisor would not start, or would run no collector. */
export function requireUsableConfig(config: Uint8Array): void {
  const found = inspectRemoteConfig(config);
  if ("because" in found) throw new StepError("preflight", `the offered configuration ${found.because}`);
  if (config.byteLength > MAX_FOREIGN_BYTES || decodeRemoteConfig(config).config.size === 0)
    throw new StepError("preflight", "the offered configuration is empty or larger than 16 MiB");
}

export function createConfigHandover(given: HandoverDeps): ConfigHandover {
  // Reading the launch runs programs, so a swap reuses that of its preflight.
  let checked: CollectorLaunch | undefined;
  const deps = { ...given, launch: async () => checked ?? (await given.launch()) };
  const { state, storageDir, clock } = deps;
  const { files, log } = state;
  const savedFile = join(storageDir, SAVED_CONFIG_FILE);
  const candidate = join(storageDir, CANDIDATE_FILE);
  const discardBackup = async (): Promise<void> => await files.remove(join(state.folder, BACKUP_FILE));
  const readBackup = async (): Promise<z.output<typeof Backup> | undefined> => {
    const found = await readState(state, BACKUP_FILE, Backup);
    return found.state === "ok" ? found.value : undefined;
  };
  return {
    writeCandidate: async (config) => {
      checked = await given.launch();
      const text = await composeConfig(checked, decodeRemoteConfig(config), { clock, log });
      await writeAsSupervisor(deps, candidate, text).catch((error: NodeJS.ErrnoException) => {
        if (!["EACCES", "EPERM", "EROFS", "ENOENT"].includes(String(error.code))) throw error;
        throw new StepError("preflight", `the updater cannot write to ${storageDir} (${error.code})`, error);
      });
      return candidate;
    },
    apply: async (config, version) => {
      // after a failed rollback the backup is still that of the last version that worked
      const earlier = await readBackup();
      const backup = earlier?.version === version ? earlier : await readCurrent(storageDir);
      await writeState(state, BACKUP_FILE, { ...backup, version, replacedBySha256: configSha256(config) });
      await writeAsSupervisor(deps, savedFile, config);
      const hash = Buffer.from(decodeRemoteConfig(config).configHash).toString("hex");
      await writeStatus(deps, {
        status: REMOTE_CONFIG_STATUS.applied,
        last_remote_config_hash: hash,
        error_message: "",
      });
    },
    restore: async (version) => {
      const backup = await readBackup();
      if (backup?.version !== version) return;
      if (backup.saved === null) await files.remove(savedFile);
      else await writeAsSupervisor(deps, savedFile, Buffer.from(backup.saved, "base64"));
      await writeStatus(deps, backup.status);
      await discardBackup();
    },
    appliedSha256: async () => (await readBackup())?.replacedBySha256,
    discardBackup,
    sweep: async () => {
      checked = undefined;
      for (const name of await files.list(storageDir))
        if (name === CANDIDATE_FILE || name.includes(TEMPORARY)) await files.remove(join(storageDir, name));
    },
  };
}

async function writeAsSupervisor(deps: HandoverDeps, path: string, data: string | Uint8Array): Promise<void> {
  await deps.state.files.writeDurably(path, data, 0o600, ownerOf(await deps.launch()));
}

async function readCurrent(storageDir: string): Promise<{ saved: string | null; status: unknown }> {
  const saved = await readForeignFile(join(storageDir, SAVED_CONFIG_FILE));
  const stored = (await readSupervisorState(storageDir))?.toJS() as Record<string, unknown> | undefined;
  return { saved: saved?.toString("base64") ?? null, status: stored?.[STATUS_KEY] ?? null };
}

async function readSupervisorState(storageDir: string): Promise<ReturnType<typeof parseDocument> | undefined> {
  const bytes = await readForeignFile(join(storageDir, SUPERVISOR_STATE_FILE));
  const document = parseDocument(bytes?.toString("utf8") ?? "");
  return document.errors.length === 0 && isMap(document.contents) ? document : undefined;
}

/**
 * The supervisor reports its stored status regardless of what it runs, so the status must change with the
 * configuration.
 */
async function writeStatus(deps: HandoverDeps, status: unknown): Promise<void> {
  const document = await readSupervisorState(deps.storageDir);
  if (document === undefined) return;
  document.set(STATUS_KEY, status);
  await writeAsSupervisor(deps, join(deps.storageDir, SUPERVISOR_STATE_FILE), document.toString({ lineWidth: 0 }));
}
