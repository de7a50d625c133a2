/** Runs one attempt to its end: install, rollback if needed, and cleanup. Never throws for a failed update. */
import type { UpdateAttempt } from "../../domain/updater/health-report.ts";
import { normalizeVersion } from "../../domain/updater/version.ts";
import type { AttemptJournal } from "../recovery/attempt-journal.ts";
import { AttemptTracker, type TrackerDeps } from "./attempt-tracker.ts";
import { install, type Offer } from "./install.ts";
import type { HostDeps } from "./install-deps.ts";
import { throwIfShuttingDown } from "../host/shutdown.ts";
import { clearJournal, rollBack, undoFirstInstall, versionBefore } from "./swap.ts";

/** Starts an attempt and its report. A malformed version is reported as offered, truncated. */
export async function beginTracking(offer: Offer, host: HostDeps, deps: TrackerDeps): Promise<AttemptTracker> {
  const before = await versionBefore(host);
  const version = normalizeVersion(offer.versionText) ?? offer.versionText.replace(/^v/, "").slice(0, 64);
  const tracker = new AttemptTracker({ version, from: before?.version ?? "" }, deps);
  await tracker.begun();
  return tracker;
}

/**
 * Runs the attempt to its end. The host then runs one version, or the report says that the rollback failed too. Throws
 * `SystemShutdown`, with the attempt and its journal still open, when the system goes down during the swap.
 */
export async function runAttempt(offer: Offer, tracker: AttemptTracker, host: HostDeps): Promise<UpdateAttempt> {
  const before = { versions: await host.layout.installed(), journal: await host.journal.read() };
  try {
    await install(offer, tracker, host);
  } catch (error) {
    if (tracker.attempt.kind === "ended") {
      // The update succeeded and only cleanup failed. The journal makes the next start retry it.
      host.log.error({ error: String(error) }, "cleanup after the update failed");
    } else {
      const wasStopped = tracker.supervisorStopped;
      if (wasStopped) await throwIfShuttingDown(host.health.deps, error);
      await tracker.stepFailed(error);
      if (!wasStopped) await undoUnused(before, tracker, host);
      else if (tracker.versions.from === "") await undoFirstInstall(host);
      else await goBack(tracker, host);
    }
  }
  await discard(host);
  return tracker.report;
}

async function goBack(tracker: AttemptTracker, host: HostDeps): Promise<void> {
  await discard(host); // the archive's space may be needed to restore the configuration
  try {
    const found = await host.journal.read();
    if (found.state !== "open" || found.entry.previous === null) throw new Error("the journal has no previous version");
    const cause = tracker.attempt.kind === "running" ? (tracker.attempt.cause ?? "") : "";
    await rollBack({ ...found.entry, previous: found.entry.previous, cause }, host);
  } catch (error) {
    await throwIfShuttingDown(host.health.deps, error);
    await tracker.stepFailed(error);
    return;
  }
  await tracker.stepDone();
  await clearJournal(host);
}

type Before = { versions: readonly string[]; journal: Awaited<ReturnType<AttemptJournal["read"]>> };

/** The swap never began: restores the list of versions, and the journal of an earlier, unrepaired update. */
async function undoUnused(before: Before, tracker: AttemptTracker, host: HostDeps): Promise<void> {
  const { version } = tracker.versions;
  try {
    if (before.journal.state === "open") await host.journal.write(before.journal.entry);
    else await host.journal.clear();
    if (normalizeVersion(version) === version && !before.versions.includes(version)) await host.layout.drop(version);
  } catch (error) {
    host.log.warn({ error: String(error) }, "cannot remove the files of the failed attempt");
  }
}

/** Removes the downloaded and staged files of a finished attempt. */
export async function discard({ files, layout, handover, spoolDir, log }: HostDeps): Promise<void> {
  try {
    await files.remove(spoolDir);
    await layout.sweep();
    await handover.sweep();
  } catch (error) {
    log.warn({ error: String(error) }, "cannot remove the spool or staging directory");
  }
}
