/** Pins the file receivers' positions when `src/domain/updater/log-positions.ts` says so. It needs no server. Linux only. */
import { once } from "node:events";
import { uptime } from "node:os";
import {
  followLineQueues,
  progressOfReader,
  readersOfDrainedQueues,
  type LineQueue,
} from "../../domain/data-flow/line-queues.ts";
import { isSameRun, type TimedReading } from "../../domain/data-flow/meter.ts";
import { isLong } from "../../domain/data-flow/queue.ts";
import { FLOW_TIMING, type ExporterFlow, type FlowSummary } from "../../domain/data-flow/summary.ts";
import { FLOW_LIMITS } from "../../domain/data-flow/wire.ts";
import { runningId } from "../../domain/updater/collector-runs.ts";
import {
  followPositions,
  hasUnfinishedArchive,
  noteSave,
  type FileReader,
  type Save,
} from "../../domain/updater/log-positions.ts";
import { queueFileName } from "../../domain/updater/sender-config.ts";
import type { StateFolder } from "../disk/state-file.ts";
import type { CollectorWatch } from "../host/collector-watch.ts";
import { everySecond } from "../host/every-second.ts";
import { descriptorsOf } from "../host/ports.ts";
import type { ShutdownProbe } from "../host/shutdown.ts";
import { briefly, createSearch } from "./briefly.ts";
import { createRenewal, leavePositions, readPositions, resumeFrom, type LastPositions } from "./last-positions.ts";
import { isArchive } from "./log-head.ts";
import { LogLists } from "./log-lists.ts";
import { openLogsOf } from "./open-logs.ts";
import { PauseWatch } from "./pause-watch.ts";
import { Pins, type Pin, type Pinned } from "./pins.ts";
import {
  closedMsOf,
  findOpen,
  hasRoom,
  pinStateOf,
  readSave,
  sizeOf,
  statOf,
  unpin,
  type OpenFile,
} from "./position-file.ts";
import { Repairs } from "./repairs.ts";
import { Rewinds, type Restart, type RewindDeps } from "./rewinds.ts";
import { NO_NEWS } from "./skip-reports.ts";
import { SkippedLines, type Receiver } from "./skipped-lines.ts";
import type { ShellDeps } from "./storage-shell.ts";

export type PositionDeps = ShellDeps &
  RewindDeps &
  ShutdownProbe & {
    folder: StateFolder;
    watch: CollectorWatch;
    readCounters: () => Promise<TimedReading | undefined>;
  };
type Known = Receiver & { pin?: Pin | undefined };
type Followed = Pinned & { isStalled: boolean };

const REST_MS = 30_000;
const BUSY_MS = 2_000;
/** A pin that cannot be renewed would make a restart repeat ever more lines. */
const ABANDON_MS = 600_000;
/** A starting collector opens its storage and its metrics port in this many checks. */
const QUICK_TRIES = 30;

export class PositionGuard {
  private readonly deps: PositionDeps;
  private readers: readonly FileReader[] = [];
  private followed: Followed[] = [];
  /** The storage files of the last check, also if it could read nothing else. */
  private open: OpenFile[] = [];
  private readonly lists: LogLists;
  private readonly pins: Pins;
  private readonly skipped: SkippedLines;
  private readonly repairs: Repairs;
  private readonly rewinds: Rewinds;
  private readonly pauses = new PauseWatch();
  private readonly isRenewalDue = createRenewal();
  private readonly startedMs: number;
  private readMs: number;
  private last: { run: string; reading: TimedReading; refusals: LineQueue[] } | undefined;
  /** What the previous updater has left, until the first reading. */
  private left: LastPositions | undefined;
  private checking: Promise<void> | undefined;
  private owner: { run: string; uid: number } | undefined;
  private dueMs = 0;
  private misses = 0;
  private warning = "";

  constructor(deps: PositionDeps) {
    this.deps = deps;
    this.startedMs = this.readMs = deps.clock.monotonicMs();
    this.lists = new LogLists(deps.clock);
    this.pins = new Pins(deps, this.lists, this.warn, () => (this.warning = ""));
    this.skipped = new SkippedLines(createSearch(deps.clock));
    const search = createSearch(deps.clock);
    this.repairs = new Repairs(deps.folder, search);
    this.rewinds = new Rewinds(deps, search, this.repairs);
  }

