/** Repeats the lines that a restart may have skipped, as `src/domain/updater/rewind.ts` decides, or else reports them. */
import type { FileReader, Positions, Save } from "../../domain/updater/log-positions.ts";
import { decideRewind, isSearchOverdue, type Rewind } from "../../domain/updater/rewind.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import type { Search } from "./briefly.ts";
import { findMissing, joinLogs, listLogs, somePaths, type OpenLog, type OpenLogs } from "./open-logs.ts";
import { hasRoom, pinStateOf } from "./position-file.ts";
import { SkipReports, type SkipReport } from "./skip-reports.ts";
import type { Receiver, Skip } from "./skipped-lines.ts";

export type RewindDeps = {
  clock: Clock;
  log: Log;
  /** Whether the collector holds no other data that a restart would lose. */
  mayRestart: () => Promise<boolean>;
};
/** Restarts the supervisor, or returns the reason not to. */
export type Restart = () => Promise<string | undefined>;
/** `logs`: the files that the collector has had open since the pin. */
export type Pin = { save: Save; logs: OpenLogs };
/** `isBehind`: it is stalled, or its queue has no room. */
export type Pinned = Receiver & { reader: FileReader; isBehind: boolean; pin?: Pin | undefined };
type Pending = Rewind &
  Pick<Skip, "archives"> & {
    report?: SkipReport;
    /** Its receiver at the last check. */
    last?: Pinned;
    /** The receiver's files at the first check. A collector has none of them open at first, and then only one batch. */
    listed?: OpenLogs | undefined;
    hasLostFile?: true;
    /** Since when no search for its files has ended in time. */
    searchingMs?: number | undefined;
  };
/** A reported skip whose lines the running collector reads again. `logs`: the files that have them. */
type Repair = { report: SkipReport; savedMs: number; selection: string; logs: OpenLogs };

const REFUSED = "log lines may be missing until the collector restarts; run `myrctl reload` when its queue has room";
const BEHIND = "log lines may be missing; the updater restarts the collector after it has finished a rotated file";
const GONE = "a log file with skipped lines may be gone";
const UNSEARCHED = "log lines may be missing; searches for log files keep timing out; check the load and the mounts";

/** The files that can have skipped lines. */
const logsOf = ({ archives, listed = new Map(), last }: Pending): OpenLogs =>
  archives ?? joinLogs([...listed, ...(last?.pin?.logs ?? [])]);

export class Rewinds {
  readonly reports = new SkipReports();
  private readonly deps: RewindDeps;
  private readonly search: Search;
  /** By the receiver's ID. */
  private readonly pending = new Map<string, Pending>();
  private readonly repairs = new Map<string, Repair>();
  private restart: Restart | undefined;
  private restarting: Promise<void> | undefined;

  constructor(deps: RewindDeps, search: Search) {
    this.deps = deps;
    this.search = search;
  }

  start(restart: Restart): void {
    this.restart = restart;
  }

  async stop(): Promise<void> {
    this.restart = undefined;
    await this.restarting;
  }

  /** Call before the new collector's positions are pinned. If it has not started from the pin, the skip is found again. */
  noteStart(receivers: readonly Pinned[]): void {
    for (const { reader, file } of receivers) {
      const rewind = this.pending.get(reader.id);
      if (rewind?.report === undefined || rewind.hasLostFile || (rewind.archives ?? rewind.listed) === undefined)
        continue;
      const { report, save, last } = rewind;
      if (last?.file.path === file.path && pinStateOf(file) === "leftover")
        this.repairs.set(reader.id, {
          report,
          savedMs: save.savedMs,
          selection: last.reader.selection,
          logs: logsOf(rewind),
        });
    }
    this.pending.clear();
  }

  add({ id, save, archives }: Skip): void {
    const { clock, log } = this.deps;
    const file = archives?.values().next().value?.path;
    log.warn({ receiver: id, file }, "the collector stopped before its pin, and may have skipped log lines");
    this.repairs.delete(id);
    if (save === undefined) return this.abandon(id, "no earlier positions are known");
    this.pending.set(id, { save, archives, sinceMs: clock.monotonicMs(), tries: 0 });
  }

  /** The positions that the pin must follow. */
  positionsOf({ reader, positions }: Receiver): Positions {
    const rewind = this.pending.get(reader.id);
    return rewind === undefined ? positions : { ...positions, kept: rewind.save, needsPin: true };
  }

