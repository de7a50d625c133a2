/**
 * A depot node: the replication calls, implemented over its disks. A configuration applies only once it is durable.
 * Each write carries generation and epoch, which are checked again at commit. A desired artifact is never deleted, and
 * nothing is deleted without a trusted configuration.
 */
import type { Readable } from "node:stream";
import type { DepotConfig, Peers } from "../domain/depot/config.ts";
import type { ProposedConfig } from "../domain/depot/check-config.ts";
import { FLOOR, type Floor } from "../domain/depot/slow-transfer.ts";
import { failure } from "../domain/errors.ts";
import { ConfigState } from "./config-state.ts";
import { createDisk, type Disk } from "./disk/disk.ts";
import { createDiskStore, type DiskStore, type OpenedArtifact } from "./disk/disk-store.ts";
import type { DepotFs } from "./disk/files.ts";
import { createReadWriteLock, createHashLocks } from "./disk/locks.ts";
import { createFindings } from "./findings.ts";
import { createReport, type Report } from "./node-report.ts";
import { createReconciler } from "./reconciler.ts";
import { createScrub, type Scrub, type ScrubOptions } from "./scrub.ts";
import type { ReadSource } from "./transfer/read-source.ts";
import { createMeter, type Meter } from "./transfer/meter.ts";
import { UNLIMITED, type Bandwidth } from "./transfer/rate-limit.ts";
import { createSlots, type Slots } from "./transfer/slots.ts";
import { createTransfers, type Transfers } from "./transfer/transfers.ts";
import { setDigest, type Suspected, type Job, type PutAnswer } from "./wire.ts";

export type Fence = { epoch: string | undefined; generation: number };
export type DepotNode = Report & {
  /** Reads the disks and starts the reconciler. */
  start(): Promise<void>;
  /** Applies a configuration. Idempotent. */
  putConfig(next: DepotConfig, peers: Peers): Promise<void>;
  confirmConfig(next: ProposedConfig, peers: Peers): Promise<void>;
  put(sha256: string, fence: Fence, size: number | undefined, body: Readable, offset?: number): Promise<PutAnswer>;
  /** The number of bytes kept from an interrupted transfer of this artifact. */
  partial(sha256: string): Promise<number>;
  /** Resolves once the source has responded. The source must be a registered node. */
  copyFromDepot(sha256: string, fence: Fence, depotBaseUrl: string): Promise<Job>;
  job(id: string, waitMs: number): Promise<Job | undefined>;
  /** Cancels a job. Returns undefined if the job is unknown or no longer kept. */
  cancel(id: string): Job | undefined;
  /** After a client's checksum mismatch: verifies all copies, and quarantines and repairs the corrupt ones. */
  suspect(sha256: string): Promise<Suspected>;
  /** Opens a stored artifact for reading, even if the configuration does not list it. */
  open(sha256: string): Promise<OpenedArtifact | undefined>;
  /** An operator confirms that these files belong to this installation. */
  adopt(epoch: string, released?: readonly string[]): Promise<void>;
  /** Runs the reconciler now and waits for it. */
  reconcile(): Promise<void>;
  scrub: Scrub;
  /** Traffic and current activity, for metrics. */
  meter: Meter;
  slots: Slots;
  ended: Transfers["ended"];
  /** Rejects new work, stops running work, and waits for disk writes. */
  close(): Promise<void>;
};
export type NodeOptions = {
  disks: readonly string[];
  fs: DepotFs;
  /** Returns a reader for the peer whose read listener is at `origin`. */
  readFrom: (origin: string) => ReadSource;
  log: (message: string, fields: object) => void;
  monotonicMs: () => number;
  trashGraceMs: number;
  reconcileEveryMs: number;
  diskTimeoutMs: number;
  /** Maximum concurrent incoming transfers. */
  slots: number;
  /** How many transfers may wait for a slot. Default 0. */
  queue?: number;
  /** Total inbound bandwidth. Default: unlimited. */
  intake?: Bandwidth;
  /** The minimum rate that a sender must keep up. */
  floor?: Floor;
  meter?: Meter;
  scrub: ScrubOptions;
  /** Lets a test replace the locks, to show that they are needed. */
  locking?: { locks: ReturnType<typeof createHashLocks>; configLock: ReturnType<typeof createReadWriteLock> };
};

const TRIES_PER_SOURCE = 3;
/** The longest wait for a slot. It must be shorter than the client's idle timeout. */
export const QUEUE_MS = 5_000;

