/** Repeats the lines that a restart may have skipped, as `src/domain/updater/rewind.ts` decides, or else reports them. */
import type { FileReader, Positions, Save } from "../../domain/updater/log-positions.ts";
import { decideRewind, type Rewind } from "../../domain/updater/rewind.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import type { Search } from "./briefly.ts";
import { findMissing, type OpenLogs } from "./open-logs.ts";
import { hasRoom } from "./position-file.ts";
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

export class Rewinds {
  private readonly deps: RewindDeps;
  private readonly search: Search;
  /** By the receiver's ID. */
  private readonly pending = new Map<string, Rewind & Pick<Skip, "archives">>();
  private readonly unreported = new Set<string>();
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

  /** A new collector has started from the pin. If it has not, the skip is found again. */
  noteStart(): void {
    this.pending.clear();
  }

  add({ id, save, archives }: Skip): void {
    const { clock, log } = this.deps;
    const file = archives?.values().next().value?.path;
    log.warn({ receiver: id, file }, "the collector stopped before its pin, and may have skipped log lines");
    if (save === undefined) return this.abandon(id, "no earlier positions are known");
    this.pending.set(id, { save, archives, sinceMs: clock.monotonicMs(), tries: 0, isReported: false });
  }

  /** The positions that the pin must follow. */
  positionsOf({ reader, positions }: Receiver): Positions {
    const rewind = this.pending.get(reader.id);
    return rewind === undefined ? positions : { ...positions, kept: rewind.save, needsPin: true };
  }

  /** Call after the pins are up to date. It does not wait for the restart, which checks the pins again. */
  async advance(receivers: readonly (Receiver & { reader: FileReader; pin?: Pin | undefined })[]): Promise<void> {
    for (const { reader, file, positions, pin, isStalled } of receivers) {
      const rewind = this.pending.get(reader.id);
      if (rewind === undefined || this.restarting !== undefined) continue;
      const step = decideRewind(rewind, {
        mayRestart: await this.deps.mayRestart(),
        nowMs: this.deps.clock.monotonicMs(),
        taken: positions.taken,
        isPinned: pin !== undefined,
        hasRoom: hasRoom(file),
      });
      if (step.is === "abandon") this.abandon(reader.id, step.reason);
      if (step.is === "report")
        this.report(reader.id, {}, "log lines may be missing until the collector restarts; run `myrctl reload`");
      if (step.is !== "restart" || pin === undefined) continue;
      const missingOf = (logs: OpenLogs): Promise<string[] | undefined> =>
        this.search(() => findMissing(logs, reader.files));
      // A receiver that is behind may have unread lines in any file, which the next one must find too.
      if (isStalled && (await missingOf(pin.logs))?.length !== 0) continue;
      const missing = await missingOf(rewind.archives ?? pin.logs);
      // The restart still repeats the other files' lines, and those in a rotated copy that the receiver reads.
      if (missing?.length !== 0)
        this.report(reader.id, { files: missing?.slice(0, 10) }, "a log file with skipped lines may be gone");
      this.requestRestart();
    }
  }

  has({ reader }: Receiver): boolean {
    return this.pending.has(reader.id);
  }

  /** The receivers that have got a possible loss since the last call. */
  take(): string[] {
    const ids = [...this.unreported];
    this.unreported.clear();
    return ids;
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
    if (rewind?.isReported !== true) this.unreported.add(id);
    if (rewind !== undefined) rewind.isReported = true;
    this.deps.log.warn({ receiver: id, ...fields }, message);
  }

  private abandon(id: string, reason: string): void {
    this.report(id, { reason }, "cannot repeat the log lines that may have been skipped");
    this.pending.delete(id);
  }
}
