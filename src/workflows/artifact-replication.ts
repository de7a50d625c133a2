/**
 * Keeps every desired artifact on every depot (docs/internals/architecture.md#replication). A singleton decides when to run. Each
 * execution is a child workflow that does all six steps, and its history is the record.
 */
import {
  ActivityCancellationType,
  ActivityFailure,
  allHandlersFinished,
  CancellationScope,
  condition,
  continueAsNew,
  executeChild,
  isCancellation,
  ParentClosePolicy,
  patched,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  TimeoutFailure,
  workflowInfo,
} from "@temporalio/workflow";
import type { Execution, Planned, ReplicationActivities, Summary } from "../activities/replication/replication.ts";
import type { Reason } from "../activities/replication/watch-replication.ts";
import { poke, progress, QUEUES, stagingQueue, WORKFLOW_IDS } from "../temporal/messages.ts";
import { nextDelayMs } from "../domain/backoff.ts";
import { watchReplicationParked } from "./legacy/parking.ts";

const control = proxyActivities<ReplicationActivities>({
  startToCloseTimeout: "60 s",
  retry: { maximumInterval: "30 s" },
});
const transfers = {
  startToCloseTimeout: "6 h",
  heartbeatTimeout: "30 s",
  retry: { maximumAttempts: 3 },
  cancellationType: ActivityCancellationType.TRY_CANCEL,
} as const;
const observing = proxyActivities<ReplicationActivities>({ ...transfers, taskQueue: QUEUES.observe });
const watching = proxyActivities<ReplicationActivities>({
  taskQueue: QUEUES.observe,
  startToCloseTimeout: "7 h",
  heartbeatTimeout: "60 s",
  cancellationType: ActivityCancellationType.TRY_CANCEL,
});
/** Activities that need one worker's staging disk. A worker that starts none within a minute counts as lost. */
const onHost = (holder: string, { hostTimeoutMs = HOST_TIMEOUT_MS }: ExecutionInput) =>
  proxyActivities<ReplicationActivities>({
    ...transfers,
    taskQueue: stagingQueue(holder),
    scheduleToStartTimeout: hostTimeoutMs,
  });

const HOST_TIMEOUT_MS = 60_000;
const WATCHDOG_MS = 5 * 60_000;
/** An execution runs this often even if every check finds all artifacts replicated. */
const IDLE_MS = 6 * 3_600_000;
const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 60_000;
const EXECUTIONS_PER_RUN = 100;

export type ReplicationState = { executions?: number; cause?: string };
export type ExecutionInput = { cause: string; generation: number; epoch: string; hostTimeoutMs?: number };
export type ExecutionResult = {
  state: "ended" | "stale" | "superseded";
  moved: number;
  failed: number;
  released: number;
};

/** Starts an execution on a new generation, a new or returning depot, a wake signal, or work that the watchdog finds. */
export async function artifactReplication(state: ReplicationState): Promise<void> {
  let executions = state.executions ?? 0;
  let cause: string | undefined = state.cause ?? "start";
  let last: ExecutionResult | undefined;
  let retryMs = FIRST_RETRY_MS;
  setHandler(poke, (poked) => void (cause = poked.cause));
  setHandler(progress, () => ({ executions, cause, last }));

  for (let runs = 0; ; runs++) {
    if (runs >= EXECUTIONS_PER_RUN || workflowInfo().continueAsNewSuggested) {
      await condition(allHandlersFinished);
      await continueAsNew<typeof artifactReplication>({ executions, ...(cause !== undefined && { cause }) });
    }
    const at = await control.readGeneration();
    const trigger = cause === undefined || cause === "quantum" ? "watchdog" : cause;
    cause = undefined;
    executions++;
    const watch = startWatch(at.generation);
    last = await execute({ ...at, cause: trigger }, executions, watch);
    const waitMs = pauseAfter(last, retryMs);
    retryMs = last.failed > 0 ? nextDelayMs(retryMs, MAX_RETRY_MS) : FIRST_RETRY_MS;
    setCurrentDetails(`Execution ${executions}: ${last.state}, ${last.moved} transfers, ${last.failed} failed`);
    if (waitMs > 0) await condition(() => cause !== undefined || watch.reason !== undefined, waitMs);
    cause ??= watch.reason ?? (last.moved > 0 ? "after transfers" : undefined);
    watch.stop();
  }
}