export function createDepotNode(options: NodeOptions): DepotNode {
  const { state, store, configLock, disks, transfers, reconciler, admit, meter, slots, findings } = assemble(options);
  const { log } = options;
  const reconcileSoon = (): void => {
    reconciler.wake().catch((error: unknown) => log("reconciliation failed", { error: String(error) }));
  };
  store.onDamage((sha256, disk) => {
    findings.note("corrupt", sha256, disk);
    reconcileSoon();
  });
  const scrub = createScrub({ ...options.scrub, store, wanted: () => state.wanted(), onMissing: reconcileSoon, log });
  const report = createReport({ store, state, transfers, scrub, findings });

  return {
    start: async () => {
      await Promise.all(disks.map((disk) => tryDisk(disk, log)));
      await state.load();
      reconcileSoon();
    },
    putConfig: (next, peers) =>
      configLock.alone(async () => {
        if (await state.replace({ ...next, digest: setDigest(next.artifacts) }, peers)) reconcileSoon();
      }),
    confirmConfig: (next, peers) => configLock.alone(() => state.confirm(next, peers)),
    ...report,
    put: async (sha256, fence, size, body, offset = 0) => {
      admit(fence, sha256);
      const known = state.trusted().sizes.get(sha256) ?? (size === undefined ? undefined : size + offset);
      return transfers.put({ sha256, generation: fence.generation, size: known }, body, offset);
    },
    partial: (sha256) => transfers.partial(sha256),
    copyFromDepot: async (sha256, fence, depotBaseUrl) => {
      admit(fence, sha256);
      const { entry, sizes } = state.trusted();
      const origin = peerOf(entry.peers, depotBaseUrl);
      const landing = { sha256, generation: fence.generation, size: sizes.get(sha256) };
      return transfers.copy(landing, options.readFrom(origin));
    },
    job: (id, waitMs) => transfers.job(id, waitMs),
    cancel: (id) => transfers.cancel(id),
    suspect: (sha256) => suspect(store, sha256, state.wanted()?.sizeOf(sha256), reconcileSoon),
    open: (sha256) => store.open(sha256, state.wanted()?.sizeOf(sha256)),
    adopt: async (epoch, released = []) => {
      await configLock.alone(() => state.adopt(epoch, released));
      reconcileSoon();
    },
    reconcile: () => reconciler.wake(),
    scrub,
    meter,
    slots,
    ended: () => transfers.ended(),
    close: async () => {
      await Promise.all([transfers.close(), reconciler.close(), scrub.close()]);
    },
  };
}

/** Creates the node's components, which share the configuration lock and the per-digest locks. */
function assemble(options: NodeOptions) {
  const { log, fs, diskTimeoutMs, monotonicMs, floor = FLOOR, meter = createMeter(), intake = UNLIMITED } = options;
  const slots = createSlots({ size: options.slots, queue: options.queue ?? 0, waitMs: QUEUE_MS });
  const { locks, configLock } = options.locking ?? { locks: createHashLocks(), configLock: createReadWriteLock() };
  const disks = options.disks.map((path) =>
    createDisk(path, fs, diskTimeoutMs, (error) => log("disk failed", { disk: path, error: error.message })),
  );
  const store = createDiskStore(disks, locks, log);
  const state = new ConfigState(disks, log);
  const admit = ({ epoch, generation }: Fence, sha256: string): void => {
    const { entry, wants } = state.trusted();
    if (epoch !== entry.epoch) throw failure("depot_epoch", { sent: epoch ?? "none", current: entry.epoch });
    if (generation !== entry.generation)
      throw failure("depot_generation", { sent: generation, current: entry.generation });
    if (!wants.has(sha256)) throw failure("depot_unwanted", { digest: sha256 });
    if (store.healthy().length === 0) throw failure("depot_no_disk", undefined);
  };
  const whileAdmitted = <T>(sha256: string, generation: number, work: () => Promise<T>): Promise<T> =>
    configLock.share(() =>
      locks.hold(sha256, () => {
        admit({ epoch: state.trusted().entry.epoch, generation }, sha256);
        return work();
      }),
    );
  const limits = { slots, intake, floor, meter, monotonicMs, tries: TRIES_PER_SOURCE };
  const transfers = createTransfers({ store, whileAdmitted, ...limits, log });
  const findings = createFindings(options.scrub.nowMs);
  const reconciler = createReconciler({
    onRepaired: (sha256, disk) => findings.note("repaired", sha256, disk),
    store,
    locks,
    configLock,
    wanted: () => state.wanted(),
    catchUp: async () => {
      if (state.isBehind()) await configLock.alone(() => state.catchUp());
    },
    discardExpired: transfers.discardExpired,
    diskReturned: (disk) => configLock.alone(() => state.meet(disk)),
    trashGraceMs: options.trashGraceMs,
    everyMs: options.reconcileEveryMs,
    monotonicMs: options.monotonicMs,
    log,
  });
  return { state, store, configLock, disks, transfers, reconciler, admit, meter, slots, findings };
}

/** The origin of a registered depot. Copies are never fetched from any other address. */
function peerOf(peers: Peers, url: string): string {
  const origin = URL.parse(url)?.origin ?? "(invalid URL)";
  if (!peers.some((peer) => new URL(peer).origin === origin)) throw failure("depot_source_refused", { origin });
  return origin;
}

async function tryDisk(disk: Disk, log: NodeOptions["log"]): Promise<void> {
  try {
    await disk.tryAgain();
  } catch (error) {
    log("disk unusable at startup", { disk: disk.path, error: String(error) });
  }
}

/** Checking a corrupt copy quarantines it. The reconciler then restores it from another disk. */
async function suspect(
  store: DiskStore,
  sha256: string,
  size: number | undefined,
  reconcileSoon: () => void,
): Promise<Suspected> {
  const found: Suspected = { right: 0, wrong: 0, missing: 0, unreadable: 0 };
  const pace = async (): Promise<void> => undefined;
  for (const disk of store.healthy()) found[await store.check(sha256, disk, { size, pace })]++;
  if (found.right < store.healthy().length) reconcileSoon();
  return found;
}
