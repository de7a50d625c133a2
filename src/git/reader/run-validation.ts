/**
 * Validates revisions in worker threads, with a budget of 10 s per file and `gitops.validationTimeout` in total. A
 * thread that exceeds it is killed, which is reported as an issue of the revision. The caller's event loop is never
 * blocked.
 */
import { availableParallelism } from "node:os";
import type { Worker } from "node:worker_threads";
import { fileIssue, type Limits, type RepositoryFile } from "../../domain/gitops/repository-files.ts";
import type { ValidateOptions, Verdict } from "../../domain/gitops/validate.ts";
import type { ReadLimits } from "./read-files.ts";
import { startThread } from "./start-thread.ts";
import { watchThread } from "./thread-time.ts";

export type Budget = { revisionMs: number; fileMs: number };
export const DEFAULT_BUDGET: Budget = { revisionMs: 180_000, fileMs: 10_000 };
/**
 * Above this limit the validation thread exits and the process survives. It is twice what a 64 MiB repository needs.
 */
const MAX_HEAP_MB = 2_048;
/** The heap limit of a reader thread. It fits a file of 4 MiB and 1,000,000 nodes. */
const READ_HEAP_MB = 1_024;

export type ValidationTask = { files: readonly RepositoryFile[]; limits: Limits; options: ValidateOptions };
/** An empty `file` means that the thread has finished reading. From then on, only the revision's budget applies. */
export type ValidationMessage =
  | { kind: "file"; file: string; computedMs: number }
  | { kind: "verdict"; verdict: Verdict };

export type RunOptions = ValidateOptions & { signal?: AbortSignal | undefined };
export type Validator = {
  /** Validates `files`. Rejects only on an internal error in a thread, or when `signal` aborts. */
  validate: (files: readonly RepositoryFile[], limits: Limits, options?: RunOptions) => Promise<Verdict>;
  close: () => Promise<void>;
};
export type ValidationLimits = Budget & Partial<Pick<ReadLimits, "threads" | "heapMb">>;

/**
 * Validates revisions one at a time and caches the parsed files of the last one. Its thread starts on demand, is
 * killed when it exceeds its budget, and does not keep an idle process alive.
 */
export function createValidator(budget: ValidationLimits): Validator {
  let worker: Worker | undefined;
  let before: Promise<unknown> = Promise.resolve();
  const discard = async (): Promise<void> => {
    const old = worker;
    worker = undefined;
    await old?.terminate();
  };
  const start = (): Worker => {
    const thread = startValidator(budget);
    const forget = (): void => {
      if (worker === thread) worker = undefined;
    };
    // A pending validation has its own listeners. A thread that exits while idle is replaced on demand.
    thread.on("error", forget).on("exit", forget);
    return thread;
  };
  const judge = async (task: ValidationTask, signal: AbortSignal | undefined): Promise<Verdict> => {
    signal?.throwIfAborted();
    worker ??= start();
    worker.ref();
    let isDone = false;
    try {
      const outcome = await checkIn(worker, task, budget, signal);
      isDone = outcome.survived;
      return outcome.verdict;
    } finally {
      if (isDone) worker?.unref();
      else await discard();
    }
  };
  return {
    validate: (files, limits, { signal, ...options } = {}) => {
      const running = before.then(() => judge({ files, limits, options }, signal));
      before = running.catch(() => undefined);
      return running;
    },
    close: discard,
  };
}

/** Validates one revision with a new validator. */
export async function runValidation(
  files: readonly RepositoryFile[],
  limits: Limits,
  budget: ValidationLimits = DEFAULT_BUDGET,
  signal?: AbortSignal,
  options: ValidateOptions = {},
): Promise<Verdict> {
  const judge = createValidator(budget);
  try {
    return await judge.validate(files, limits, { ...options, signal });
  } finally {
    await judge.close();
  }
}

function startValidator({ fileMs, threads = availableParallelism(), heapMb = READ_HEAP_MB }: ValidationLimits): Worker {
  const workerData: ReadLimits = { threads, fileMs, heapMb };
  return startThread("validate", { workerData, resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB } });
}

/** `survived`: the thread is idle again and can validate the next revision. */
type Outcome = { verdict: Verdict; survived: boolean };

function checkIn(
  worker: Worker,
  task: ValidationTask,
  budget: Budget,
  signal: AbortSignal | undefined,
): Promise<Outcome> {
  let file = "";
  let endWatch = (): void => undefined;
  let revisionTimer: NodeJS.Timeout | undefined;
  const done = new AbortController();
  return new Promise<Outcome>((resolve, reject) => {
    const giveUp = (message: string): void => {
      const issues = [fileIssue("time_budget_exceeded", file, message)];
      resolve({ verdict: { issues, objects: [], samples: [] }, survived: false });
    };
    const over = (what: string, ms: number) => () => giveUp(`validating the ${what} took longer than ${ms / 1000} s`);
    revisionTimer = setTimeout(over("revision", budget.revisionMs), budget.revisionMs);
    const onMessage = (message: ValidationMessage): void => {
      endWatch();
      if (message.kind === "verdict") return resolve({ verdict: message.verdict, survived: true });
      file = message.file;
      if (file !== "") endWatch = watchThread(worker, message.computedMs, budget.fileMs, over("file", budget.fileMs));
      return undefined;
    };
    const onError = (error: NodeJS.ErrnoException): void => {
      if (error.code === "ERR_WORKER_OUT_OF_MEMORY") giveUp("validating the revision needs too much memory");
      else reject(error);
    };
    const onExit = (code: number): void => reject(new Error(`the validation thread exited with code ${code}`));
    worker.on("message", onMessage).on("error", onError).on("exit", onExit);
    done.signal.addEventListener("abort", () => {
      worker.off("message", onMessage).off("error", onError).off("exit", onExit);
    });
    signal?.addEventListener("abort", () => reject(signal.reason as Error), { signal: done.signal });
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
    worker.postMessage(task);
  }).finally(() => {
    endWatch();
    clearTimeout(revisionTimer);
    done.abort();
  });
}
