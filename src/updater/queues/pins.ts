/** Writes and removes the pins, and follows the log files whose lines they would repeat. */
import { isAsGood, type FileReader, type Save } from "../../domain/updater/log-positions.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import { createSearch, type Search } from "./briefly.ts";
import type { LogLists } from "./log-lists.ts";
import { findMissing, GONE, identify } from "./missing-logs.ts";
import { joinLogs, somePaths, type OpenLog, type OpenLogs } from "./open-logs.ts";
import { pin, pinStateOf, reserve, reservedBytes, unpin } from "./position-file.ts";
import type { Receiver } from "./skipped-lines.ts";
import type { ShellDeps } from "./storage-shell.ts";

/** `logs`: the files that the collector has had open since the pin. */
export type Pin = { save: Save; logs: OpenLogs };
/** `isBehind`: it is stalled, or its queue has no room. */
export type Pinned = Receiver & { reader: FileReader; isBehind: boolean; pin?: Pin | undefined };
type PinDeps = ShellDeps & { clock: Clock; log: Log };

const RESERVE_RETRY_MS = 600_000;

export class Pins {
  private readonly deps: PinDeps;
  private readonly lists: LogLists;
  private readonly warn: (cause: unknown) => undefined;
  private readonly onPinned: () => void;
  /** A check and a report can search at the same time. */
  private readonly checkSearch: Search;
  private readonly reportSearch: Search;
  private reserveDueMs = 0;
  private missingFiles = "";

  constructor(deps: PinDeps, lists: LogLists, warn: (cause: unknown) => undefined, onPinned: () => void) {
    this.deps = deps;
    this.lists = lists;
    this.warn = warn;
    this.onPinned = onPinned;
    this.checkSearch = createSearch(deps.clock);
    this.reportSearch = createSearch(deps.clock);
  }

  /** Sets each receiver's `pin`, before any log file is read. `open`: the files that the collector has open. */
  async update(receivers: readonly Pinned[], open: OpenLogs): Promise<void> {
    for (const it of receivers) it.pin = await this.apply(it).catch(this.warn);
    for (const it of receivers) await this.noteLogs(it, open);
  }

  /** Whether the next collector would find the lines after the pins. */
  async findsLogs(receivers: readonly Pinned[]): Promise<boolean> {
    return (await this.reportSearch(() => this.hasLogs(receivers))) === true;
  }

  /** Whether a collector that has just started from the pin lacks one of its files. */
  async hasLostLogs({ reader, pin }: Pinned): Promise<boolean> {
    if (pin === undefined) return false;
    const files = somePaths(await this.checkSearch(() => findMissing(pin.logs, reader.files, pin.save)));
    if (files.length > 0) this.deps.log.warn({ receiver: reader.id, files }, GONE);
    return files.length > 0;
  }

  private async hasLogs(receivers: readonly Pinned[]): Promise<boolean> {
    const missing: OpenLog[] = [];
    for (const { pin, reader, positions } of receivers)
      if (pin !== undefined) missing.push(...(await findMissing(pin.logs, reader.files, positions.latest)));
    const files = somePaths(missing);
    if (files.length > 0 && files.join() !== this.missingFiles)
      this.deps.log.warn(
        { files },
        "the next collector would not find these log files; a restart can lose their unread lines",
      );
    this.missingFiles = files.join();
    return files.length === 0;
  }

  private async noteLogs(it: Pinned, open: OpenLogs): Promise<void> {
    const { pin, reader } = it;
    if (pin === undefined) return;
    const known = new Map([...(this.lists.of(it) ?? []), ...pin.logs]);
    const seen = await this.checkSearch(() => identify(open, known, reader.files, pin.save));
    pin.logs = joinLogs([...pin.logs, ...(seen ?? open)]);
  }

  private async apply(it: Pinned): Promise<Pin | undefined> {
    const [{ file, positions }, { log }] = [it, this.deps];
    const [state, save, names] = [pinStateOf(file), positions.kept, { receiver: it.reader.id }];
    if (!positions.needsPin) {
      if (state === "pinned" || state === "leftover") await unpin(file, this.deps);
      if (state === "pinned") log.info(names, "unpinned the positions in log files");
      if (state !== "elsewhere") await this.reserveRoom(it);
      return undefined;
    }
    if (state === "elsewhere") throw new Error(`${file.path} is not the file that the collector has open`);
    // A pin from before the updater's start is older, and so safer, than a save that has not been confirmed.
    if (state === "pinned" && it.pin === undefined && !save.isSafe) return undefined;
    const same = it.pin !== undefined && isAsGood(it.pin.save, save) ? it.pin : undefined;
    const isKept = state === "pinned" && same !== undefined;
    if (!isKept) await pin(file, save.bytes, this.deps);
    if (state !== "pinned") log.info(names, "pinned positions in log files; the next restart would repeat lines");
    this.onPinned();
    return { save: isKept ? same.save : save, logs: same?.logs ?? new Map() };
  }

  private async reserveRoom({ file, positions: { latest } }: Pinned): Promise<void> {
    const nowMs = this.deps.clock.monotonicMs();
    if (reservedBytes(file) >= latest.bytes.length || nowMs < this.reserveDueMs) return;
    await reserve(file, latest.bytes, this.deps).catch((error: unknown) => {
      this.reserveDueMs = nowMs + RESERVE_RETRY_MS;
      this.warn(error);
    });
  }
}