  /** Call before the first check. Never throws. */
  async load(): Promise<void> {
    this.left = await readPositions(this.deps.folder).catch(this.warn);
    await this.repairs.load().catch(this.warn);
  }

  /** Call when the effective configuration is written, which usually happens between two collectors. */
  noteReaders(readers: readonly FileReader[]): void {
    for (const it of this.followed) it.closedMs ??= closedMsOf(it.file);
    [this.readers, this.dueMs, this.misses] = [readers, 0, 0];
  }

  /** Resolves when `signal` is aborted. A pin stays, because the collector may stop next. */
  async run(signal: AbortSignal, restart: Restart): Promise<void> {
    this.rewinds.start(restart);
    const end = everySecond(() => {
      if (this.pauses.tick(this.nowMs())) this.dueMs = 0;
      if (this.readers.length > 0 && this.isDue()) void this.check();
    });
    if (!signal.aborted) await once(signal, "abort");
    end();
    await this.checking;
    const isShutdown = this.followed.length > 0 && (await this.deps.isShuttingDown?.()) === true;
    // A brief run without a reading passes on what the previous updater has left.
    const isBrief = this.deps.clock.monotonicMs() - this.startedMs < ABANDON_MS;
    if (!(isBrief && this.left !== undefined && this.readers.length > 0) && !this.skipped.isUndecided())
      await this.leave(isShutdown).catch(this.warn);
    await this.rewinds.stop();
  }

  /** Adds what the updater knows about kept and skipped lines. The server may answer a report with a restart, so it checks first. */
  async mark(summary: FlowSummary): Promise<FlowSummary> {
    if (this.readers.length === 0) return summary;
    await this.checkAnew();
    const areKept = summary.exporters.some((it) => it.delaysLines) && (await this.pins.findsLogs(this.followed));
    // The collector may have been replaced since the summary.
    const isCurrent = summary.uptimeMs <= (this.last?.reading.uptimeMs ?? 0);
    const { skipped, startsMs, repeatedRuns } = isCurrent ? this.repairs.reports.take(summary.run) : NO_NEWS;
    await this.repairs.store().catch(this.warn);
    const exporters = summary.exporters.map((it): ExporterFlow => {
      const readers = this.last?.refusals.find(({ id }) => id === it.id && it.signal === "logs")?.readers;
      const keeps = areKept && it.delaysLines && readers?.every((id) => this.keepsLinesOf(id));
      const hasSkipped = readers?.some((id) => skipped.includes(id));
      return { ...it, ...(keeps && { keepsLines: true }), ...(hasSkipped && { skippedLines: true }) };
    });
    const skipAgesMs = startsMs.slice(-FLOW_LIMITS.skips).map((it) => Math.max(0, Math.round(this.nowMs() - it)));
    return {
      ...summary,
      exporters,
      ...(skipped.length > 0 && { skipAgesMs }),
      ...(repeatedRuns.length > 0 && { repeatedRuns }),
    };
  }

  /** Brings the pins up to date before a stop that the updater causes. Never throws. */
  async prepareStop(): Promise<void> {
    if (this.readers.length === 0) return;
    await briefly(this.deps.clock, async (sleep) => {
      await this.checkAnew();
      // A poll that has opened a gzip file either ends in this time, or stalls.
      const unclear = this.followed.filter(({ positions }) => !positions.needsPin && hasUnfinishedArchive(positions));
      if (unclear.length === 0) return;
      await sleep(Math.max(...unclear.map(({ reader }) => reader.stallMs)));
      await this.checkAnew();
    });
  }

  private async checkAnew(): Promise<void> {
    await this.checking;
    await this.check();
  }

  private keepsLinesOf(id: string): boolean {
    const it = this.followed.find(({ reader }) => reader.id === id);
    if (it === undefined || this.misses > 0 || !hasRoom(it.file)) return false;
    return (it.positions.needsPin ? it.pin?.save : it.positions.kept)?.isSafe === true;
  }

