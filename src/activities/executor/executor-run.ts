/**
 * Runs an executor job as one heartbeating activity on its own task queue. All state is in the database, so any worker
 * can continue a job. Success is not decided here: only the collector's own report counts.
 */
import { failure } from "../../domain/errors.ts";
import { jobSpecOf, type ExecutorType, type JobSpec } from "../../domain/executor/executors.ts";
import { executorDelayMs } from "../../domain/executor/next-step.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { Overtaken, endJob, markTrouble, readJob, type Job } from "../../store/offer/executor-work.ts";
import { withActivityFailures } from "../artifact/artifact-failure.ts";
import { stepAwx } from "./executor-awx.ts";
import type { ExecutorDeps, Stepped, Work } from "./executor-deps.ts";
import { ExecutorTrouble } from "./executor-http.ts";
import { stepWebhook } from "./executor-webhook.ts";
import { beating } from "../notify/notify.ts";
import { createChangeWaiter } from "../wait-for-change.ts";

export type ExecutorActivities = ReturnType<typeof createExecutorActivities>;

export function createExecutorActivities(deps: ExecutorDeps) {
  return withActivityFailures(
    {
      /** Runs the job until it is handed over, has failed or is no longer needed. Idempotent. */
      runExecutorJob: (id: string): Promise<void> => beating(() => run(deps, id)),
    },
    deps.log,
  );
}

async function run(deps: ExecutorDeps, id: string): Promise<void> {
  const alarm = createChangeWaiter(deps, {
    [CHANNELS.offers]: (payload) => payload === id,
    [CHANNELS.rollouts]: () => true,
  });
  try {
    for (;;) {
      const stepped = await step(deps, id);
      if (stepped.do === "over") return;
      if (stepped.do === "wait") await alarm.wait(deps.now().getTime(), stepped.untilMs);
    }
  } finally {
    alarm.close();
  }
}

/** The step function for each executor type. The updater has none, because it gets offers over OpAMP, not jobs. */
const STEPS: {
  [T in Exclude<ExecutorType, "updater">]: (work: Work<Extract<JobSpec, { type: T }>>) => Promise<Stepped>;
} = {
  awx: stepAwx,
  webhook: stepWebhook,
};

async function step(deps: ExecutorDeps, id: string): Promise<Stepped> {
  const found = await readJob(deps.pool, id);
  if (found === undefined || found.job.state === "ended") return { do: "over" };
  const { job, targets } = found;
  const spec = jobSpecOf(job.definition);
  if (spec === null) throw new Error(`the executor of job ${id} does not run jobs`);
  const isIdle = job.state === "waiting" && !targets.some(({ isNeeded }) => isNeeded);
  if (isIdle) {
    await endJob(deps.pool, job, { status: null, failures: [] }, deps.now());
    return { do: "over" };
  }
  const read = await deps.executorCheck.readJobSecret(spec);
  if ("because" in read) return unusable(deps, job, read.because);
  try {
    return spec.type === "awx"
      ? await STEPS.awx({ deps, job, targets, spec, secret: read.secret })
      : await STEPS.webhook({ deps, job, targets, spec, secret: read.secret });
  } catch (error) {
    if (error instanceof Overtaken) return { do: "again" };
    if (!(error instanceof ExecutorTrouble)) throw error;
    return troubled(deps, job, error);
  }
}

/** Handles an executor that became unusable after the job was opened. */
async function unusable(deps: ExecutorDeps, job: Job, because: string): Promise<Stepped> {
  const nowMs = deps.now().getTime();
  if (job.nextAt !== null && job.nextAt.getTime() > nowMs && job.tries > 0)
    return { do: "wait", untilMs: job.nextAt.getTime() };
  return troubled(
    deps,
    job,
    new ExecutorTrouble(failure("executor_unusable", { executor: job.executor, because }), null),
  );
}

/** Schedules a retry, and shows the error on the host until then. */
async function troubled(deps: ExecutorDeps, job: Job, trouble: ExecutorTrouble): Promise<Stepped> {
  const { code, message } = trouble.failure;
  const nextMs = deps.now().getTime() + (deps.delayMs ?? executorDelayMs)(job.tries + 1, trouble.askedMs);
  await markTrouble(deps.pool, job, { code, message }, new Date(nextMs));
  deps.log.warn(
    { err: trouble.failure, job: job.id, executor: job.executor, tries: job.tries + 1 },
    "executor job failed to advance; retrying",
  );
  return { do: "wait", untilMs: nextMs };
}
