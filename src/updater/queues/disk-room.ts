/**
 * Watches the disks that a restart writes to. On a full one, the supervisor truncates its files and cannot write them
 * again, and a starting collector drops the requests that were in flight from its queues.
 */
import { statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { hasRoomForReserve, isDiskFull, RESERVE_BYTES, type DiskSpace } from "../../domain/updater/disk-space.ts";
import { everySecond } from "../host/every-second.ts";
import type { Log } from "../host/service.ts";
import type { CollectorLaunch } from "../install/collector-launch.ts";
import { queueFolderOf } from "./send-copy.ts";
import { shell, type ShellDeps } from "./storage-shell.ts";

type Deps = ShellDeps & { storageDir: string; log: Log };
/** `directory`: as the configuration has it. */
type Queue = { id: string; directory?: string | undefined };

export const RESERVE_FILE = "myriarch-reserve";
const CHECK_SECONDS = 10;
const RETRY_MS = 3_600_000;
const timeoutMs = 2_000;

/** Never throws. Undefined if the folder is unknown to the updater, or its disk fails. */
function spaceOf(folder: string): DiskSpace | undefined {
  try {
    const { bavail, blocks, bsize } = statfsSync(folder);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    return undefined;
  }
}

export function isOnFullDisk(path: string): boolean {
  const space = spaceOf(path);
  return space !== undefined && isDiskFull(space);
}

function reservedIn(folder: string): number {
  try {
    return statSync(join(folder, RESERVE_FILE), { throwIfNoEntry: false })?.size ?? 0;
  } catch {
    return 0;
  }
}

export class DiskRoom {
  private readonly deps: Deps;
  private queues: readonly Queue[] = [];
  private resolved: readonly Queue[] = [];
  /** The storage folder of each exporter that has one. */
  private folders = new Map<string, string>();
  private turn = Promise.resolve();
  private isBusy = false;
  private reserveDueMs = 0;

  constructor(deps: Deps) {
    this.deps = deps;
  }

  /** The next check resolves their folders, because that runs programs, and the collector is just restarting. */
  noteQueues(queues: readonly Queue[]): void {
    this.queues = queues.flatMap(({ id, directory }) => (directory === undefined ? [] : { id, directory }));
  }

  /** Keeps a reserve in each queue's folder. Returns a function that ends this. */
  start(): () => Promise<void> {
    const check = (): void => {
      if (this.isBusy) return;
      this.isBusy = true;
      void this.inTurn(() => this.keepReserves()).then(() => (this.isBusy = false));
    };
    check();
    const end = everySecond(check, CHECK_SECONDS);
    return () => (end(), this.turn);
  }

  /** The supervisor's folder or a queue's, if its disk is full. */
  fullFolder(): string | undefined {
    return [this.deps.storageDir, ...this.queueFolders()].find(isOnFullDisk);
  }

  hasFullDisk(exporter: string): boolean {
    const folder = this.folders.get(exporter);
    return folder !== undefined && isOnFullDisk(folder);
  }

  /**
   * Call just before a restart, because the collector takes any room. Half of a reserve stays for the next restart.
   * Never throws.
   */
  async release(): Promise<void> {
    for (const folder of this.queueFolders().filter(isOnFullDisk)) {
      const [path, bytes] = [join(folder, RESERVE_FILE), Math.floor(reservedIn(folder) / 2)];
      if (bytes === 0) continue;
      await shell(this.deps, 'truncate --no-create --size "$2" "$1"', [path, String(bytes)], { timeoutMs }).then(
        () => this.deps.log.warn({ file: path, bytes }, "the disk is full; released reserved room for a restart"),
        this.warn,
      );
    }
  }

  private queueFolders(): string[] {
    return [...new Set(this.folders.values())];
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    return (this.turn = this.turn.then(work).catch(this.warn));
  }

  private async keepReserves(): Promise<void> {
    const { queues, deps } = this;
    if (!isDeepStrictEqual(queues, this.resolved)) await this.resolve(queues, await deps.launch());
    if (deps.clock.monotonicMs() < this.reserveDueMs) return;
    for (const folder of this.queueFolders()) {
      const space = reservedIn(folder) < RESERVE_BYTES ? spaceOf(folder) : undefined;
      if (space === undefined || !hasRoomForReserve(space)) continue;
      const args = [join(folder, RESERVE_FILE), String(RESERVE_BYTES)];
      await shell(deps, 'umask 077; fallocate --length "$2" "$1"', args, { timeoutMs }).catch((error: unknown) => {
        this.reserveDueMs = deps.clock.monotonicMs() + RETRY_MS;
        this.warn(error);
      });
    }
  }

  private async resolve(queues: readonly Queue[], launch: CollectorLaunch): Promise<void> {
    const before = this.queueFolders();
    this.folders = new Map(queues.map(({ id, directory = "" }) => [id, queueFolderOf(directory, launch)]));
    [this.resolved, this.reserveDueMs] = [queues, 0];
    for (const folder of before.filter((it) => !this.queueFolders().includes(it) && reservedIn(it) > 0))
      await shell(this.deps, 'rm "$1"', [join(folder, RESERVE_FILE)], { timeoutMs });
  }

  private readonly warn = (error: unknown): void =>
    this.deps.log.warn({ error: String(error) }, "cannot reserve room for a restart on a full disk");
}
