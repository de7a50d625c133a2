/**
 * Reconciles the disks with the configuration. Files that are no longer desired go to the trash and are deleted after
 * a grace period, or restored if they are desired again. A missing copy is restored from another disk, and leftover
 * temporary files are removed. It runs at startup, after each configuration change, after damage and on a timer. Each
 * removal is one critical section with its check of the configuration.
 */
import { join } from "node:path";
import { DiskError, type Disk } from "./disk/disk.ts";
import { artifactNames, type DiskStore } from "./disk/disk-store.ts";
import type { createReadWriteLock, createHashLocks } from "./disk/locks.ts";
import { digestOnDisk } from "./disk/read-chunks.ts";

/** The desired state from the applied configuration; undefined while there is no trusted one. */
export type Wanted = {
  wants(sha256: string): boolean;
  all(): Iterable<string>;
  sizeOf(sha256: string): number | undefined;
  /** Whether this configuration may cause deletions. */
  mayDelete: boolean;
};
type Deps = {
  store: DiskStore;
  /** Called after a copy was restored to `disk` from another disk. */
  onRepaired: (sha256: string, disk: string) => void;
  locks: ReturnType<typeof createHashLocks>;
  configLock: ReturnType<typeof createReadWriteLock>;
  wanted: () => Wanted | undefined;
  /** Writes the configuration on disks that lack it. */
  catchUp: () => Promise<void>;
  /** Called for a recovered disk, which may have a newer configuration. */
  diskReturned: (disk: Disk) => Promise<void>;
  /** Removes the expired data of interrupted transfers. */
  discardExpired: () => Promise<void>;
  trashGraceMs: number;
  everyMs: number;
  monotonicMs: () => number;
  log: (message: string, fields: object) => void;
};
export type Reconciler = {
  /** Runs soon; resolves when a pass that began after this call has ended. */
  wake(): Promise<void>;
  close(): Promise<void>;
};

export function createReconciler(deps: Deps): Reconciler {
  const inTrashSince = new Map<string, number>();
  const cleaned = new Set<Disk>();
  let running: Promise<void> | undefined;
  let next: Promise<void> | undefined;
  let timer: NodeJS.Timeout | undefined;
  let closed = false;

  const pass = async (): Promise<void> => {
    await deps.discardExpired();
    await deps.catchUp();
    for (const disk of deps.store.disks) {
      if (closed) return;
      try {
        await reconcileDisk(deps, disk, inTrashSince, !cleaned.has(disk));
        cleaned.add(disk);
      } catch (error) {
        cleaned.delete(disk);
        deps.log("cannot reconcile a disk; will retry", { disk: disk.path, error: String(error) });
      }
    }
    await repairCopies(deps, () => closed);
  };
  const run = (): Promise<void> => {
    clearTimeout(timer);
    running = pass().finally(() => {
      running = undefined;
      if (!closed) timer = setTimeout(() => void wake(), deps.everyMs).unref();
    });
    return running;
  };
  const wake = (): Promise<void> => {
    if (closed) return Promise.resolve();
    if (running === undefined) return run();
    next ??= running.then(() => {
      next = undefined;
      return closed ? undefined : run();
    });
    return next;
  };
  return {
    wake,
    close: async () => {
      closed = true;
      clearTimeout(timer);
      await running;
    },
  };
}

async function reconcileDisk(deps: Deps, disk: Disk, inTrashSince: Map<string, number>, first: boolean): Promise<void> {
  if (await hasLostFolders(disk)) disk.eject("the disk was replaced");
  const hasReturned = disk.failure() !== undefined;
  if (hasReturned) {
    await disk.tryAgain();
    await deps.diskReturned(disk);
    deps.log("disk recovered", { disk: disk.path });
  }
  await deps.store.settle(disk);
  await removeLeftovers(deps, disk, first || hasReturned);
  for (const name of await disk.run("list", (fs) => fs.list(disk.trash)))
    await settleTrash(deps, disk, name, inTrashSince);
  for (const sha256 of artifactNames(await disk.run("list", (fs) => fs.list(disk.artifacts))))
    await trashUnwanted(deps, disk, sha256);
  await limitQuarantine(deps, disk);
}

