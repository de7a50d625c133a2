/**
 * Recovery after a hard kill. One table maps the journal and the binary on disk to a repair. Afterwards either the
 * host is healthy on one version and the journal is gone, or the repair failed and the next start retries it.
 */
import { asStepError } from "../../domain/updater/step-error.ts";
import type { JournalEntry } from "./attempt-journal.ts";
import type { FailedHashes } from "../install/failed-hashes.ts";
import { checkOnce, waitHealthy } from "../install/health.ts";
import type { HostDeps } from "../install/install-deps.ts";
import type { Active } from "../disk/layout.ts";
import { CUT_OFF, reportRepair, reportWithoutJournal, type RepairOutcome } from "./recovery-report.ts";
import { discard } from "../install/run-attempt.ts";
import { throwIfShuttingDown } from "../host/shutdown.ts";
import type { State } from "../disk/state.ts";
import { finish, rollBack, startWhatIsThere, undoFirstInstall } from "../install/swap.ts";

/** What would run if the supervisor started now. */
type OnDisk = "new" | "new_damaged" | "previous" | "other";
type Repair = RepairOutcome["repair"];

export const REPAIR: Record<JournalEntry["phase"], Record<OnDisk, Repair>> = {
  swapping: { new: "finish", new_damaged: "roll_back", previous: "keep_previous", other: "roll_back" },
  rolling_back: { new: "roll_back", new_damaged: "roll_back", previous: "roll_back", other: "roll_back" },
};

export type Recovered =
  | { repair: "none" }
  | { repair: Repair; ok: true; version: string }
  | { repair: Repair; ok: false; error: string };

export type RecoverDeps = {
  host: HostDeps;
  state: State;
  backoff: FailedHashes;
  /**
   * Records that a container's seed was rolled back, so that it is not retried. Called before the journal is removed.
   */
  seedTakenBack?: (seed: JournalEntry, cause: string) => Promise<void>;
  signal?: AbortSignal;
};

/**
 * Brings the host to one version and closes the interrupted attempt. Throws only on cancellation or system
 * shutdown.
 */
export async function recover(deps: RecoverDeps): Promise<Recovered> {
  const { host, state, signal } = deps;
  await discard(host);
  const lost = await host.layout.lostMarkers();
  if (lost.length > 0)
    host.log.warn({ lost }, "unreadable install markers; treating these versions as manually installed");
  const journal = await host.journal.read();
  const active = journal.state === "none" ? undefined : await host.layout.active(); // hashes the binary
  const entry =
    journal.state === "open"
      ? journal.entry
      : journal.state === "unreadable"
        ? await guessEntry(active, host)
        : undefined;
  if (entry === undefined) {
    await reportWithoutJournal(state, host.layout, host.clock);
    return { repair: "none" };
  }
  if (entry.source === "image" && entry.previous === null && active === undefined) {
    await host.journal.clear(); // interrupted before anything was active: the empty volume is seeded again
    return { repair: "none" };
  }
  const repair = REPAIR[entry.phase][whatIsOnDisk(active, entry)];
  host.log.warn({ phase: entry.phase, active: active?.version, repair }, "repairing an interrupted update");
  const configSha256 = await host.handover.appliedSha256();
  const isFirstInstall = journal.state === "open" && (await isOwnFirstInstall(entry, active, state));
  const outcome =
    isFirstInstall && active === undefined
      ? ({ ok: false, repair, error: CUT_OFF, cause: CUT_OFF } as const)
      : await carryOut(repair, entry, host, signal);
  await record({ entry, outcome, configSha256, guessed: journal.state !== "open" }, deps);
  if (outcome.ok) {
    await finish(host);
    return { repair: outcome.repair, ok: true, version: outcome.version };
  }
  if (isFirstInstall) await undoFirstInstall(host);
  return { repair: outcome.repair, ok: false, error: outcome.error };
}

/**
 * Whether the entry is a first install that is safe to undo: the active version, if any, came from that attempt and not
 * from an operator.
 */
async function isOwnFirstInstall(entry: JournalEntry, active: Active | undefined, state: State): Promise<boolean> {
  if (entry.previous !== null || entry.source === "image") return false;
  if (active === undefined) return true;
  const last = await state.attempt();
  return last.state === "ok" && last.value.from === "" && whatIsOnDisk(active, entry) === "new";
}

/**
 * Closes a failed rollback once the previous version has become healthy, for example after an operator fixed the cause.
 * Starts and stops nothing. Returns whether it closed one.
 */