/** No pause follows transfers: the next execution deletes the staged files that are now replicated. */
function pauseAfter({ state, failed, moved }: ExecutionResult, retryMs: number): number {
  if (state === "superseded") return 0;
  if (failed > 0) return retryMs;
  return moved > 0 ? 0 : IDLE_MS;
}

type Watch = { reason: Reason | undefined; stop(): void };

/** Watches for a reason to run again, during an execution and after it. */
function startWatch(generation: number): Watch {
  const scope = new CancellationScope();
  const watch: Watch = { reason: undefined, stop: () => scope.cancel() };
  if (!patched("no-parking")) watchReplicationParked(watch, generation);
  const input = { generation, atMostMs: WATCHDOG_MS, idleMs: IDLE_MS };
  const seen = scope.run(() => watching.watchReplication(input));
  seen.then(
    (reason) => {
      if (reason !== "parked") watch.reason = reason;
    },
    // The watch is retried until it is cancelled.
    () => undefined,
  );
  return watch;
}

/** Runs one execution as a child; it is cancelled as soon as the generation changes. */
async function execute(input: ExecutionInput, n: number, watch: Watch): Promise<ExecutionResult> {
  const scope = new CancellationScope();
  const child = scope.run(() =>
    executeChild(replicationExecution, {
      workflowId: `${WORKFLOW_IDS.artifactReplication}/g${input.generation}/n${n}`,
      args: [input],
      parentClosePolicy: ParentClosePolicy.TERMINATE,
      staticSummary: `generation ${input.generation} (trigger: ${input.cause})`,
    }),
  );
  let ended = false;
  const done = child.finally(() => (ended = true));
  done.catch(() => undefined); // awaited below
  await condition(() => ended || watch.reason === "generation");
  if (!ended) scope.cancel();
  try {
    return await done;
  } catch (error) {
    if (isCancellation(error) && watch.reason === "generation")
      return { state: "superseded", moved: 0, failed: 0, released: 0 };
    if (isCancellation(error)) throw error;
    return { state: "ended", moved: 0, failed: 1, released: 0 };
  }
}

/** Runs the six steps of replication once. */
export async function replicationExecution(input: ExecutionInput): Promise<ExecutionResult> {
  const { workflowId, runId } = workflowInfo();
  const it: Execution = { execution: `${workflowId}/${runId}`, epoch: input.epoch, generation: input.generation };
  const done = { lost: 0, released: 0, skipped: [] as string[] };
  const close = async (state: ExecutionResult["state"]): Promise<ExecutionResult> => {
    const summary = await control.closeExecution({ execution: it.execution, state, ...done });
    setCurrentDetails(detailsOf(input, state, summary, done));
    return { state, moved: summary.puts + summary.copies, failed: summary.failed, released: done.released };
  };
  try {
    // 1. Read the desired artifacts and their generation.
    const desired = await control.openExecution({ ...it, cause: input.cause });
    if (desired.generation !== it.generation) return await close("superseded");
    // 2. Send that list to every depot. 3. List its copies. A generation conflict ends the execution.
    const probes = await mapConcurrently(desired.nodes, (node) => control.probeNode({ ...it, node }));
    done.skipped = probes.filter(({ answer }) => answer === "silent").map(({ node }) => node);
    if (probes.some(({ answer }) => answer === "superseded")) return await close("superseded");
    if (probes.some(({ answer }) => answer === "stale")) return await close("stale");
    // 4. Delete staged files that have enough copies on depots.
    const released = await Promise.all(desired.holders.map((holder) => release(input, it, holder)));
    done.released = released.reduce((sum, count) => sum + count, 0);
    // 5. Upload staged files. 6. Copy between depots, as soon as the source has the file.
    const plan = await control.planWork(it);
    done.lost = plan.lost;
    // Skipping `transfer` avoids its billable patch marker. Older histories lack `isEmpty`, so they replay unchanged.
    if (plan.isEmpty !== true) await transfer(input, it, plan);
    return await close("ended");
  } catch (error) {
    if (!isCancellation(error)) throw error;
    await CancellationScope.nonCancellable(() => close("superseded"));
    throw error;
  }
}

