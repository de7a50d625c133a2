/** Incoming transfers. An interrupted copy resumes from any source. Admission is checked again at commit. */
import type { Readable } from "node:stream";
import { FLOOR, type Floor } from "../../domain/depot/slow-transfer.ts";
import { bufferBody, type BufferedBody } from "./buffer-body.ts";
import type { DiskStore } from "../disk/disk-store.ts";
import { drainInto, drainSource, sourceOf, type Drain, type ReadSource } from "./read-source.ts";
import { createFlights, type RunningFlight } from "./single-flight.ts";
import type { Flow, Meter } from "./meter.ts";
import type { Bandwidth } from "./rate-limit.ts";
import { createPartials, type Partials } from "../disk/partials.ts";
import type { Slots } from "./slots.ts";
import type { Upload } from "./upload.ts";
import type { Job, PutAnswer } from "../wire.ts";

type Deps = {
  store: DiskStore;
  /** Locks the configuration and this digest, checks that the write is still admitted, and runs `work`. */
  whileAdmitted: <T>(sha256: string, generation: number, work: () => Promise<T>) => Promise<T>;
  slots: Slots;
  intake: Bandwidth;
  meter: Meter;
  monotonicMs: () => number;
  /** The minimum rate that a source or sender must keep up. */
  floor?: Floor | undefined;
  /** Attempts per copy. */
  tries: number;
  log: (message: string, fields: object) => void;
};
/** How long `partial` waits for an interrupted transfer to end. */
const PARTIAL_WAIT_MS = 3_000;

type Landing = { sha256: string; generation: number; size: number | undefined };

export type Transfers = {
  /** `offset`: the body resumes after this many bytes, left by an earlier put. */
  put(landing: Landing, body: Readable, offset?: number): Promise<PutAnswer>;
  /**
   * The number of bytes kept from an interrupted transfer. Waits briefly for a running one, and returns 0 if it
   * continues.
   */
  partial(sha256: string): Promise<number>;
  /** Resolves once the source has responded. The job reports the outcome. */
  copy(landing: Landing, read: ReadSource): Promise<Job>;
  /** Returns the job when it ends, or after `waitMs` at the latest. Returns undefined for an unknown job. */
  job(id: string, waitMs: number): Promise<Job | undefined>;
  /** Cancels a job and keeps its data for resuming. Undefined for an unknown job. */
  cancel(id: string): Job | undefined;
  /** The active and queued jobs. */
  running(): Job[];
  /** Finished transfers since startup, by outcome. */
  ended(): Readonly<Record<"done" | "failed", number>>;
  /** Removes the data of interrupted transfers that were never resumed. */
  discardExpired: () => Promise<void>;
  /** Aborts all transfers, waits for their writes to end, and discards partial data. */
  close(): Promise<void>;
};

export function createTransfers(deps: Deps): Transfers {
  const { store, slots, log } = deps;
  const flights = createFlights({ slots, datasets: store.disks.length, log });
  const partials = createPartials(deps.monotonicMs);
  const all = { ...deps, partials };

  return {
    put: (landing, body, offset = 0) => {
      const running = flights.running(landing.sha256);
      if (running === undefined) {
        const caught = bufferBody(body); // start now, to keep data that arrives while queued
        return flights.begin(landing.sha256, (flying) => receive(all, landing, { caught, offset }, flying)).done;
      }
      body.resume(); // discard the body and join the running transfer
      return running.done;
    },
    partial: async (sha256) => {
      const running = flights.running(sha256);
      if (running !== undefined) await flights.job(running.job.id, PARTIAL_WAIT_MS);
      return flights.running(sha256) === undefined ? partials.bytes(sha256) : 0;
    },
    copy: async (landing, read) => {
      const { sha256 } = landing;
      const flight =
        flights.running(sha256) ?? flights.begin(sha256, (flying) => fetchFrom(all, landing, read, flying));
      await flight.started;
      return flight.job;
    },
    job: (id, waitMs) => flights.job(id, waitMs),
    cancel: (id) => flights.cancel(id),
    running: () => flights.all(),
    ended: () => flights.ended(),
    discardExpired: partials.discardExpired,
    close: async () => {
      await flights.stop();
      await partials.discardAll();
    },
  };
}

/** The body of a put, which starts at byte `offset` of the artifact. */
type Incoming = { caught: BufferedBody; offset: number };

type Parts = Deps & { partials: Partials };

const drainOf = (deps: Deps, peer: Flow["peer"], { job, signal }: RunningFlight): Drain => ({
  pace: deps.intake.take,
  floor: deps.floor ?? FLOOR,
  monotonicMs: deps.monotonicMs,
  signal,
  wrote: (bytes) => {
    job.bytes += bytes;
    deps.meter.add("in", peer, bytes);
  },
});

async function fetchFrom(deps: Parts, landing: Landing, read: ReadSource, flying: RunningFlight): Promise<PutAnswer> {
  const { store, partials } = deps;
  const there = await present(store, landing);
  if (there !== undefined) return there;
  const upload = partials.take(landing.sha256) ?? (await store.begin());
  flying.job.bytes = upload.bytes();
  const source = sourceOf(landing.sha256, read, deps.tries, flying.signal);
  const stopped = await drainSource(source, upload, flying.started, drainOf(deps, "depot", flying));
  if (stopped !== undefined && upload.bytes() > 0) {
    partials.keep(landing.sha256, upload);
    throw stopped;
  }
  try {
    if (stopped !== undefined) throw stopped;
    return await land(deps, landing, upload);
  } finally {
    await upload.discard();
  }
}

async function receive(
  deps: Parts,
  landing: Landing,
  { caught, offset }: Incoming,
  flying: RunningFlight,
): Promise<PutAnswer> {
  const { store, partials } = deps;
  const there = await present(store, landing);
  if (there !== undefined) {
    caught.bytes.resume();
    return there;
  }
  const upload = await partials.goOn(landing.sha256, offset, () => store.begin());
  flying.job.bytes = upload.bytes();
  let kept = false;
  try {
    const cut = (await drainInto(caught.bytes, upload, drainOf(deps, "controller", flying))) ?? caught.cut();
    if (cut !== undefined && (landing.size === undefined || flying.signal.aborted)) throw cut;
    // interrupted: the next put resumes here
    kept = cut !== undefined && upload.bytes() > 0 && upload.bytes() < (landing.size ?? 0);
    if (kept) partials.keep(landing.sha256, upload);
    return await land(deps, landing, upload);
  } finally {
    if (!kept) await upload.discard();
  }
}

/** Returns a result if every healthy disk already has an intact copy, so that no transfer is needed. */
async function present(store: DiskStore, { sha256, size }: Landing): Promise<PutAnswer | undefined> {
  const have = await store.copies(sha256, size);
  if (have.length === 0 || have.length < store.healthy().length) return undefined;
  for (const disk of have) if (!(await store.verify(sha256, disk))) return undefined;
  return { datasets: store.disks.length, successful_writes: have.length };
}

async function land(deps: Deps, { sha256, generation, size }: Landing, upload: Upload): Promise<PutAnswer> {
  const prepared = await upload.finish(sha256, size);
  const durable = await deps.whileAdmitted(sha256, generation, () => deps.store.commit(sha256, prepared));
  return { datasets: deps.store.disks.length, successful_writes: durable.length };
}