  /**
   * Call after the pins are up to date. It does not wait for the restart, which checks the pins again. `open`: the files
   * that the collector has open now.
   */
  async advance(receivers: readonly Pinned[], open: OpenLogs): Promise<void> {
    for (const it of receivers) {
      const { reader, file, positions, pin } = it;
      await this.confirmRepair(it);
      const rewind = this.pending.get(reader.id);
      if (rewind === undefined) continue;
      // A late result counts too. No other search starts before it.
      if ((rewind.last ?? rewind.archives) === undefined)
        await this.search(async () => (rewind.listed = await listLogs(reader.files)));
      rewind.last = it;
      if (this.restarting !== undefined) continue;
      const step = decideRewind(rewind, {
        mayRestart: await this.deps.mayRestart(),
        nowMs: this.deps.clock.monotonicMs(),
        taken: positions.taken,
        isPinned: pin !== undefined,
        hasRoom: hasRoom(file),
        isUnreported: rewind.report !== undefined && rewind.report.run === undefined,
      });
      if (step.is === "abandon") this.abandon(reader.id, step.reason);
      if (step.is === "report") this.report(reader.id, {}, rewind.tries > 0 ? REFUSED : BEHIND);
      if (step.is === "restart" && (await this.isReady(it, rewind, open))) this.requestRestart();
    }
  }

  /** Withdraws the report when the receiver has caught up, if its files are still there. */
  private async confirmRepair({ reader, positions: { kept, needsPin }, isBehind }: Pinned): Promise<void> {
    const repair = this.repairs.get(reader.id);
    if (
      repair?.selection !== reader.selection ||
      needsPin ||
      isBehind ||
      !kept.isSafe ||
      kept.savedMs <= repair.savedMs
    )
      return;
    const missing = await this.search(() => findMissing(repair.logs, reader.files, kept));
    if (missing === undefined) return;
    this.repairs.delete(reader.id);
    if (missing.length > 0) return this.deps.log.warn({ receiver: reader.id, files: somePaths(missing) }, GONE);
    this.reports.withdraw(repair.report);
    this.deps.log.info({ receiver: reader.id }, "the collector has repeated the skipped log lines");
  }

  /** A missing file does not cancel the restart, which still repeats the other files and rotated copies. */
  private async isReady({ reader, pin, isBehind }: Pinned, rewind: Pending, open: OpenLogs): Promise<boolean> {
    const missingOf = (logs: OpenLogs = new Map()): Promise<OpenLog[] | undefined> =>
      this.search(() => findMissing(logs, reader.files, rewind.save));
    const skipped = rewind.hasLostFile ? [] : await missingOf(logsOf(rewind));
    const nowMs = this.deps.clock.monotonicMs();
    rewind.searchingMs = skipped === undefined ? (rewind.searchingMs ?? nowMs) : undefined;
    if (rewind.searchingMs !== undefined && !isSearchOverdue(rewind.searchingMs, nowMs)) return false;
    if (skipped?.length !== 0) {
      rewind.hasLostFile = true;
      this.report(reader.id, { files: somePaths(skipped) }, skipped === undefined ? UNSEARCHED : GONE);
      return false;
    }
    const missing = await missingOf(pin?.logs);
    // Only this collector can still read the rest of a missing file.
    const inodes = new Set([...open.values()].map((it) => it.inode));
    return missing?.length === 0 || (!isBehind && !missing?.some((it) => inodes.has(it.inode)));
  }

  has({ reader }: Receiver): boolean {
    return this.pending.has(reader.id);
  }

  private requestRestart(): void {
    const { log } = this.deps;
    if (this.restart === undefined) return;
    for (const it of this.pending.values()) it.tries += 1;
    log.info({ receivers: [...this.pending.keys()] }, "requesting a restart to repeat the skipped log lines");
    this.restarting = this.restart()
      .catch(String)
      .then((reason) => {
        if (reason !== undefined) log.warn({ reason }, "cannot restart the supervisor to repeat log lines");
        this.restarting = undefined;
      });
  }

  /** Reports a possible loss to the server, once for each skip. */
  private report(id: string, fields: object, message: string): void {
    const rewind = this.pending.get(id);
    const report = rewind?.report ?? this.reports.add(id);
    if (rewind !== undefined)
      [rewind.report, rewind.reportedMs] = [report, rewind.reportedMs ?? this.deps.clock.monotonicMs()];
    this.deps.log.warn({ receiver: id, ...fields }, message);
  }

  private abandon(id: string, reason: string): void {
    this.report(id, { reason }, "cannot repeat the log lines that may have been skipped");
    this.pending.delete(id);
  }
}