async function release(input: ExecutionInput, it: Execution, holder: string): Promise<number> {
  try {
    return await onHost(holder, input).releaseStaging(it);
  } catch (error) {
    if (isCancellation(error)) throw error;
    await abandonIfLost(error, holder);
    return 0;
  }
}

/** When an activity fails, its pending transfers are marked as failed, so that no other transfer waits for them. */
async function transfer(input: ExecutionInput, it: Execution, plan: Planned): Promise<void> {
  const { pushes, pulls, holders = [...new Set(pushes.map(({ holder }) => holder))] } = plan;
  const push = async ({ holder, node }: Planned["pushes"][number]): Promise<void> => {
    try {
      await onHost(holder, input).pushNode({ ...it, node });
    } catch (error) {
      if (isCancellation(error)) throw error;
      await control.failPending({ execution: it.execution, node, kind: "put" });
      await abandonIfLost(error, holder);
    }
  };
  // One activity uploads to all depots. Depots are picked at random, so an activity per depot would double the history.
  const pushAll = async (holder: string): Promise<void> => {
    try {
      await onHost(holder, input).pushStaged(it);
    } catch (error) {
      if (isCancellation(error)) throw error;
      await control.failPuts({ execution: it.execution, holder });
      await abandonIfLost(error, holder);
    }
  };
  const pull = async (node: string): Promise<void> => {
    try {
      await observing.pullNode({ ...it, node });
    } catch (error) {
      if (isCancellation(error)) throw error;
      await control.failPending({ execution: it.execution, node, kind: "copy" });
    }
  };
  // Uploads start first, because copies wait for them. A copy whose source is still queued waits for that source.
  const puts = patched("push-per-holder")
    ? holders.map((holder) => () => pushAll(holder))
    : pushes.map((one) => () => push(one));
  const works = [...puts, ...pulls.map((node) => () => pull(node))];
  await mapConcurrently(works, (work) => work());
}

/** Keeps the commands of one workflow task below Temporal's message limit of 4 MiB. */
const CONCURRENCY = 200;
const ALL_AT_ONCE = 500;

/** Runs up to `ALL_AT_ONCE` items in parallel. Of a longer list, `CONCURRENCY` items run at a time. */
async function mapConcurrently<T, R>(all: readonly T[], work: (one: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  let next = 0;
  const lane = async (): Promise<void> => {
    for (let i = next++; i < all.length; i = next++) results[i] = await work(all[i] as T);
  };
  const lanes = all.length > ALL_AT_ONCE ? CONCURRENCY : all.length;
  await Promise.all(Array.from({ length: lanes }, lane));
  return results;
}

/** Forgets the staged files of a lost worker. The next execution fetches those that have no other copy. */
async function abandonIfLost(error: unknown, holder: string): Promise<void> {
  const timeout = error instanceof ActivityFailure && error.cause instanceof TimeoutFailure ? error.cause : undefined;
  if (timeout?.timeoutType === "SCHEDULE_TO_START") await control.abandonStaging(holder);
}

type Done = { lost: number; released: number; skipped: string[] };

function detailsOf({ cause, generation }: ExecutionInput, state: string, it: Summary, done: Done): string {
  return [
    `Generation ${generation} (trigger: ${cause}): **${state}**`,
    `- reachable depots: ${it.nodes}; skipped: ${done.skipped.length === 0 ? "none" : done.skipped.join(", ")}`,
    `- uploaded ${it.puts}, copied ${it.copies}, failed ${it.failed}, ${it.bytes} bytes`,
    `- artifacts per depot: ${it.have} of ${it.want}; lost: ${done.lost}; staged copies released: ${done.released}`,
  ].join("\n");
}
