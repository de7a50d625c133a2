/** Lists the receivers' files at intervals, so that one that disappears around a restart is noticed. */
import type { FileReader } from "../../domain/updater/log-positions.ts";
import type { Clock } from "../clock.ts";
import { createSearch, type Search } from "./briefly.ts";
import { isArchive } from "./log-head.ts";
import { identifyListed } from "./missing-logs.ts";
import { listLogs, type OpenLogs } from "./open-logs.ts";
import type { Receiver } from "./skipped-lines.ts";

/** Each check at rest lists the files. */
const EVERY_MS = 25_000;

export class LogLists {
  private readonly clock: Clock;
  private readonly search: Search;
  /** By the path of the storage file. */
  private lists = new Map<string, OpenLogs>();
  private dueMs = 0;

  constructor(clock: Clock) {
    this.clock = clock;
    this.search = createSearch(clock);
  }

  /** The files that could get lines at the last listing, even if they had long had none. */
  of({ file }: Receiver): OpenLogs | undefined {
    return this.lists.get(file.path);
  }

  /** A late result counts too. */
  async renew(receivers: readonly (Receiver & { reader: FileReader })[], isForced: boolean): Promise<void> {
    const nowMs = this.clock.monotonicMs();
    if (!isForced && nowMs < this.dueMs) return;
    this.dueMs = nowMs + EVERY_MS;
    await this.search(async () => {
      const lists = new Map<string, OpenLogs>();
      for (const it of receivers) {
        const plain = [...(await listLogs(it.reader.files))].filter(([, log]) => !isArchive(log.path));
        lists.set(it.file.path, await identifyListed(plain, undefined, this.of(it)));
      }
      this.lists = lists;
    });
  }
}
