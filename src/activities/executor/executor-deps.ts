/** The dependencies and results of the steps of an executor job. */
import type { JobSpec } from "../../domain/executor/executors.ts";
import type { Pool } from "../../store/database.ts";
import type { Job, JobTarget } from "../../store/offer/executor-work.ts";
import type { Listener } from "../../store/listen.ts";
import type { ExecutorCheck } from "./executor-check.ts";
import type { ExecutorHttp } from "./executor-http.ts";

export type ExecutorDeps = {
  pool: Pool;
  listener: Listener;
  now: () => Date;
  log: Record<"info" | "warn" | "error", (fields: object, message: string) => void>;
  executorCheck: ExecutorCheck;
  http: ExecutorHttp;
  /** How long to wait before a launch request is assumed lost. Defaults to one minute. */
  graceMs?: number;
  /** The delay before a failed request is retried. Defaults to `executorDelayMs`. */
  delayMs?: (tries: number, askedMs: number | null) => number;
};
/** The input of a step. `secret` is the executor's, and is allowed for its URL. */
export type Work<S extends JobSpec> = {
  deps: ExecutorDeps;
  job: Job;
  targets: readonly JobTarget[];
  spec: S;
  secret: string;
};
/** The result of a step: `wait` until `untilMs`, run the next step at once (`again`), or the job has ended (`over`). */
export type Stepped = { do: "wait"; untilMs: number } | { do: "again" } | { do: "over" };
