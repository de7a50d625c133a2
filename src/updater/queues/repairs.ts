/** Follows skipped lines until the collector has read them again, also across restarts of the updater. */
import { z } from "zod";
import { FLOW_LIMITS } from "../../domain/data-flow/wire.ts";
import type { Save } from "../../domain/updater/log-positions.ts";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";
import type { Search } from "./briefly.ts";
import { findMissing, GONE, listUnfinished } from "./missing-logs.ts";
import { somePaths, StoredLog, StoredLogs, type OpenLog } from "./open-logs.ts";
import type { Pinned } from "./pins.ts";
import { pinStateOf } from "./position-file.ts";
import { SkipReports, StoredReports } from "./skip-reports.ts";
import type { Skip } from "./skipped-lines.ts";

const STATE_FILE = "skipped-lines.json";
export const ABANDONED = "cannot repeat the log lines that may have been skipped";

const Repair = z.object({
  /** The storage file, and what the receiver looked for. */
  path: z.string(),
  selection: z.string(),
  savedMs: z.number(),
  /** When the collectors started whose predecessors may have skipped lines. */
  startsMs: z.array(z.number()),
  /** The files that can have skipped lines. */
  logs: StoredLogs,
  /** Until the receiver's files are listed: those that it had before, some of which may be gone. */
  opened: StoredLogs.optional(),
  /** A collector has started from the pin. */
  isRepeating: z.boolean(),
  /** Missing files that are known only by their inode, which a new file can reuse. */
  lost: z.array(StoredLog),
});
type Repair = z.infer<typeof Repair>;
const Stored = z.object({ repairs: z.array(z.tuple([z.string(), Repair])), reports: StoredReports });

export class Repairs {
  readonly reports = new SkipReports();
  private readonly folder: StateFolder;
  private readonly search: Search;
  /** By the receiver's ID. */
  private all = new Map<string, Repair>();
  /** The results of searches that have taken too long, for the next check. */
  private readonly late = new Map<string, OpenLog[]>();
  private stored = JSON.stringify(this.state());
  private storing = Promise.resolve();

  constructor(folder: StateFolder, search: Search) {
    this.folder = folder;
    this.search = search;
  }

  async load(): Promise<void> {
    const read = await readState(this.folder, STATE_FILE, Stored);
    if (read.state !== "ok") return;
    [this.all, this.reports.state] = [new Map(read.value.repairs), read.value.reports];
    this.stored = JSON.stringify(this.state());
  }

  /** Writes only after a change, and one write at a time. */
  store(): Promise<void> {
    const write = async (): Promise<void> => {
      const text = JSON.stringify(this.state());
      if (text !== this.stored) await writeState(this.folder, STATE_FILE, this.state());
      this.stored = text;
    };
    return (this.storing = this.storing.then(write, write));
  }

  /** An earlier repair of the receiver ends with this one, whose pin also covers what that has yet to read. */
  begin(
    { reader, file, pin }: Pinned,
    { save, startMs, archives, earlier = new Map() }: Omit<Skip, "id"> & { save: Save; startMs: number },
  ): void {
    if (this.all.get(reader.id)?.selection !== reader.selection) this.reports.finalize(reader.id);
    const { logs = [], opened, lost = [], startsMs = [] } = this.all.get(reader.id) ?? {};
    this.all.set(reader.id, {
      path: file.path,
      selection: reader.selection,
      savedMs: save.savedMs,
      startsMs: [...startsMs, startMs].slice(-FLOW_LIMITS.skips),
      logs: [...(archives ?? []), ...logs],
      opened: archives === undefined ? [...earlier, ...(pin?.logs ?? []), ...(opened ?? [])] : opened,
      isRepeating: false,
      lost,
    });
  }

  /** Call before the new collector's positions are pinned. */
  noteStart(receivers: readonly Pinned[]): void {
    this.late.clear();
    for (const [id, repair] of this.all) {
      const file = receivers.find((it) => it.reader.id === id)?.file;
      if (file?.path !== repair.path) this.giveUp(id);
      else if (pinStateOf(file) === "leftover") repair.isRepeating = true;
    }
  }

  /** Reports a possible loss for the restarts of the receiver's repair, and for the one before `startMs`. */
  report(id: string, startMs?: number): void {
    this.reports.add(id, [...(this.all.get(id)?.startsMs ?? []), ...(startMs === undefined ? [] : [startMs])]);
  }

  /** Its reports stay. */
  giveUp(id: string): void {
    this.all.delete(id);
    this.late.delete(id);
    this.reports.finalize(id);
  }

  /** A late result counts too. No other search starts before it. */
  async list({ reader }: Pinned, save: Save): Promise<void> {
    const repair = this.all.get(reader.id);
    if (repair?.opened === undefined) return;
    await this.search(async () => {
      const listed = await listUnfinished(reader.files, save, new Map(repair.opened));
      [repair.logs, repair.opened] = [[...new Map([...repair.logs, ...listed])], undefined];
    });
  }

  /** The files with skipped lines that the receiver would not find. Undefined if the search takes too long. */
  async findMissing({ reader }: Pinned, save: Save): Promise<OpenLog[] | undefined> {
    const repair = this.all.get(reader.id);
    if (repair === undefined || repair.opened !== undefined) return undefined;
    if (!this.late.has(reader.id))
      await this.search(async () =>
        this.late.set(reader.id, await findMissing(new Map(repair.logs), reader.files, save)),
      );
    const missing = this.late.get(reader.id);
    this.late.delete(reader.id);
    if (missing === undefined) return undefined;
    if (repair.lost.length === 0) repair.lost = missing.filter((it) => it.start === undefined);
    return [...repair.lost, ...missing];
  }

  /** Call when no restart is due. Withdraws the reports once the receiver has caught up, if its files are still there. */
  async confirm(it: Pinned): Promise<void> {
    const [{ id, selection }, { kept, needsPin }, { log }] = [it.reader, it.positions, this.folder];
    const repair = this.all.get(id);
    if (repair === undefined) return;
    if (!repair.isRepeating) return this.fail(id, { reason: "the collector has not started from the pin" }, ABANDONED);
    if (needsPin || it.isBehind || !kept.isSafe || kept.savedMs <= repair.savedMs) return;
    await this.list(it, kept);
    const missing = await this.findMissing(it, kept);
    if (missing === undefined) return;
    if (missing.length > 0) return this.fail(id, { files: somePaths(missing) }, GONE);
    // Other settings than the patterns can keep a receiver from reading a file.
    if (repair.selection === selection) this.reports.withdraw(id);
    log.info({ receiver: id }, "the collector has read its log files again from the pin");
    this.giveUp(id);
  }

  private fail(id: string, fields: object, message: string): void {
    if (!this.reports.has(id)) this.report(id);
    this.folder.log.warn({ receiver: id, ...fields }, message);
    this.giveUp(id);
  }

  private state(): z.input<typeof Stored> {
    return { repairs: [...this.all], reports: this.reports.state };
  }
}
