/**
 * The `status` command. It reads from disk, so it works whether or not the updater is running. It changes nothing,
 * and reports files that this account cannot read as unreadable instead of absent.
 */
import { join } from "node:path";
import { formatTime } from "../domain/format-time.ts";
import { JOURNAL_FILE } from "./recovery/attempt-journal.ts";
import { openFailedHashes } from "./install/failed-hashes.ts";
import type { Clock } from "./clock.ts";
import type { UpdaterSettings } from "./config.ts";
import { askVersion } from "./container/image.ts";
import { CannotStart } from "./disk/host-folder.ts";
import { systemFiles, type Files } from "./disk/files.ts";
import { lockOwner } from "./disk/folder-lock.ts";
import { Layout } from "./disk/layout.ts";
import { readRuntimeStatus, RUNTIME_FILE, type RuntimeStatus } from "./runtime-status.ts";

export type HostStatus = {
  /** The updater's process. Null if it is not running. */
  updater: { pid: number } | null;
  /** The running updater's connection and the collector restarts it saw; null while none runs or it is still starting. */
  runtime: Omit<RuntimeStatus, "pid"> | null;
  active: { version: string; marker: boolean; previousVersion: string; source: string; binarySha256: string } | null;
  versions: string[];
  /** `"unreadable"` if the journal is not JSON. The next start then recovers from the installed files. */
  journal: unknown;
  lastAttempt: unknown;
  /** Archives that failed recently, and when each may be tried again. */
  notBefore: { contentHash: string; cause: string; notBefore: string }[];
  /** Paths that this account cannot read. If there are any, a null or empty field above may mean unknown. */
  unreadable: string[];
};

const DENIED = new Set(["EACCES", "EPERM"]);

export async function readStatus(settings: UpdaterSettings, clock: Clock): Promise<HostStatus> {
  const { installDir, binary, stateDir, update } = settings;
  const unreadable = new Set<string>();
  async function reading<T>(path: string, otherwise: T, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!DENIED.has(String((error as NodeJS.ErrnoException).code))) throw error;
      unreadable.add(path);
      return otherwise;
    }
  }
  const layout = new Layout({ installDir, binary, activation: update.activation }, systemFiles);
  const inState = async <T>(name: string, otherwise: T, work: (path: string) => Promise<T>): Promise<T> =>
    await reading(join(stateDir, name), otherwise, async () => await work(join(stateDir, name)));
  const status = {
    updater: await inState("lock", null, async () => {
      const pid = await lockOwner(stateDir);
      return pid === undefined ? null : { pid };
    }),
    runtime: await inState(RUNTIME_FILE, null, async () => {
      const found = await readRuntimeStatus(stateDir);
      if (found === undefined) return null;
      const { pid: _, ...runtime } = found;
      return runtime;
    }),
    active: await reading(
      installDir,
      null,
      async () => (await readImageOnly(settings, clock)) ?? (await readActive(layout)),
    ),
    versions: await reading(installDir, [], async () => await layout.installed()),
    journal: await inState(JOURNAL_FILE, null, readJson),
    lastAttempt: await inState("attempt.json", null, readJson),
    notBefore: await inState("backoff.json", [], async () => {
      const folder = { folder: stateDir, files: readOnly, log: silent };
      return (await openFailedHashes(folder, clock, update.failedRetryBackoff)).all();
    }),
  };
  return { ...status, unreadable: [...unreadable] };
}

/** With `versionSource: image` the image's collector runs, whatever the volume has. */
async function readImageOnly({ container, binary }: UpdaterSettings, clock: Clock): Promise<HostStatus["active"]> {
  if (container?.versionSource !== "image") return null;
  const path = join(container.imageDir ?? "", binary);
  const version = await askVersion(path, { clock, log: silent }).catch((error: Error) => {
    throw new CannotStart(error.message);
  });
  return {
    version,
    marker: false,
    previousVersion: "",
    source: "image",
    binarySha256: (await systemFiles.hash(path)) ?? "",
  };
}

async function readActive(layout: Layout): Promise<HostStatus["active"]> {
  const active = await layout.active();
  if (active === undefined) return null;
  const { version, marker, binarySha256 } = active;
  return {
    version,
    marker: marker !== undefined,
    previousVersion: marker?.previousVersion ?? "",
    source: marker?.source ?? "",
    binarySha256,
  };
}

/** Leave corrupt files in place. The running updater quarantines and reports them. */
const readOnly: Files = { ...systemFiles, rename: async () => undefined };
const silent = { info: () => undefined, warn: () => undefined, error: () => undefined };

async function readJson(path: string): Promise<unknown> {
  const text = await systemFiles.read(path);
  if (text === undefined) return null;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return "unreadable";
  }
}

export function describeStatus(status: HostStatus): string {
  const { updater, active, versions, journal, notBefore, unreadable } = status;
  const unknown = unreadable.length > 0 ? "none visible to this account" : "none";
  const by = active?.source ? `installed from ${active.source}` : "installed manually, not from a signed archive";
  return [
    `updater:      ${updater === null ? (unreadable.length > 0 ? "unknown" : "not running") : `running (process ${updater.pid})`}`,
    `server:       ${describeConnection(status)}`,
    active === null ? `active:       ${unknown}` : `active:       v${active.version} (${by})`,
    ...describeRestarts(status.runtime?.collectorRestarts ?? []),
    `on disk:      ${versions.map((version) => `v${version}`).join(", ") || unknown}`,
    `journal:      ${describeJournal(journal, updater !== null, unknown)}`,
    `last attempt: ${describeAttempt(status.lastAttempt, unknown)}`,
    ...notBefore.map(
      (it) => `retry after:  ${formatTime(it.notBefore)} for archive ${it.contentHash.slice(0, 12)}… (${it.cause})`,
    ),
    ...unreadable.map((path) => `unreadable:   ${path}; run as root or as the updater's account`),
  ].join("\n");
}

function describeConnection({ runtime, updater, unreadable }: HostStatus): string {
  if (runtime === null) return updater === null && unreadable.length === 0 ? "not connected" : "unknown";
  if (runtime.connected) return `connected since ${formatTime(runtime.since)}`;
  return `not connected since ${formatTime(runtime.since)}${runtime.connectionError === "" ? "" : `: ${runtime.connectionError}`}`;
}

const describeRestarts = (times: readonly string[]): string[] =>
  times.length === 0
    ? []
    : [`restarts:     ${times.length} unexpected in the last hour, the latest at ${formatTime(times.at(-1) ?? "")}`];

function describeJournal(journal: unknown, runs: boolean, absent: string): string {
  if (journal === null) return absent;
  if (runs) return "open: an update or repair is in progress";
  return "open: an update was interrupted; start the updater or run `myriarch-updater recover` to repair the host";
}

function describeAttempt(lastAttempt: unknown, absent: string): string {
  if (lastAttempt === null) return absent;
  if (typeof lastAttempt !== "object") return "unreadable; the updater quarantines the file at its next start";
  const attempt = lastAttempt as { status?: string; version?: string; error?: string; statusNanos?: string };
  const at = /^\d{1,19}$/.test(attempt.statusNanos ?? "")
    ? ` at ${formatTime(new Date(Number(BigInt(attempt.statusNanos ?? "0") / 1_000_000n)).toISOString())}`
    : "";
  return `v${attempt.version} ${attempt.status}${at}${attempt.error ? `: ${attempt.error}` : ""}`;
}