  /** A receiver saves after each poll, so one `stat` shows a long read, a refusal that blocks it, and its end. */
  private isDue(): boolean {
    const hasChanged = (it: Followed): boolean => {
      const found = statOf(it.file.link);
      if (found?.ino !== it.file.inode) return true;
      it.savesMs = noteSave(it.savesMs ?? [], found.mtimeMs);
      const isOld = this.nowMs() - found.mtimeMs >= it.reader.stallMs;
      return isOld !== it.isStalled;
    };
    return this.deps.clock.monotonicMs() >= this.dueMs || (this.misses === 0 && this.followed.some(hasChanged));
  }

  private check(): Promise<void> {
    return (this.checking ??= this.follow()
      .catch(this.warn)
      .then(async (waitMs) => {
        if (waitMs === undefined) await this.abandonOldPins().catch(this.warn);
        this.misses = waitMs === undefined ? this.misses + 1 : 0;
        this.dueMs = this.deps.clock.monotonicMs() + (waitMs ?? (this.misses < QUICK_TRIES ? 0 : REST_MS));
        this.checking = undefined;
      }));
  }

  /** Returns the time until the next check, or undefined if the collector cannot be read. */
  private async follow(): Promise<number | undefined> {
    const run = runningId((await this.deps.watch()).runs);
    if (run === undefined) return undefined;
    if (this.owner?.run !== run) this.owner = { run, uid: (await this.deps.launch()).uid ?? process.getuid?.() ?? 0 };
    const [pid, { uid }] = [Number.parseInt(run), this.owner];
    const files = descriptorsOf(pid);
    const gzipped = openLogsOf(files.filter(({ path }) => isArchive(path)));
    const found = this.readers.map((reader) => ({ reader, file: findOpen(files, reader.file) }));
    this.open = found.flatMap(({ file }) => file ?? []);
    const saves = found.flatMap(({ reader, file }) => {
      const save = file && (this.unchangedSave(file) ?? readSave(file, uid) ?? readSave(file, uid));
      return save === undefined || file === undefined ? [] : { reader, file, save, atMs: this.nowMs() };
    });
    const reading = saves.length === this.readers.length ? await this.deps.readCounters() : undefined;
    if (reading === undefined && this.misses === QUICK_TRIES)
      this.warn(
        saves.length === this.readers.length
          ? "the collector's metrics are unreadable"
          : "a receiver's storage file is not open, is larger than 16 MiB, or belongs to another account",
      );
    // The counters of the next collector say nothing about these saves.
    if (reading === undefined || saves.some(({ file }) => statOf(file.link)?.ino !== file.inode)) return undefined;

    const { last } = this;
    // Start times cannot tell quick restarts apart, and a reload keeps the process.
    const isNewRun = last?.run !== run || !isSameRun(last.reading, reading);
    const isStale = reading.toMs - (last?.reading.toMs ?? 0) > FLOW_TIMING.staleAfterMs;
    const times = { nowMs: this.nowMs(), bootMs: this.nowMs() - uptime() * 1_000, uptimeMs: reading.uptimeMs };
    const { earlier, skips = [] } = this.resume(times, reading.toMs - this.startedMs, isNewRun);
    const known: readonly Known[] = earlier ?? (isStale ? [] : this.withLists());
    // A queue that is nearly full has still taken every line.
    const counted = (reading.lineQueues ?? []).map((it) => ({ ...it, isFull: false }));
    const refusals = followLineQueues(counted, isNewRun ? [] : last.refusals, reading.uptimeMs);
    [this.last, this.readMs] = [{ run, reading, refusals }, reading.toMs];
    const [archives, progressOf] = [[...gzipped.keys()], (id: string) => progressOfReader(id, reading, refusals)];
    this.followed = saves.map(({ reader, file, save, atMs }) => {
      const before = known.find((it) => it.file.path === file.path);
      const isStalled = atMs - save.savedMs >= reader.stallMs;
      const now = { ...save, ...progressOf(reader.id), atMs, archives, isNewRun, isStalled, retryMs: reader.retryMs };
      const savesMs = (!isNewRun && before?.savesMs) || [];
      const [positions, isBehind] = [followPositions(before?.positions, now), isStalled || now.queue !== "open"];
      return { reader, file, isStalled, isBehind, savesMs, positions, pin: before?.pin };
    });
    if (isNewRun) {
      const drained = (isEarlier: boolean): string[] =>
        readersOfDrainedQueues(reading, counted, (it) => sizeOf(files, queueFileName(it)), isEarlier);
      this.skipped.noteStart(this.followed, known, { ...times, drained });
      this.rewinds.noteStart(this.followed);
    }
    skips.push(...(await this.skipped.find(progressOf, gzipped, reading.uptimeMs)));
    const startMs = times.nowMs - times.uptimeMs;
    for (const skip of skips) this.rewinds.add(skip, startMs);
    await this.protect(run, startMs, isNewRun);

    const isFilling = reading.exporters.some((it) => it.signal === "logs" && isLong(it));
    const isBusy = this.followed.some(
      ({ isStalled, positions }) =>
        isStalled || positions.needsPin || !positions.kept.isSafe || hasUnfinishedArchive(positions),
    );
    return isNewRun || isFilling || isBusy || this.skipped.isUndecided() ? BUSY_MS : REST_MS;
  }

