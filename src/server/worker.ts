/** The worker process: the Temporal workers of every queue, and the singletons that any replica may start. */
import { hostname } from "node:os";
import { NativeConnection, Worker, type WorkerOptions } from "@temporalio/worker";
import type { Logger } from "pino";
import { keepStartingJobs } from "../activities/executor/executor-start.ts";
import { keepNotifying } from "../activities/notify/notify-start.ts";
import { keepWakingWaves } from "../activities/rollout/parked-waves.ts";
import { claimStagingId } from "../activities/artifact/artifact-upload.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { RecordWork } from "../domain/trace.ts";
import { observeActivities, observeWorkflows } from "../telemetry/observe-worker.ts";
import { oldRootWarning } from "../verify/root-age.ts";
import { noteWorker } from "../store/workers.ts";
import { QUEUES, stagingQueue } from "../temporal/messages.ts";
import { createActivities, type WorkerActivities } from "./activities.ts";
import { drainStaging } from "./drain.ts";
import { keepPostingStatuses } from "./keep-posting-statuses.ts";
import { openShared, type Shared } from "./load.ts";
import { keepSingletons, startSingletons, wakeParkedWorkflows } from "./singletons.ts";
import { endsGracefully } from "./supervise.ts";
import { startRuntime, startTracing } from "./telemetry.ts";
import { readTemporalAccess } from "./tls-files.ts";
import { prepareNamespace, watchTemporal } from "./watch-temporal.ts";
import { workflowBundle } from "./workflow-bundle.ts";
import { workflowOptions } from "./workflow-options.ts";
import { watchDisks } from "./disks.ts";
import { keepNotifyingInOutage } from "./notify-in-outage.ts";
import { watchDatabase } from "./watch-database.ts";
import { marksFolderOf } from "../api/stops/stop-marks.ts";
import { watchApiProcesses } from "./watch-api-processes.ts";

const POOL_SIZE = 20;
const RETRY_MS = 1_000;
/**
 * A cached workflow takes about 400 KB, and a running rollout has two. An uncached workflow is replayed for every step.
 */
const CACHED_WORKFLOWS = 1_000;
const IO_SLOTS = 4;
/**
 * Each running wave occupies one slot, and mostly waits. With too few, the planner and new rollouts would wait for
 * other waves to end.
 */
const OBSERVE_SLOTS = 5_000;
const CONTROL_SLOTS = 40;
const NOTIFY_SLOTS = 10;
/** Each slot follows one executor job, and mostly waits. */
const EXECUTOR_SLOTS = 100;
const SHUTDOWN_MS = 10_000;
/**
 * Short, because activities of the observe queue only wait and would use up any grace period. The next worker resumes
 * them.
 */
const OBSERVE_SHUTDOWN_MS = 500;
/** After this long, shutdown abandons activities that ignore cancellation. Another worker retries them. */
const FORCE_MS = 20_000;

