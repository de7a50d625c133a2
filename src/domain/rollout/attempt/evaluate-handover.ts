/**
 * Evaluates an attempt that is carried out by an executor other than the updater. It succeeds only when the collector
 * reports the version, whatever the job's status. A failed job fails it at once.
 */
import { goalOf, type Evidence, type HandoverFacts, type Transition } from "./attempt-facts.ts";
import { failOrRevert } from "./revert.ts";

type Timing = Pick<Evidence["timing"], "targetTimeoutMs">;

/**
 * When the collector must have reported the version: `targetTimeout` after the webhook accepted the request, or after
 * the job ended. For a running job it counts from the job's own deadline. Null if nothing was handed over yet, in which
 * case the attempt's deadline applies.
 */
export function handoverDeadlineMs(it: HandoverFacts, { targetTimeoutMs }: Timing): number | null {
  if (it.state === "waiting") return null;
  const fromMs = it.type === "webhook" ? it.handedMs : (it.endedMs ?? it.deadlineMs ?? it.handedMs);
  return fromMs === null ? null : fromMs + targetTimeoutMs;
}

/** An accepted webhook request and a finished job cannot be withdrawn. */
export const isWithdrawable = (it: HandoverFacts | null): boolean =>
  it === null || it.state === "waiting" || (it.type === "awx" && it.endedMs === null);

/** `done` computes the transition for when the collector reports the version. */
export function evaluateHandover(
  at: Evidence,
  handover: HandoverFacts,
  done: (at: Evidence) => Transition | undefined,
): Transition | undefined {
  const { target, attempt, collector, timing } = at;
  if (collector !== null && collector.version === goalOf(target, attempt.direction).version) return done(at);
  if (handover.state === "failed") return failOrRevert(at, "executor", `executor: ${handover.error}`);
  const deadlineMs = handoverDeadlineMs(handover, timing);
  if (deadlineMs === null || deadlineMs === attempt.deadlineMs) return undefined;
  return { phase: attempt.phase, deadlineMs, progress: true };
}

/** The failure class and error for an executor's attempt that has missed its deadline. */
export function whyHandoverLate(
  { collector }: Evidence,
  it: HandoverFacts,
): { failureClass: "executor" | "timeout"; error: string } {
  if (it.state === "waiting") {
    const because = it.error === "" ? "the request could not be sent before the deadline" : it.error;
    return { failureClass: "executor", error: `executor: ${because}` };
  }
  const reports = collector?.version || "no version";
  const what = it.name === null ? `${it.executor} accepted the request` : `${it.name} of ${it.executor} was launched`;
  return { failureClass: "timeout", error: `timeout: ${what}, but the collector still reports ${reports}` };
}