/** Keeps one corrupt copy of each desired artifact for inspection, so that a failing disk cannot fill itself. */
async function limitQuarantine({ wanted }: Deps, disk: Disk): Promise<void> {
  const kept = new Set<string>();
  // An operator may have deleted the folder, which makes quarantining fail.
  const names = await disk.run("list", (fs) => fs.makeFolder(disk.quarantine).then(() => fs.list(disk.quarantine)));
  for (const name of names) {
    const [[sha256], now] = [artifactNames(name.split(".", 1)), wanted()];
    if (sha256 === undefined) continue;
    if (kept.has(sha256) || (now?.mayDelete === true && !now.wants(sha256)))
      await disk.run("remove", (fs) => fs.remove(join(disk.quarantine, name)));
    kept.add(sha256);
  }
}

/** Detects a disk that was replaced with an empty one while the depot was running. */
async function hasLostFolders(disk: Disk): Promise<boolean> {
  if (disk.failure() !== undefined) return false;
  try {
    await disk.run("list", (fs) => fs.list(disk.artifacts));
    return false;
  } catch (error) {
    return error instanceof DiskError && error.missing;
  }
}

const UPLOAD = /^[0-9a-f-]{36}$/;

/** Removes abandoned temporary files, left by a crash or on a disk that came back. */
async function removeLeftovers({ configLock, store }: Deps, disk: Disk, first: boolean): Promise<void> {
  await configLock.share(async () => {
    for (const name of await disk.run("list", (fs) => fs.list(disk.tmp))) {
      const temp = join(disk.tmp, name);
      // Temporary configuration files are known to be leftovers only on the first pass over a disk.
      const left = UPLOAD.test(name) ? !store.beingWritten(temp) : first;
      if (left) await disk.run("remove", (fs) => fs.remove(temp));
    }
  });
}

async function trashUnwanted({ configLock, locks, wanted, log }: Deps, disk: Disk, sha256: string): Promise<void> {
  if (wanted()?.wants(sha256) !== false) return;
  await configLock.share(() =>
    locks.hold(sha256, async () => {
      const now = wanted();
      if (now === undefined || !now.mayDelete || now.wants(sha256)) return;
      await disk.run("move to trash", async (fs) => {
        await fs.rename(join(disk.artifacts, sha256), join(disk.trash, sha256));
        await fs.syncFolder(disk.artifacts);
      });
      log("moved an artifact that is no longer desired to the trash", { sha256, disk: disk.path });
    }),
  );
}

/** Restores a trashed file if it is desired again and intact. Otherwise deletes it after the grace period. */
async function settleTrash(deps: Deps, disk: Disk, name: string, inTrashSince: Map<string, number>): Promise<void> {
  const path = join(disk.trash, name);
  const since = inTrashSince.get(path) ?? deps.monotonicMs();
  inTrashSince.set(path, since);
  await deps.configLock.share(() =>
    deps.locks.hold(name, async () => {
      const now = deps.wanted();
      if (now === undefined) return;
      const final = join(disk.artifacts, name);
      const again = now.wants(name) && (await disk.run("stat", (fs) => fs.sizeOf(final))) === undefined;
      if (again && (await digestOnDisk(disk, path)) === name) {
        await disk.run("restore", async (fs) => {
          await fs.rename(path, final);
          await fs.syncFolder(disk.artifacts);
        });
        inTrashSince.delete(path);
      } else if (deps.monotonicMs() - since >= deps.trashGraceMs && (now.mayDelete || now.wants(name))) {
        await disk.run("empty trash", (fs) => fs.remove(path));
        inTrashSince.delete(path);
      }
    }),
  );
}

async function repairCopies(deps: Deps, stopped: () => boolean): Promise<void> {
  const { store, wanted, log } = deps;
  if (store.healthy().length < 2) return;
  for (const sha256 of wanted()?.all() ?? []) {
    if (stopped()) return;
    const have = await store.copies(sha256, wanted()?.sizeOf(sha256));
    const [from] = have;
    if (from === undefined) continue;
    for (const to of store.healthy().filter((disk) => !have.includes(disk))) {
      try {
        await repair(deps, sha256, from, to);
      } catch (error) {
        log("cannot repair a copy from another disk; will retry", { sha256, error: String(error) });
      }
    }
  }
}

async function repair(
  { store, configLock, locks, wanted, onRepaired, log }: Deps,
  sha256: string,
  from: Disk,
  to: Disk,
): Promise<void> {
  const { upload, prepared } = await store.prepareRepair(sha256, from, to);
  try {
    const isRepaired = await configLock.share(() =>
      locks.hold(sha256, async () => {
        if (wanted()?.wants(sha256) !== true) return false;
        await store.commit(sha256, prepared);
        return true;
      }),
    );
    if (!isRepaired) return;
    onRepaired(sha256, to.path);
    log("repaired a copy from another disk", { sha256, from: from.path, to: to.path });
  } finally {
    await upload.discard();
  }
}