  /** What may have happened while no updater ran. After a pause, this one knows no more than a new one would. */
  private resume(
    times: Record<"nowMs" | "bootMs" | "uptimeMs", number>,
    watchedMs: number,
    isNewRun: boolean,
  ): ReturnType<typeof resumeFrom> {
    const { left } = this;
    this.left = undefined;
    if (this.pauses.take(times.nowMs) && isNewRun && this.followed.length > 0)
      return resumeFrom(this.lastPositions(), { ...times, watchedMs: -Infinity });
    // Only a host with systemd has that probe.
    return resumeFrom(left, { ...times, watchedMs }, this.deps.isShuttingDown !== undefined);
  }

  private async protect(run: string, startMs: number, isNewRun: boolean): Promise<void> {
    // The update replaces the pins from which a new collector has started.
    const fromPins = this.followed.flatMap((it) => (isNewRun && pinStateOf(it.file) === "leftover" ? { ...it } : []));
    for (const it of this.followed) it.positions = this.rewinds.positionsOf(it);
    // Each poll opens the log files anew, so `files` is outdated by now.
    const logs = openLogsOf(
      this.followed.some((it) => it.positions.needsPin) ? descriptorsOf(Number.parseInt(run)) : [],
    );
    await this.pins.update(this.followed, logs);
    for (const it of fromPins)
      if (await this.pins.hasLostLogs(it)) this.repairs.reports.add(it.reader.id, [startMs], true);
    await this.rewinds.advance(this.followed, logs);
    await this.repairs.store().catch(this.warn);
    // Until a restart is cleared, the next updater needs the positions from before it.
    if (!this.skipped.isUndecided() && this.isRenewalDue(this.lastPositions(), run))
      await this.leave(false).catch(this.warn);
    else await this.lists.renew(this.followed, false).catch(this.warn);
  }

  private async leave(isShutdown: boolean): Promise<void> {
    await this.lists.renew(this.followed, true);
    await leavePositions(this.deps.folder, { ...this.lastPositions(), isShutdown });
  }

  private withLists(): Known[] {
    return this.followed.map((it) => ({ ...it, logs: this.lists.of(it) }));
  }

  private lastPositions(): LastPositions {
    const receivers = this.withLists().map((it) => ({ ...it, isRewinding: this.rewinds.has(it) }));
    return { readMs: this.nowMs() - (this.deps.clock.monotonicMs() - this.readMs), isShutdown: false, receivers };
  }

  private unchangedSave({ link, inode }: OpenFile): Pick<Save, "bytes" | "savedMs"> | undefined {
    const latest = this.followed.find(({ file }) => file.inode === inode)?.positions.latest;
    return latest?.savedMs === statOf(link)?.mtimeMs ? latest : undefined;
  }

  private async abandonOldPins(): Promise<void> {
    if (this.deps.clock.monotonicMs() - this.readMs < ABANDON_MS) return;
    this.followed = [];
    for (const file of this.open.filter((it) => pinStateOf(it) === "pinned")) {
      await unpin(file, this.deps);
      this.deps.log.warn({ file: file.path }, "removed a pin that cannot be renewed; a restart can now skip lines");
    }
  }

  private nowMs(): number {
    return Number(this.deps.clock.nowNanos() / 1_000_000n);
  }

  private readonly warn = (cause: unknown): undefined => {
    const error = String(cause);
    if (error !== this.warning) this.deps.log.warn({ error }, "cannot protect the positions in log files");
    this.warning = error;
  };
}
