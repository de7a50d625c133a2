/** Repeats the lines that a restart may have skipped, as `src/domain/updater/rewind.ts` decides, or else reports them. */
import type { Positions } from "../../domain/updater/log-positions.ts";
import { decideRewind, isSearchOverdue, type Rewind } from "../../domain/updater/rewind.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import type { Search } from "./briefly.ts";
import { findMissing, GONE } from "./missing-logs.ts";
import { somePaths, type OpenLog, type OpenLogs } from "./open-logs.ts";
import type { Pinned } from "./pins.ts";
import { hasRoom } from "./position-file.ts";
import { ABANDONED, type Repairs } from "./repairs.ts";
import type { Receiver, Skip } from "./skipped-lines.ts";

export type RewindDeps = {
  clock: Clock;
  log: Log;
  /** Whether the collector holds no other data that a restart would lose. */
  mayRestart: () => Promise<boolean>;
};
/** Restarts the supervisor, or returns the reason not to. */
export type Restart = () => Promise<string | undefined>;
type Pending = Rewind &
  Pick<Skip, "archives" | "earlier"> & {
    startMs: number;
    hasBegun?: true;
    /** It was reported that its files are missing, or cannot be searched. */
    mayLackFile?: true;
    /** Since when no search for its files has ended in time. */
    searchingMs?: number | undefined;
  };

const REFUSED = "log lines may be missing until the collector restarts; run `myrctl reload` when its queue has room";
const BEHIND = "log lines may be missing; the updater restarts the collector after it has finished a rotated file";
const UNSEARCHED = "log lines may be missing; searches for log files keep timing out; check the load and the mounts";

export class Rewinds {
  private readonly deps: RewindDeps;
  private readonly search: Search;
  private readonly repairs: Repairs;
  /** By the receiver's ID. */
  private readonly pending = new Map<string, Pending>();
  private restart: Restart | undefined;
  private restarting: Promise<void> | undefined;

  constructor(deps: RewindDeps, search: Search, repairs: Repairs) {
    this.deps = deps;
    this.search = search;
    this.repairs = repairs;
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
    this.repairs.noteStart(receivers);
    this.pending.clear();
  }

  /** `startMs`: when the running collector started, on the wall clock. */
  add({ id, save, archives, earlier }: Skip, startMs: number): void {
    const { clock, log } = this.deps;
    const file = archives?.values().next().value?.path;
    log.warn({ receiver: id, file }, "the collector stopped before its pin, and may have skipped log lines");
    if (save === undefined) return this.abandon(id, "no earlier positions are known", startMs);
    this.pending.set(id, { save, archives, earlier, startMs, sinceMs: clock.monotonicMs(), tries: 0 });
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
      const rewind = this.pending.get(reader.id);
      if (rewind === undefined) {
        await this.repairs.confirm(it);
        continue;
      }
      if (!rewind.hasBegun) this.repairs.begin(it, rewind);
      rewind.hasBegun = true;
      await this.repairs.list(it, rewind.save);
      if (this.restarting !== undefined) continue;
      const step = decideRewind(rewind, {
        mayRestart: await this.deps.mayRestart(),
        nowMs: this.deps.clock.monotonicMs(),
        taken: positions.taken,
        isPinned: pin !== undefined,
        hasRoom: hasRoom(file),
      });
      if (step.is === "abandon") this.abandon(reader.id, step.reason);
      if (step.is === "report") this.report(reader.id, {}, rewind.tries > 0 ? REFUSED : BEHIND);
      if (step.is === "restart" && (await this.isReady(it, rewind, open))) this.requestRestart();
    }
  }

  /** A missing file does not cancel the restart, which still repeats the other files and rotated copies. */
  private async isReady(it: Pinned, rewind: Pending, open: OpenLogs): Promise<boolean> {
    const { reader, pin, isBehind } = it;
    const skipped = rewind.mayLackFile ? [] : await this.repairs.findMissing(it, rewind.save);
    const nowMs = this.deps.clock.monotonicMs();
    rewind.searchingMs = skipped === undefined ? (rewind.searchingMs ?? nowMs) : undefined;
    if (rewind.searchingMs !== undefined && !isSearchOverdue(rewind.searchingMs, nowMs)) return false;
    if (skipped?.length !== 0) {
      rewind.mayLackFile = true;
      this.report(reader.id, { files: somePaths(skipped) }, skipped === undefined ? UNSEARCHED : GONE);
      return false;
    }
    const missingOf = (logs: OpenLogs = new Map()): Promise<OpenLog[] | undefined> =>
      this.search(() => findMissing(logs, reader.files, rewind.save));
    const missing = await missingOf(pin?.logs);
    if (missing?.length === 0 || isBehind) return missing?.length === 0;
    // Only this collector can still read the rest of a missing file. A truncated one has no such rest.
    const inodes = new Set(missing?.map((log) => log.inode));
    const held = [...open].filter(([, log]) => inodes.has(log.inode));
    return (
      held.length === 0 ||
      (await missingOf(new Map(held.map(([id, log]) => [id, { ...log, offset: 0 }]))))?.length === 0
    );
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
  private report(id: string, fields: object, message: string, startMs?: number): void {
    const rewind = this.pending.get(id);
    if (!rewind?.isReported) this.repairs.report(id, startMs);
    if (rewind !== undefined) rewind.isReported = true;
    this.deps.log.warn({ receiver: id, ...fields }, message);
  }

  private abandon(id: string, reason: string, startMs?: number): void {
    this.report(id, { reason }, ABANDONED, startMs);
    this.pending.delete(id);
    this.repairs.giveUp(id);
  }
}
