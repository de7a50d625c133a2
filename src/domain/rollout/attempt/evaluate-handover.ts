/**
 * Evaluates an attempt that is carried out by an executor other than the updater. It succeeds only when the collector
 * reports the version, whatever the job's status. A failed job fails it at once.
 */
import { goalOf, type Evidence, type HandoverFacts, type Transition } from "./attempt-facts.ts";
import { failOrRevert } from "./revert.ts";

type Timing = Pick<Evidence["timing"], "targetTimeoutMs">;

/**
 * When the collector must have reported the version: the policy's time after the job has ended, or after a request was
 * taken. While a job runs its own time counts first. Null: nothing was handed over yet, the attempt's own deadline counts.
 */
export function handoverDeadlineMs(it: HandoverFacts, { targetTimeoutMs }: Timing): number | null {
  if (it.state === "waiting") return null;
  const fromMs = it.type === "webhook" ? it.handedMs : (it.endedMs ?? it.deadlineMs ?? it.handedMs);
  return fromMs === null ? null : fromMs + targetTimeoutMs;
}

/** An accepted webhook request and a finished job cannot be withdrawn. */
export const isWithdrawable = (it: HandoverFacts | null): boolean =>
  it === null || it.state === "waiting" || (it.type === "awx" && it.endedMs === null);

/** `done`: what follows when the collector reports the version. */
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

/** Why an attempt that was to be handed over is too late. */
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