/** Runs until the process shuts down. While Temporal is unreachable, at startup or later, it keeps retrying. */
export async function runWorker(settings: ServerSettings, log: Logger): Promise<void> {
  const { onEnd, signal } = endsGracefully(log);
  await startRuntime(settings, { log, onEnd });
  const oldRoot = await oldRootWarning(settings.artifacts.trustedRootFile, Date.now());
  if (oldRoot !== undefined) log.warn({}, `artifacts.trustedRootFile: ${oldRoot}`);
  const shared = await openShared(settings, log, POOL_SIZE);
  onEnd(() => shared.close());
  onEnd(watchDisks(settings, "worker", shared.pool, log));
  onEnd(keepNotifyingInOutage(settings, shared.pool, log));
  onEnd(watchDatabase(settings, shared.pool, log));
  onEnd(watchApiProcesses({ ...shared, folder: marksFolderOf(settings.artifacts), role: "worker", log }));
  const record = await startTracing(settings, "worker", { pool: shared.pool, log, onEnd });
  const connection = await connect(settings, log, signal);
  onEnd(() => connection.close());
  const { activities, close } = await createActivities(settings, shared, log);
  onEnd(close);
  const prepare = () => prepareNamespace(shared, settings.temporal, log);
  const namespace = await untilItWorks("the Temporal namespace is not usable yet", prepare, log, signal);
  const workflows = { workflowBundle: await workflowBundle(log), ...workflowOptions(namespace.isSearchable) };
  const { io, ...others } = await createWorkers(connection, settings, activities, workflows, record);
  const workers = [io, ...Object.values(others)];
  const running = Promise.all(workers.map((worker) => worker.run()));
  const shutDown = (them: readonly Worker[]): void => {
    for (const worker of them) if (worker.getState() === "RUNNING") worker.shutdown();
  };
  onEnd(async () => {
    shutDown(workers);
    await running;
  });
  onEnd(keepWakingWaves({ ...shared, log, now: () => new Date(), minCopies: settings.artifacts.minCopies }));
  await joinStaging(settings, shared);
  onEnd(async (cause) => {
    // No drain is needed: the staging folder is durable, and the restarted worker resumes replication.
    if (cause === "parent gone") return;
    shutDown([io]); // no new archives are staged; replication continues
    await drainStaging({ ...shared, holder: hostname(), settings: settings.artifacts, log });
  });
  const startAll = (): Promise<void> =>
    startSingletons(shared.client, settings, settings.gitops.url !== undefined).then(() => wakeParkedWorkflows(shared));
  await untilItWorks("failed to start the background workflows", startAll, log, signal);
  log.info({ queues: workers.length }, "worker ready");
  onEnd(keepSingletons(startAll, log));
  onEnd(watchTemporal(shared, namespace, log));
  onEnd(keepNotifying({ ...shared, targets: settings.notifications, log, now: () => new Date() }));
  onEnd(keepPostingStatuses(settings, shared, log));
  onEnd(keepStartingJobs({ ...shared, log, now: () => new Date() }));
  await running;
}

/** Registers this worker's staging folder, so that the API on this machine can accept uploads into it. */
async function joinStaging({ artifacts }: ServerSettings, { pool, listener }: Shared): Promise<void> {
  const staging = await claimStagingId(artifacts.stagingDir);
  await noteWorker(pool, { id: listener.id, holder: hostname(), staging });
}

async function connect(settings: ServerSettings, log: Logger, signal: AbortSignal): Promise<NativeConnection> {
  const options = await readTemporalAccess(settings.temporal);
  return untilItWorks("Temporal is not reachable yet", () => NativeConnection.connect(options), log, signal);
}

async function createWorkers(
  connection: NativeConnection,
  settings: ServerSettings,
  activities: WorkerActivities["activities"],
  workflows: Partial<WorkerOptions>,
  record: RecordWork | undefined,
): Promise<Record<"control" | "io" | "observe" | "notify" | "executor" | "staging", Worker>> {
  const base: Omit<WorkerOptions, "taskQueue"> = {
    connection,
    namespace: settings.temporal.namespace,
    shutdownGraceTime: SHUTDOWN_MS,
    shutdownForceTime: FORCE_MS,
    // An activity learns of its cancellation through a heartbeat, so throttle heartbeats only briefly.
    maxHeartbeatThrottleInterval: "2s",
    interceptors: { activity: [observeActivities(record)] },
  };
  const slots = (
    taskQueue: string,
    maxConcurrentActivityTaskExecutions: number,
    shutdownGraceTime = SHUTDOWN_MS,
  ): Promise<Worker> =>
    Worker.create({
      ...base,
      shutdownGraceTime,
      taskQueue,
      activities,
      maxConcurrentActivityTaskExecutions,
      activityTaskPollerBehavior: { type: "autoscaling" },
    });
  return {
    control: await Worker.create({
      ...base,
      taskQueue: QUEUES.control,
      activities,
      ...workflows,
      sinks: observeWorkflows(record),
      maxCachedWorkflows: CACHED_WORKFLOWS,
      maxConcurrentActivityTaskExecutions: CONTROL_SLOTS,
      workflowTaskPollerBehavior: { type: "autoscaling" },
      activityTaskPollerBehavior: { type: "autoscaling" },
    }),
    io: await slots(QUEUES.io, IO_SLOTS),
    observe: await slots(QUEUES.observe, OBSERVE_SLOTS, OBSERVE_SHUTDOWN_MS),
    notify: await slots(QUEUES.notify, NOTIFY_SLOTS),
    executor: await slots(QUEUES.executor, EXECUTOR_SLOTS),
    staging: await slots(stagingQueue(hostname()), IO_SLOTS),
  };
}

async function untilItWorks<T>(trouble: string, work: () => Promise<T>, log: Logger, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (signal.aborted) throw error;
      log.warn({ err: error }, trouble);
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}