export async function closeIfRepaired(deps: RecoverDeps): Promise<boolean> {
  const { host, signal } = deps;
  const journal = await host.journal.read();
  if (journal.state !== "open" || journal.entry.phase !== "rolling_back") return false;
  const { entry } = journal;
  if ((await checkOnce(host.health.settings, host.health.deps)) !== undefined) return false;
  const active = await host.layout.active();
  // A remaining backup means that the old configuration has not been restored.
  if (active === undefined || whatIsOnDisk(active, entry) !== "previous" || (await host.handover.appliedSha256()))
    return false;
  try {
    await waitHealthy(host.health.settings, host.health.deps, { signal });
  } catch {
    return false; // the report already says that the host is unhealthy
  }
  const outcome = { ok: true, repair: "roll_back", version: active.version, cause: entry.cause || CUT_OFF } as const;
  await record({ entry, outcome, configSha256: undefined, guessed: false }, deps);
  await finish(host);
  return true;
}

type Repaired = { entry: JournalEntry; outcome: RepairOutcome; configSha256: string | undefined; guessed: boolean };

async function record({ entry, outcome, configSha256, guessed }: Repaired, deps: RecoverDeps): Promise<void> {
  const rolledBack = outcome.ok && outcome.repair === "roll_back";
  if (entry.source === "image") {
    // a seed is not an attempt, so the health component keeps showing the last one
    if (rolledBack) await deps.seedTakenBack?.(entry, outcome.cause);
    return;
  }
  await reportRepair(deps.state, { entry, outcome, guessed }, deps.host.clock);
  if (rolledBack) await deps.backoff.remember(entry.archiveSha256, outcome.cause, configSha256);
}

function whatIsOnDisk(active: Active | undefined, { version, binarySha256, previous }: JournalEntry): OnDisk {
  if (active?.version === version) return active.binarySha256 === binarySha256 ? "new" : "new_damaged";
  return active !== undefined && active.version === previous?.version ? "previous" : "other";
}

/** Rebuilds an unreadable journal entry from the marker of the active version, if there is one. */
async function guessEntry(active: Active | undefined, host: HostDeps): Promise<JournalEntry | undefined> {
  if (active === undefined) return undefined;
  const { marker } = active;
  const before = marker?.previousVersion ?? "";
  const binarySha256 = before === "" ? undefined : await host.files.hash(host.layout.versionBinary(before));
  return {
    phase: "swapping",
    version: active.version,
    archiveSha256: marker?.archiveSha256 ?? "",
    binarySha256: marker?.binarySha256 ?? active.binarySha256,
    previous: binarySha256 === undefined ? null : { version: before, binarySha256 },
    cause: "",
  };
}

async function carryOut(
  repair: Repair,
  entry: JournalEntry,
  host: HostDeps,
  signal?: AbortSignal,
): Promise<RepairOutcome> {
  const { previous } = entry;
  const cause = entry.cause === "" ? CUT_OFF : entry.cause;
  if (repair === "roll_back" && previous !== null)
    return await carryOutRollback({ ...entry, previous, cause }, host, signal);
  try {
    await host.service.stop(); // whatever runs now may have been started before the swap
    const version = repair === "keep_previous" ? (previous?.version ?? "") : entry.version;
    await host.handover.restore(version);
    await host.service.start();
    await waitHealthy(host.health.settings, host.health.deps, { signal, patient: repair === "keep_previous" });
    return { ok: true, repair, version, cause };
  } catch (error) {
    signal?.throwIfAborted();
    await throwIfShuttingDown(host.health.deps, error);
    const { message } = asStepError(error, "health_check");
    if (repair === "finish" && previous !== null)
      return await carryOutRollback(
        { ...entry, previous, cause: `${message}; interrupted by a restart of the updater` },
        host,
        signal,
      );
    await startWhatIsThere(host);
    return { ok: false, repair, error: message, cause };
  }
}

async function carryOutRollback(
  entry: JournalEntry & { previous: NonNullable<JournalEntry["previous"]> },
  host: HostDeps,
  signal?: AbortSignal,
): Promise<RepairOutcome> {
  const { cause } = entry;
  try {
    await rollBack(entry, host, signal);
    return { ok: true, repair: "roll_back", version: entry.previous.version, cause };
  } catch (error) {
    signal?.throwIfAborted();
    await throwIfShuttingDown(host.health.deps, error);
    return { ok: false, repair: "roll_back", error: asStepError(error, "rolling_back").message, cause };
  }
}
