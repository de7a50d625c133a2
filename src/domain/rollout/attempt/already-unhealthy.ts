/**
 * A collector that was down or unhealthy before its offer is no evidence of a bad change. It still gets the offer,
 * which may repair it. If it stays unhealthy, its attempt ends with the class `already_unhealthy`, which no threshold
 * counts.
 */
import type { FailureClass } from "../../brand.ts";
import { UNHEALTHY_FOR_MS } from "../host-watch.ts";
import { hasConfig } from "./applied-config.ts";
import { CONFIG_STATUS, goalOf, type Evidence, type TargetChange, type Transition } from "./attempt-facts.ts";
import { newlyUnhealthy } from "./evaluate-health-wait.ts";

/** The entry in a target's `unhealthyBefore` that means the whole collector was unhealthy, not only some components. */
export const WHOLE_COLLECTOR = "*";
export const wasUnhealthy = ({ unhealthyBefore }: TargetChange): boolean => unhealthyBefore.includes(WHOLE_COLLECTOR);

/**
 * Failure classes that an unhealthy collector causes with any offer. Others, such as a failed download, count as usual.
 */
const SYMPTOMS: readonly FailureClass[] = ["health", "configuration", "no_data", "timeout", "rollback_failed"];
const BEFORE = "already_unhealthy: the collector was unhealthy before its update";

/** Wraps `evaluate`, the normal evaluation, and reclassifies the failures that the earlier ill health explains. */
export function evaluateAlreadyUnhealthy(
  at: Evidence,
  evaluate: (at: Evidence) => Transition | undefined,
): Transition | undefined {
  const failureClass = "already_unhealthy";
  if (isUnimproved(at)) return { phase: "failed", close: "failed", failureClass, error: `${BEFORE}, and still is` };
  const next = evaluate(at.offer?.direction === "take_back" ? ignoringHealth(at) : at);
  if (next?.failureClass === undefined || !SYMPTOMS.includes(next.failureClass)) return next;
  // The failed revert of another failure, such as lost data, must not hide that failure from the threshold.
  if (at.attempt.failureClass !== null && at.attempt.failureClass !== failureClass) return next;
  const { error = "" } = next;
  return { ...next, failureClass, error: error.startsWith(BEFORE) ? error : `${BEFORE}; ${error}` };
}

/**
 * When the change should have repaired the collector. Waiting longer, until the attempt's deadline, would waste a slot.
 */
export const repairDeadlineMs = ({ target, attempt, timing }: Evidence): number | null =>
  wasUnhealthy(target) && attempt.phase === "health_wait"
    ? attempt.sinceMs + timing.healthWaitMs + UNHEALTHY_FOR_MS
    : null;

/** The host has the change, and is neither better nor worse. It keeps the change, so it has the desired state when it recovers. */
function isUnimproved(at: Evidence): boolean {
  const { attempt, collector, target, nowMs } = at;
  if (nowMs < (repairDeadlineMs(at) ?? Infinity) || collector?.connected !== true || collector.healthy) return false;
  if (attempt.flow?.is === "regressed" || newlyUnhealthy(collector, target).length > 0) return false;
  const { config } = goalOf(target, attempt.direction);
  return config === null || hasConfig(collector, config, nowMs - attempt.offeredMs);
}

/** A revert cannot make the collector healthier than it was. A supervisor reports FAILED for a collector that stays down. */
function ignoringHealth(at: Evidence): Evidence {
  const { collector, target } = at;
  if (collector === null) return at;
  const isBack = collector.configHash === target.fromConfig && collector.configStatus === CONFIG_STATUS.failed;
  return { ...at, collector: { ...collector, healthy: true, ...(isBack && { configStatus: CONFIG_STATUS.applied }) } };
}
