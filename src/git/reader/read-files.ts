/**
 * Parses files in worker threads, one per core. A thread that exceeds its time or memory limit is killed and the file
 * it was reading gets an issue. A new thread reads the remaining files.
 */
import type { Worker } from "node:worker_threads";
import { unreadable, type ParsedFile, type ReadTask } from "../../domain/gitops/parse/file-reading.ts";
import { fileIssue } from "../../domain/gitops/repository-files.ts";
import { startThread } from "./start-thread.ts";
import { watchThread } from "./thread-time.ts";

/** `computedMs`: the thread's CPU time so far. */
export type ReadMessage = { computedMs: number } & ({ kind: "ready" } | { kind: "reading"; reading: ParsedFile });
export type ReadLimits = { threads: number; fileMs: number; heapMb: number };
type Job = { task: ReadTask; index: number };
/** The job that killed a thread. */
type FailedJob = { job: Job; reason: string };

/** How many bytes are sent to a thread in advance, so that it never waits for the next small file. */
const AHEAD_BYTES = 64 * 1024;

/** Returns the results in the order of `tasks`. Rejects only on an internal error. */
export async function readFiles(tasks: readonly ReadTask[], limits: ReadLimits): Promise<ParsedFile[]> {
  const readings = new Map<number, ParsedFile>();
  // Largest first, so that the threads finish at about the same time.
  const queue = tasks
    .map((task, index): Job => ({ task, index }))
    .toSorted((a, b) => b.task.bytes.length - a.task.bytes.length || a.index - b.index);
  const lane = async (): Promise<void> => {
    while (queue.length > 0) {
      const casualty = await drain(queue, readings, limits);
      if (casualty === undefined) continue;
      const { job, reason } = casualty;
      readings.set(job.index, unreadable(fileIssue("time_budget_exceeded", job.task.file, reason)));
    }
  };
  await Promise.all(Array.from({ length: Math.min(limits.threads, tasks.length) }, lane));
  return tasks.map(({ file }, index) => {
    const reading = readings.get(index);
    if (reading === undefined) throw new TypeError(`${file} was not read`);
    return reading;
  });
}

/** Runs one thread until the queue is empty or a file exceeds a limit. The thread's unread jobs return to the queue. */
async function drain(
  queue: Job[],
  readings: Map<number, ParsedFile>,
  limits: ReadLimits,
): Promise<FailedJob | undefined> {
  const worker = startThread("read", { resourceLimits: { maxOldGenerationSizeMb: limits.heapMb } });
  const given: Job[] = [];
  let endWatch = (): void => undefined;
  try {
    return await new Promise<FailedJob | undefined>((resolve, reject) => {
      const giveUp = (reason: string): void => {
        const job = given.shift();
        resolve(job === undefined ? undefined : { job, reason });
      };
      const over = (): void => giveUp(`parsing the file took longer than ${limits.fileMs / 1000} s`);
      worker.on("message", (message: ReadMessage) => {
        const job = message.kind === "reading" ? given.shift() : undefined;
        if (message.kind === "reading" && job !== undefined) readings.set(job.index, message.reading);
        endWatch();
        give(worker, queue, given);
        if (given.length === 0) resolve(undefined);
        else endWatch = watchThread(worker, message.computedMs, limits.fileMs, over);
      });
      worker.on("error", (error: NodeJS.ErrnoException) => {
        if (error.code === "ERR_WORKER_OUT_OF_MEMORY" && given.length > 0)
          giveUp(`parsing the file needs more than ${limits.heapMb} MiB of memory`);
        else reject(error);
      });
      worker.on("exit", (code) => reject(new Error(`a file reader thread exited with code ${code}`)));
    });
  } finally {
    endWatch();
    queue.unshift(...given);
    await worker.terminate();
  }
}

function give(worker: Worker, queue: Job[], given: Job[]): void {
  let ahead = given.reduce((sum, { task }) => sum + task.bytes.length, 0);
  while (queue.length > 0 && (given.length === 0 || ahead < AHEAD_BYTES)) {
    const job = queue.shift();
    if (job === undefined) return;
    given.push(job);
    ahead += job.task.bytes.length;
    // Copy the bytes, because posting a view would clone its whole buffer.
    const bytes = Uint8Array.from(job.task.bytes);
    const { file, contains } = job.task;
    worker.postMessage({ file, contains, bytes } satisfies ReadTask, [bytes.buffer]);
  }
}
