/**
 * Allows one transfer per digest at a time; a second request joins the first. Each transfer is a job that callers can
 * wait for. A limited number of finished jobs is kept.
 */
import { randomUUID } from "node:crypto";
import { failure, isFailure } from "../../domain/errors.ts";
import { createJobs } from "./jobs.ts";
import type { Slots } from "./slots.ts";
import type { Job, PutAnswer } from "../wire.ts";

export type Flight = {
  job: Job;
  /** Resolves when the source responds or the transfer succeeds. Rejects if the transfer fails first. */
  started: Promise<void>;
  done: Promise<PutAnswer>;
};
/** A transfer's job, its abort signal, and the callback for the source's first response. */
export type RunningFlight = { job: Job; started: () => void; signal: AbortSignal };
export type Flights = {
  running(sha256: string): Flight | undefined;
  /**
   * Starts a transfer as soon as a slot is free. Throws `depot_busy` if the queue is full, and `depot_stopping` after
   * `stop`.
   */
  begin(sha256: string, transfer: (flying: RunningFlight) => Promise<PutAnswer>): Flight;
  /** Fails a running job with `depot_cancelled`. A finished job is unchanged. Returns undefined for an unknown job. */
  cancel(id: string): Job | undefined;
  /** Returns the job when it ends, or after `waitMs` at the latest. Returns undefined for an unknown job. */
  job(id: string, waitMs: number): Promise<Job | undefined>;
  all(): Job[];
  ended(): Readonly<Record<"done" | "failed", number>>;
  /** Aborts all transfers and waits for them to end. */
  stop(): Promise<void>;
};
type Options = { slots: Slots; datasets: number; log: (message: string, fields: object) => void };

export function createFlights({ slots, datasets, log }: Options): Flights {
  const flights = new Map<string, Flight>();
  const jobs = createJobs();
  const stopping = new AbortController();
  const counts = { done: 0, failed: 0 };

  const fail = (job: Job, error: unknown): void => {
    const known = isFailure(error) ? error : failure("internal", undefined, error);
    counts.failed++;
    Object.assign(job, { state: "failed", code: known.code, message: known.message });
    log("transfer failed", { sha256: job.sha256, code: known.code, error: String(error) });
  };
  return {
    running: (sha256) => flights.get(sha256),
    all: () => Array.from(flights.values(), ({ job }) => job),
    ended: () => counts,
    cancel: jobs.cancel,
    job: jobs.wait,
    begin: (sha256, transfer) => {
      if (stopping.signal.aborted) throw failure("depot_stopping", undefined);
      if (slots.isFull()) throw failure("depot_busy", undefined);
      const job: Job = { id: randomUUID(), sha256, state: "running", bytes: 0, datasets, successful_writes: 0 };
      const started = Promise.withResolvers<void>();
      const own = new AbortController();
      const signal = AbortSignal.any([stopping.signal, own.signal]);
      const done = inSlot(slots, signal, () => transfer({ job, started: started.resolve, signal })).finally(() =>
        flights.delete(sha256),
      );
      const ended = done.then(
        (answer) => {
          counts.done++;
          Object.assign(job, { state: "done", ...answer });
          started.resolve();
        },
        (error: unknown) => {
          fail(job, error);
          started.reject(error);
        },
      );
      started.promise.catch(() => undefined); // a put does not await this; `done` reports its failure
      const flight: Flight = { job, started: started.promise, done };
      flights.set(sha256, flight);
      jobs.remember(job, ended, () => own.abort(failure("depot_cancelled", undefined)));
      return flight;
    },
    stop: async () => {
      stopping.abort(failure("depot_stopping", undefined));
      await Promise.allSettled([...flights.values()].map((flight) => flight.done));
    },
  };
}

async function inSlot<T>(slots: Slots, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  const leave = await slots.enter(signal);
  try {
    return await work();
  } finally {
    leave();
  }
}
