/**
 * The content-addressed files on all disks. A file in `artifacts/` matches its name when it appears, and a reported
 * copy is durable. A corrupt copy is quarantined as soon as a reader finds it, and a missing one is restored from
 * another disk. The store knows nothing of configurations; the caller holds the digest's lock.
 */
import { createHash, randomUUID } from "node:crypto";
import { join } from "node:path";
import { isDigest } from "../../domain/depot/config.ts";
import { failure } from "../../domain/errors.ts";
import { DiskError, type Disk } from "./disk.ts";
import type { createHashLocks } from "./locks.ts";
import { digestOnDisk, readChunks } from "./read-chunks.ts";
import { beginUpload, type BeingWritten, type Prepared, type Upload } from "../transfer/upload.ts";

export type OpenedArtifact = {
  size: number;
  /**
   * Bytes from `start` to `end` (exclusive). A full read withholds the last chunk until the digest matches, so corrupt
   * data never forms a complete response.
   */
  read(start: number, end: number): AsyncGenerator<Uint8Array>;
};
/** The result of checking one disk's copy of an artifact. */
export type Checked = "right" | "wrong" | "missing" | "unreadable";
export type Check = {
  /** The expected size in bytes, or undefined if unknown. */
  size: number | undefined;
  /**
   * If set, the checksum is verified too, and this function throttles the read. Otherwise only the size is compared.
   */
  pace?: (bytes: number) => Promise<void>;
};
type Repaired = { upload: Upload; prepared: Prepared[] };
export type DiskStore = {
  disks: readonly Disk[];
  healthy(): Disk[];
  /** The disks that have the artifact. If `size` is given, a copy must match it. */
  copies(sha256: string, size?: number): Promise<Disk[]>;
  begin(): Promise<Upload>;
  /**
   * Renames a finished upload into place. Returns the disks on which it is durable, and fails if there are none. A file
   * on a disk where the commit failed counts as a copy only after `settle`.
   */
  commit(sha256: string, prepared: readonly Prepared[]): Promise<Disk[]>;
  /** Verifies the files that a failed commit may have left on a healthy disk. Intact copies then count. */
  settle(disk: Disk): Promise<void>;
  /**
   * Returns undefined if no disk has the artifact. If a disk fails before the first byte, the read uses another disk.
   */
  open(sha256: string, size?: number): Promise<OpenedArtifact | undefined>;
  /** Verifies one copy and returns whether it is intact. A corrupt one is quarantined. */
  verify(sha256: string, disk: Disk): Promise<boolean>;
  /** Like `verify`, with the detail that a scrub needs. */
  check(sha256: string, disk: Disk, how: Check): Promise<Checked>;
  /** Copies an artifact between disks and verifies it. The result is ready for `commit`. */
  prepareRepair(sha256: string, from: Disk, to: Disk): Promise<Repaired>;
  /** Whether a temporary file is being written now. */
  beingWritten(temp: string): boolean;
  /** Registers the listener for corrupt copies. */
  onDamage(listener: (sha256: string, disk: string) => void): void;
};

type Locks = ReturnType<typeof createHashLocks>;
type Log = (message: string, fields: object) => void;

export function createDiskStore(disks: readonly Disk[], locks: Locks, log: Log): DiskStore {
  const beingWritten: BeingWritten = new Set();
  let damaged: (sha256: string, disk: string) => void = () => undefined;
  const healthy = (): Disk[] => disks.filter((disk) => disk.failure() === undefined);
  const unsure = createUnconfirmedFiles();
  const sizeOn: SizeOn = (disk, sha256) =>
    unsure.has(disk, sha256) ? Promise.resolve(undefined) : statOn(disk, sha256);
  const quarantine: Quarantine = async (sha256, disk) => {
    if ((await skipFailing(quarantineIfCorrupt(locks, sha256, disk))) !== true) return;
    log("checksum mismatch; quarantined the copy", { sha256, disk: disk.path });
    damaged(sha256, disk.path);
  };
  const begin = (on: readonly Disk[]): Promise<Upload> => beginUpload(on, beingWritten);
  return {
    disks,
    healthy,
    begin: () => begin(healthy()),
    commit: (sha256, prepared) => commit(sha256, prepared, unsure.add),
    settle: async (disk) => {
      for (const sha256 of unsure.on(disk)) {
        const read = await skipFailing(digestOnDisk(disk, nameOn(disk, sha256)));
        if (read !== undefined && read !== sha256) await quarantine(sha256, disk);
        if (disk.failure() === undefined) unsure.forget(disk, sha256);
      }
    },
    copies: async (sha256, size) => {
      const sizes = await Promise.all(healthy().map(async (disk) => ({ disk, found: await sizeOn(disk, sha256) })));
      return sizes.flatMap(({ disk, found }) =>
        found !== undefined && (size === undefined || found === size) ? [disk] : [],
      );
    },
    open: async (sha256, size) => {
      const have: { disk: Disk; found: number }[] = [];
      for (const disk of healthy()) {
        const found = await sizeOn(disk, sha256);
        if (found === undefined) continue;
        if (size === undefined || found === size) have.push({ disk, found });
        else await quarantine(sha256, disk);
      }
      const first = have[0]?.found;
      if (first === undefined) return undefined;
      const alike = have.flatMap(({ disk, found }) => (found === first ? [disk] : []));
      return { size: first, read: readerOfAny(alike, sha256, first, quarantine) };
    },
    verify: async (sha256, disk) => {
      const read = await skipFailing(digestOnDisk(disk, nameOn(disk, sha256)));
      if (read !== undefined && read !== sha256) await quarantine(sha256, disk);
      return read === sha256;
    },
    check: (sha256, disk, how) => checkCopy(sha256, disk, how, quarantine),
    prepareRepair: async (sha256, from, to) =>
      copyTo(await begin([to]), sha256, readerOf(from, sha256, undefined, quarantine)),
    beingWritten: (temp) => beingWritten.has(temp),
    onDamage: (listener) => {
      damaged = listener;
    },
  };
}

