/**
 * Host state that survives a simulator restart: identities, installed version and last attempt. All hosts share one
 * file, which is replaced atomically.
 */
import { open, readFile, rename } from "node:fs/promises";
import type { AttemptOutcome } from "../domain/updater/attempt.ts";
import type { UpdateAttempt } from "../domain/updater/health-report.ts";
import type { ConfigMap } from "../protocol/messages.ts";
import { uuidV7 } from "../protocol/uid.ts";
import { drawBytes } from "./draw.ts";
import type { HostProfile } from "./plan.ts";

export type Answer = {
  allPackagesHash: string;
  packageHash: string;
  offeredVersion: string;
  status: "installed" | "installing" | "installFailed" | "downloading";
  error: string;
};
export type HostMemory = {
  name: string;
  collectorUid: string;
  updaterUid: string;
  version: string;
  /** The version before the active one. The host allows a downgrade to this version. */
  previousVersion: string | undefined;
  installed: { packageHash: string; allPackagesHash: string } | undefined;
  answer: Answer | undefined;
  attempt: UpdateAttempt | undefined;
  /** The number of attempts started. */
  attempts: number;
  outcomes: Record<AttemptOutcome, number>;
  lastFailure: string;
  /** Failed offers that are not retried yet, keyed by content hash and any handed-over configuration. */
  backoff: Record<string, { cause: string; untilMs: number }>;
  /** The most recently received configuration. */
  config: { hash: string; status: number; error: string } | undefined;
  /** The number of configurations received, not counting resends of the current one. */
  configs: number;
  /** Hash of the configuration that the collector runs. */
  runs: string | undefined;
  /** True if the collector fails to start with the configuration in `runs`. */
  broken: boolean;
};

export type Memory = {
  host(profile: HostProfile): HostMemory;
  /** Stores a configuration once for all hosts, keyed by the server's hash of it. */
  keepConfig(hash: string, config: ConfigMap): void;
  config(hash: string | undefined): ConfigMap;
  /** Schedules a write of the state file. */
  changed(): void;
  /** Resolves when everything is on disk. Rejects if the write fails. */
  save(): Promise<void>;
};

const SAVE_MS = 200;
/** The pause between writes, as a multiple of the write's duration, which is long for a large fleet. */
const REST_TIMES = 10;
const NOTHING: ConfigMap = new Map();

/** Without `file`, nothing is persisted. An invalid state file is an error. */
export async function openMemory(file: string | undefined): Promise<Memory> {
  const state = await read(file);
  const hosts = new Map<string, Partial<HostMemory>>(state.hosts.map((host) => [host.name, host]));
  const configs = new Map(state.configs.map(([hash, files]) => [hash, toConfig(files)]));
  let saving: Promise<void> | undefined;
  let timer: NodeJS.Timeout | undefined;
  let restMs = SAVE_MS;

  const write = async (): Promise<void> => {
    if (file === undefined) return;
    const startedAt = performance.now();
    const kept = new Set(Array.from(hosts.values(), ({ runs }) => runs));
    for (const hash of configs.keys()) if (!kept.has(hash)) configs.delete(hash);
    const written = {
      version: 1,
      hosts: [...hosts.values()],
      configs: Array.from(configs, ([hash, it]) => [hash, toFiles(it)]),
    };
    await replace(file, JSON.stringify(written));
    restMs = Math.max(SAVE_MS, REST_TIMES * (performance.now() - startedAt));
  };
  const save = async (): Promise<void> => {
    clearTimeout(timer);
    timer = undefined;
    const mine = (saving ?? Promise.resolve()).then(write);
    saving = mine.catch(() => undefined);
    await mine;
  };
  return {
    host(profile) {
      const known: HostMemory = { ...blank(profile), ...hosts.get(profile.name) };
      // Older state files lack the running configuration, so the server must resend it.
      if (!configs.has(known.runs ?? "")) Object.assign(known, { config: undefined, runs: undefined, broken: false });
      hosts.set(profile.name, known);
      return known;
    },
    keepConfig(hash, config) {
      if (!configs.has(hash)) configs.set(hash, config);
    },
    config: (hash) => configs.get(hash ?? "") ?? NOTHING,
    changed() {
      if (file === undefined) return;
      timer ??= setTimeout(() => {
        save().catch((error: unknown) => process.emitWarning(`cannot write the state file: ${String(error)}`));
      }, restMs).unref();
    },
    save,
  };
}

async function replace(file: string, text: string): Promise<void> {
  const next = `${file}.next`;
  const handle = await open(next, "w", 0o600);
  try {
    await handle.writeFile(text);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(next, file);
}

type Files = [name: string, contentType: string, base64: string][];
type State = { hosts: Partial<HostMemory> & { name: string }[]; configs: [hash: string, files: Files][] };

const toFiles = (config: ConfigMap): Files =>
  Array.from(config, ([name, { contentType, body }]) => [name, contentType, Buffer.from(body).toString("base64")]);
const toConfig = (files: Files): ConfigMap =>
  new Map(files.map(([name, contentType, body]) => [name, { contentType, body: Buffer.from(body, "base64") }]));

async function read(file: string | undefined): Promise<State> {
  const empty: State = { hosts: [], configs: [] };
  if (file === undefined) return empty;
  let text: string;
  try {
    text = await readFile(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return empty;
    throw error;
  }
  const state = JSON.parse(text) as Partial<State> & { version?: unknown };
  if (state.version !== 1 || !Array.isArray(state.hosts)) throw new Error(`${file} is not a simulator state file`);
  return { ...empty, ...state };
}

/** All simulated UIDs share this timestamp, and differ only in their random part. */
const MADE_MS = Date.UTC(2026, 0, 1);

const blank = ({ seed, name, uidOf, version }: HostProfile): HostMemory => ({
  name,
  collectorUid: uuidV7(MADE_MS, drawBytes(seed, uidOf, "collector")),
  updaterUid: uuidV7(MADE_MS, drawBytes(seed, uidOf, "updater")),
  version,
  previousVersion: undefined,
  installed: undefined,
  answer: undefined,
  attempt: undefined,
  attempts: 0,
  outcomes: { succeeded: 0, failed: 0, rolled_back: 0 },
  lastFailure: "",
  backoff: {},
  config: undefined,
  configs: 0,
  runs: undefined,
  broken: false,
});
