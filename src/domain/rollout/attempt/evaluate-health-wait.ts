/**
 * The health wait: the collector must report the version (and the configuration as APPLIED) and stay healthy without
 * interruption for `healthWait`. The clock pauses while the collector is offline, and resets on a restart or an
 * unhealthy report. Repeated exits or a data flow regression fail the attempt at once. Success also waits for the data
 * flow check's verdict.
 */
import { evaluateHealth, type HealthVerdict } from "../../agents/evaluate-health.ts";
import { hasConfig } from "./applied-config.ts";
import {
  CONFIG_STATUS,
  goalOf,
  type AttemptFacts,
  type CollectorFacts,
  type Evidence,
  type TargetChange,
  type Transition,
} from "./attempt-facts.ts";
import { failAndRevertAll, failOrRevert } from "./revert.ts";

/** Components that are unhealthy now and were not before the update. */
export const newlyUnhealthy = (collector: CollectorFacts, target: TargetChange): string[] =>
  collector.unhealthyComponents.filter((name) => !target.unhealthyBefore.includes(name));

export function evaluateHealthWait(at: Evidence): Transition | undefined {
  const { attempt, collector, nowMs, timing } = at;
  if (attempt.flow?.is === "regressed") return failAndRevertAll(at, "data_flow", attempt.flow.error);
  if (collector === null || !collector.connected) {
    if (attempt.silentFromMs !== null) return undefined;
    return { phase: "health_wait", silentFromMs: Math.max(collector?.lastSeenMs ?? nowMs, attempt.sinceMs) };
  }
  const refusal = whyConfigFailed(at, collector);
  if (refusal !== undefined)
    return failOrRevert(at, "configuration", `configuration: ${refusal || "the host could not apply it"}`);
  const exit = evaluateExit(at, collector);
  if (exit !== undefined) return exit;
  const from = healthyFrom(at, collector);
  if (from !== null && nowMs - from >= timing.healthWaitMs && !awaitsFlow(at))
    return { phase: "succeeded", close: "succeeded" };
  if (from === attempt.healthFromMs && attempt.silentFromMs === null) return undefined;
  return { phase: "health_wait", healthFromMs: from, silentFromMs: null };
}

/** A slow verdict never fails a host: at the deadline the attempt succeeds, and its wave waits for the verdict. */
function awaitsFlow({ attempt, timing, nowMs }: Evidence): boolean {
  const longestMs = timing.targetMaxTimeMs === null ? Infinity : attempt.offeredMs + timing.targetMaxTimeMs;
  return attempt.flow?.is === "checking" && nowMs < Math.min(attempt.deadlineMs ?? Infinity, longestMs);
}

/** One exit may be an accident. A release that exits every half minute passes the updater's short health check. */
const MAX_EXITS = 2;
/** The supervisor's health error for the five seconds until it restarts the collector. */
const EXITED = /PID=(\d+) exited unexpectedly/;

/** Undefined unless the supervisor reports an exit that was not counted yet. */
function evaluateExit(at: Evidence, { healthy, lastError }: CollectorFacts): Transition | undefined {
  const { exitedPids: known = [] } = at.attempt;
  const pid = healthy ? undefined : EXITED.exec(lastError)?.[1];
  if (pid === undefined || known.includes(pid)) return undefined;
  const exitedPids = [...known, pid];
  if (exitedPids.length < MAX_EXITS)
    return { phase: "health_wait", exitedPids, healthFromMs: null, silentFromMs: null };
  return failAndRevertAll(
    at,
    "health",
    `health: the collector exited ${MAX_EXITS} times during the health wait: ${lastError}`,
  );
}

/**
 * The configuration's error, or undefined if it has not failed. Also reads `failedConfig`, because a supervisor that
 * rolled back automatically already reports another hash.
 */
function whyConfigFailed({ target, attempt }: Evidence, collector: CollectorFacts): string | undefined {
  const { config } = goalOf(target, attempt.direction);
  if (config === null) return undefined;
  if (collector.configHash === config)
    return collector.configStatus === CONFIG_STATUS.failed ? collector.configError : undefined;
  return collector.failedConfig?.hash === config ? collector.failedConfig.error : undefined;
}

/**
 * When the current healthy period began, moved forward by any time offline. Null if the collector is unhealthy or does
 * not run the goal state.
 */
function healthyFrom({ attempt, target, nowMs }: Evidence, collector: CollectorFacts): number | null {
  if (!isAsItShouldBe(attempt, target, collector, nowMs) || collector.healthySinceMs === null) return null;
  if (attempt.healthFromMs === null)
    return collector.healthySinceMs > attempt.sinceMs ? collector.healthySinceMs : nowMs;
  const silentMs = attempt.silentFromMs === null ? 0 : Math.max(0, nowMs - attempt.silentFromMs);
  return Math.max(attempt.healthFromMs + silentMs, collector.healthySinceMs);
}

function isAsItShouldBe(
  { direction, offeredMs }: AttemptFacts,
  target: TargetChange,
  collector: CollectorFacts,
  nowMs: number,
): boolean {
  const goal = goalOf(target, direction);
  if (goal.config !== null && !hasConfig(collector, goal.config, nowMs - offeredMs)) return false;
  return healthOf(collector, goal.version).ok && newlyUnhealthy(collector, target).length === 0;
}

/** Checks that the collector runs what is expected, not only that it reports healthy. */
export const healthOf = (collector: CollectorFacts, wantedVersion: string | null): HealthVerdict =>
  evaluateHealth({
    healthy: collector.healthy,
    version: collector.version,
    wantedVersion,
    pipelines: collector.pipelines ?? null,
    expected: collector.expectedPipelines ?? null,
  });