async function checkCopy(sha256: string, disk: Disk, { size, pace }: Check, quarantine: Quarantine): Promise<Checked> {
  try {
    const path = nameOn(disk, sha256);
    const found = await disk.run("stat", (fs) => fs.sizeOf(path));
    if (found === undefined) return "missing";
    const sameSize = size === undefined || found === size;
    if (sameSize && (pace === undefined || (await digestOnDisk(disk, path, pace)) === sha256)) return "right";
    await quarantine(sha256, disk);
    return "wrong";
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return error.missing ? "missing" : "unreadable"; // deleted during the read, or the disk failed
  }
}

async function copyTo(upload: Upload, sha256: string, read: OpenedArtifact["read"]): Promise<Repaired> {
  try {
    for await (const piece of read(0, Number.POSITIVE_INFINITY)) await upload.write(piece);
    return { upload, prepared: await upload.finish(sha256, undefined) };
  } catch (error) {
    await upload.discard();
    throw error;
  }
}

const nameOn = (disk: Disk, sha256: string): string => join(disk.artifacts, sha256);

/** Returns undefined on a disk error. `Disk.run` has already ejected the disk if the error was serious. */
async function skipFailing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

type SizeOn = (disk: Disk, sha256: string) => Promise<number | undefined>;
const statOn: SizeOn = (disk, sha256) => skipFailing(disk.run("stat", (fs) => fs.sizeOf(nameOn(disk, sha256))));

/** Tracks files that may not be durable, because their commit failed on that disk. */
function createUnconfirmedFiles() {
  const names = new Map<Disk, Set<string>>();
  return {
    add: (disk: Disk, sha256: string): void => void names.set(disk, new Set(names.get(disk)).add(sha256)),
    has: (disk: Disk, sha256: string): boolean => names.get(disk)?.has(sha256) === true,
    on: (disk: Disk): string[] => [...(names.get(disk) ?? [])],
    forget: (disk: Disk, sha256: string): void => void names.get(disk)?.delete(sha256),
  };
}

async function commit(
  sha256: string,
  prepared: readonly Prepared[],
  unsure: (disk: Disk, sha256: string) => void,
): Promise<Disk[]> {
  const results = await Promise.allSettled(
    prepared.map(async ({ disk, temp }) => {
      try {
        await disk.run("rename", async (fs) => {
          await fs.rename(temp, nameOn(disk, sha256));
          await fs.syncFolder(disk.artifacts);
        });
        return disk;
      } catch (error) {
        unsure(disk, sha256);
        throw error;
      }
    }),
  );
  const durable = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  if (durable.length > 0) return durable;
  const cause = results.find((result) => result.status === "rejected")?.reason as Error | undefined;
  throw failure("depot_io", { message: cause?.message ?? "no disk has a verified copy to commit" }, cause);
}

/** Verifies the copy again under the lock, because a writer may have replaced it with an intact one meanwhile. */
const quarantineIfCorrupt = (locks: Locks, sha256: string, disk: Disk): Promise<boolean> =>
  locks.hold(sha256, async () => {
    if ((await digestOnDisk(disk, nameOn(disk, sha256))) === sha256) return false;
    await disk.run("quarantine", async (fs) => {
      await fs.rename(nameOn(disk, sha256), join(disk.quarantine, `${sha256}.${randomUUID()}`));
      await fs.syncFolder(disk.artifacts);
    });
    return true;
  });

type Quarantine = (sha256: string, disk: Disk) => Promise<void>;

/** Reads from the first disk that works. After the first byte there is no failover. */
const readerOfAny = (disks: readonly Disk[], sha256: string, size: number, quarantine: Quarantine) =>
  async function* read(start: number, end: number): AsyncGenerator<Uint8Array> {
    let last: DiskError | undefined;
    for (const disk of disks) {
      let hasBegun = false;
      try {
        for await (const piece of readerOf(disk, sha256, size, quarantine)(start, end)) {
          hasBegun = true;
          yield piece;
        }
        return;
      } catch (error) {
        if (hasBegun || !(error instanceof DiskError)) throw error;
        last = error;
      }
    }
    throw last ?? new Error("no disk to read from");
  };

const readerOf = (disk: Disk, sha256: string, size: number | undefined, quarantine: Quarantine) =>
  async function* read(start: number, end: number): AsyncGenerator<Uint8Array> {
    const whole = start === 0 && (size === undefined || end >= size);
    const hash = createHash("sha256");
    let kept: Uint8Array | undefined;
    let left = size === undefined ? undefined : Math.min(end, size) - start;
    for await (const piece of readChunks(disk, join(disk.artifacts, sha256), start, end)) {
      if (whole) hash.update(piece);
      if (left !== undefined) left -= piece.length;
      if (kept !== undefined) yield kept;
      kept = piece;
    }
    if (whole && hash.digest("hex") !== sha256) {
      await quarantine(sha256, disk);
      throw new DiskError(disk.path, "read", new Error(`checksum mismatch for ${sha256}`));
    }
    if (left !== undefined && left > 0) throw new DiskError(disk.path, "read", new Error(`${sha256} is truncated`));
    if (kept !== undefined) yield kept;
  };

export const artifactNames = (names: readonly string[]): string[] => names.filter(isDigest);
