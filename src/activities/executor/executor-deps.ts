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
  /** How long a request that launches a job may be on its way; a minute when absent. */
  graceMs?: number;
  /** The wait after a failed request; `executorDelayMs` when absent. */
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
/** `untilMs`: nothing to do before. `again`: look at the rows again now. `over`: the job has ended. */
export type Stepped = { do: "wait"; untilMs: number } | { do: "again" } | { do: "over" };
