/** Finds out from Temporal's histories whether a reset handed a message to the workflow that runs this activity. */
import { createHash } from "node:crypto";
import { Context } from "@temporalio/activity";
import { isGrpcServiceError, type Client } from "@temporalio/client";
import type { History } from "@temporalio/common/lib/proto-utils.js";
import {
  parseSignalKey,
  traceSignals,
  type Origin,
  type ReadRunLog,
  type RunLog,
  type TracedSignal,
} from "../../domain/rollout/trace-signals.ts";
import { signalKindOf } from "../../temporal/messages.ts";

export type Message = {
  /** A signal's key in the run that scheduled the activity, or an update's id. */
  key: string;
  via: string;
  /** The run whose start event the history has. A reset keeps it. Release 0.1.0 did not send it. */
  originalRun?: string | undefined;
};
export type FindOrigin = (message: Message) => Promise<Origin>;
type Inherited = { signals: TracedSignal[]; updateIds: string[] };

const CACHED_RUNS = 32;
const GRPC_NOT_FOUND = 5;

export function createOriginFinder(client: Client): FindOrigin {
  // What a run inherited never changes, and a reset can hand it hundreds of signals at once.
  const cache = new Map<string, Inherited>();
  const inheritedBy = async (workflowId: string, run: string): Promise<Inherited> => {
    const inherited = cache.get(run) ?? (await readInherited(run, (id) => readRunLog(client, workflowId, id)));
    if (cache.size >= CACHED_RUNS) cache.clear();
    cache.set(run, inherited);
    return inherited;
  };
  return async ({ key, via, originalRun }) => {
    const signal = via === "signal" ? parseSignalKey(key) : undefined;
    const firstRun = originalRun ?? signal?.run;
    const execution = firstRun === undefined ? undefined : Context.current().info.workflowExecution;
    if (execution === undefined || execution.runId === firstRun) return { key, arrival: "new" };
    const { signals, updateIds } = await inheritedBy(execution.workflowId, execution.runId);
    if (signal === undefined) return { key, arrival: updateIds.includes(key) ? "inherited" : "new" };
    return signals.filter(({ kind }) => kind === signal.kind)[signal.ordinal - 1] ?? { key, arrival: "new" };
  };
}

async function readInherited(run: string, read: ReadRunLog): Promise<Inherited> {
  const log = await read(run);
  if (log === undefined) throw new Error(`Temporal has no history of run ${run}`);
  const signals = await traceSignals(run, log, read);
  return { signals: signals.filter(({ arrival }) => arrival !== "new"), updateIds: log.reset?.updateIds ?? [] };
}

async function readRunLog(client: Client, workflowId: string, run: string): Promise<RunLog | undefined> {
  try {
    return toRunLog(await client.workflow.getHandle(workflowId, run).fetchHistory());
  } catch (error) {
    if (isGrpcServiceError(error) && error.code.valueOf() === GRPC_NOT_FOUND) return undefined;
    throw error;
  }
}

/** The server writes the reset event, the reapplied messages and the next workflow task in one transaction. */
function toRunLog({ events }: History): RunLog {
  const log: RunLog = { signals: [], reset: null, continuedAs: null };
  const updateIds: string[] = [];
  let isReapplying = false;
  for (const event of events ?? []) {
    const signal = event.workflowExecutionSignaledEventAttributes;
    if (signal) {
      const name = signal.signalName ?? "";
      const hash = createHash("sha256").update(name);
      for (const { data } of signal.input?.payloads ?? []) hash.update("\0").update(data ?? "");
      log.signals.push({ kind: signalKindOf(name), digest: hash.digest("hex") });
    }
    const updateId =
      event.workflowExecutionUpdateAdmittedEventAttributes?.request?.meta?.updateId ??
      event.workflowExecutionUpdateAcceptedEventAttributes?.protocolInstanceId;
    if (updateId) updateIds.push(updateId);
    // A reset fails the workflow task at the reset point. No other failure names a base run.
    const baseRun = event.workflowTaskFailedEventAttributes?.baseRunId;
    if (baseRun) {
      log.reset = { baseRun, signals: 0, updateIds: [] };
      isReapplying = true;
    }
    if (event.workflowTaskScheduledEventAttributes) isReapplying = false;
    if (isReapplying && log.reset !== null)
      log.reset = { ...log.reset, signals: log.signals.length, updateIds: [...updateIds] };
    log.continuedAs = event.workflowExecutionContinuedAsNewEventAttributes?.newExecutionRunId ?? null;
  }
  return log;
}
