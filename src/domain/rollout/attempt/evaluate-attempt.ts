/**
 * Evaluates an attempt against its host's reports. Pure, and defined for every phase and every
 * report; `undefined` means that nothing changes. Nothing here trusts an offer to have worked: only the
 * collector's own report does.
 *
 *   offered ─► downloading ─► verifying ─► installing ─► restarting ─► health_check ─► health_wait ─► succeeded
 *      │            (steps as the updater reports them; any may be skipped)      │            └─► failed (health)
 *      ├─► applying ─► health_wait                              failed, rolled_back ◄┘
 *      └─► pending (the host's backoff)          a configuration that fails: rolling_back ─► rolled_back | failed
 */
import { DateTime } from "luxon";
import { incompatibleText } from "../../agents/config-state.ts";
import { BRAND, CONTRACT_DEFAULTS, type FailureClass, type Step } from "../../brand.ts";
import { failureClassOf, isOutcome, type UpdateAttempt } from "../../updater/health-report.ts";
import { CLASS_OF_STEP } from "../../updater/step-error.ts";
import {
  CONFIG_STATUS,
  goalOf,
  isRecovered,
  openingOf,
  partsOf,
  type CollectorFacts,
  type Evidence,
  type Transition,
} from "./attempt-facts.ts";
import { evaluateAlreadyUnhealthy, wasUnhealthy } from "./already-unhealthy.ts";
import { hasConfig, mayStartLate } from "./applied-config.ts";
import { handoverDeadlineMs, evaluateHandover, whyHandoverLate } from "./evaluate-handover.ts";
import { healthOf, evaluateHealthWait, newlyUnhealthy } from "./evaluate-health-wait.ts";
import { BEFORE_STOP, type OfferPart } from "../phases.ts";
import { failOrRevert, evaluateRevert } from "./revert.ts";
import { NOT_BEFORE } from "../../updater/status-markers.ts";

/** The next state of an attempt that is in flight, or undefined when nothing changes. */
export const evaluateAttempt = (at: Evidence): Transition | undefined =>
  wasUnhealthy(at.target) ? evaluateAlreadyUnhealthy(at, evaluateReports) : evaluateReports(at);

function evaluateReports(at: Evidence): Transition | undefined {
  if (at.offer?.direction === "take_back") return evaluateRevert(at);
  if (at.offer?.refusal != null && !at.offer.sent) return refuseOffer(at, at.offer.refusal);
  const seen =
    at.attempt.phase === "health_wait"
      ? evaluateHealthWait(at)
      : at.attempt.part === "package"
        ? evaluatePackage(at)
        : checkConfig(at);
  if (seen !== undefined && seen.phase !== at.attempt.phase) return withDeadline(at, seen);
  return evaluateDeadline(at) ?? (seen === undefined ? undefined : withDeadline(at, seen));
}

/** Progress starts the deadline again; the health wait has one of its own. */
function withDeadline({ timing, nowMs }: Evidence, next: Transition): Transition {
  if (next.deadlineMs !== undefined || next.progress !== true) return next;
  const lengthMs = timing.targetTimeoutMs + (next.phase === "health_wait" ? timing.healthWaitMs : 0);
  return { ...next, deadlineMs: nowMs + lengthMs };
}

function evaluateDeadline(at: Evidence): Transition | undefined {
  const { attempt, nowMs, timing } = at;
  const longestMs = timing.targetMaxTimeMs === null ? null : attempt.offeredMs + timing.targetMaxTimeMs;
  const isOver = (limit: number | null): boolean => limit !== null && nowMs >= limit;
  if (!isOver(deadlineOf(at)) && !isOver(longestMs)) return undefined;
  const { failureClass, error } = whyTooLate(at);
  const next = failOrRevert(at, failureClass, error);
  const isBeforeStop = attempt.part === "package" && BEFORE_STOP.includes(attempt.phase);
  return isBeforeStop && next.open === undefined ? { ...next, withdraw: true } : next;
}

/** An attempt with an executor job has the job's deadline, even if it was not evaluated since the job began. */
function deadlineOf({ attempt, offer, timing }: Evidence): number | null {
  const handover = attempt.part === "package" && attempt.phase !== "health_wait" ? (offer?.handover ?? null) : null;
  return (handover === null ? null : handoverDeadlineMs(handover, timing)) ?? attempt.deadlineMs;
}

function whyTooLate(at: Evidence): { failureClass: FailureClass; error: string } {
  const { attempt, collector, target, nowMs } = at;
  const goal = goalOf(target, attempt.direction);
  const handover = at.offer?.handover ?? null;
  if (attempt.phase !== "health_wait" && attempt.part === "package" && handover !== null)
    return whyHandoverLate(at, handover);
  if (attempt.phase !== "health_wait")
    return { failureClass: "timeout", error: `timeout: no progress in ${attempt.phase} before the deadline` };
  if (collector === null || !collector.connected)
    return { failureClass: "no_data", error: "no_data: the collector did not report before the deadline" };
  if (goal.version !== null && collector.version !== goal.version)
    return {
      failureClass: "timeout",
      error: `timeout: the collector still reports ${collector.version || "no version"}`,
    };
  if (goal.config !== null && !hasConfig(collector, goal.config, nowMs - attempt.offeredMs))
    return { failureClass: "configuration", error: "configuration: not applied before the deadline" };
  const worse = newlyUnhealthy(collector, target);
  const verdict = healthOf(collector, goal.version);
  const what =
    worse.length > 0
      ? `unhealthy: ${worse.slice(0, 5).join(", ")}`
      : collector.lastError || (verdict.ok ? "not healthy for long enough" : verdict.because);
  return { failureClass: "health", error: `health: ${what}` };
}

/** Timestamps are unsigned on the wire but signed in the database, where they end in the year 2262. */
const MOST_NANOS = 2n ** 63n - 1n;

/**
 * Finds the updater's matching attempt: same version, started at most two minutes before the offer, and not reported
 * before it.
 */
export function matchHostAttempt({
  attempt,
  target,
  updater,
}: Pick<Evidence, "attempt" | "target" | "updater">): UpdateAttempt | undefined {
  const reported = updater?.attempt ?? null;
  if (reported === null || reported.version !== goalOf(target, attempt.direction).version) return undefined;
  const start = BigInt(reported.startNanos);
  if (attempt.hostAttemptNanos !== null) return start === attempt.hostAttemptNanos ? reported : undefined;
  const earliestMs = attempt.offeredMs - CONTRACT_DEFAULTS.attemptStartToleranceMs;
  const isLater = start >= BigInt(Math.floor(earliestMs)) * 1_000_000n && start <= MOST_NANOS;
  return isLater && !attempt.takenNanos.includes(start) ? reported : undefined;
}

function evaluatePackage(at: Evidence): Transition | undefined {
  const handover = at.offer?.handover ?? null;
  if (handover !== null) return evaluateHandover(at, handover, (it) => partDone(it, "package"));
  const reported = matchHostAttempt(at);
  if (reported === undefined) return evaluateWithoutHostAttempt(at);
  const hostAttemptNanos = BigInt(reported.startNanos);
  const taken = { hostAttemptNanos, steps: reported.steps };
  if (!isOutcome(reported.status)) return stepTransition(at, reported.status, taken);
  if (reported.status === "succeeded" || wasFinishedByRecovery(at, reported)) {
    const next = partDone(at, "package");
    return next === undefined ? undefined : { ...next, ...taken };
  }
  const failureClass = classOf(reported);
  const error = reported.error;
  if (reported.status === "failed" && !reported.healthy)
    return { phase: "failed", close: "rollback failed", failureClass: "rollback_failed", error, ...taken };
  const ended = failOrRevert(at, failureClass, error, reported.status === "rolled_back" ? "rolled_back" : "failed");
  return { ...ended, ...taken };
}

const wasFinishedByRecovery = ({ updater }: Evidence, { status, healthy, version }: UpdateAttempt): boolean =>
  status === "failed" && healthy && isRecovered(updater?.packageStatus ?? null, version);

/** The class that the error names, else the class of the step that failed. */
function classOf(reported: UpdateAttempt): FailureClass {
  const named = failureClassOf(reported.error);
  if (named !== undefined) return named;
  const failed = reported.steps.find((step) => step.status === "failed");
  return failed === undefined ? "install" : (failureClassOf(failed.error) ?? CLASS_OF_STEP[failed.step]);
}

type Taken = Pick<Transition, "hostAttemptNanos" | "steps">;
function stepTransition(at: Evidence, step: Step, taken: Taken): Transition | undefined {
  const { attempt, updater } = at;
  const percent = updater?.packageStatus?.percent ?? 0;
  const grew = percent > attempt.percent;
  const isSame = attempt.phase === step && attempt.hostAttemptNanos === taken.hostAttemptNanos;
  if (isSame && !grew && attempt.steps.length === (taken.steps?.length ?? 0)) return undefined;
  return { phase: step, progress: true, ...(grew ? { percent } : {}), ...taken };
}

/** If a host asks for a longer backoff than this, its attempt fails. */
const MAX_BACKOFF_MS = 30 * 86_400_000;

/**
 * Handles the case that the updater reports no matching attempt: the host may already have the version, or be in
 * backoff.
 */
function evaluateWithoutHostAttempt(at: Evidence): Transition | undefined {
  const { attempt, offer, updater, collector, target } = at;
  const status = updater?.packageStatus ?? null;
  if (attempt.hostAttemptNanos !== null || offer === null || !offer.sent || status === null) return undefined;
  if (status.allPackagesHash !== offer.packagesHash) return undefined;
  const wanted = goalOf(target, attempt.direction).version;
  if (status.status === "installed" && collector?.version === wanted) return partDone(at, "package");
  if (status.status !== "install_failed") return undefined;
  const notBeforeMs = notBefore(status.error);
  if (notBeforeMs === undefined || notBeforeMs > at.nowMs + MAX_BACKOFF_MS)
    return failedWithoutAttempt(at, status.error);
  if (notBeforeMs <= at.nowMs) return undefined;
  return {
    phase: "pending",
    close: "the host is in backoff",
    notBeforeMs,
    error: status.error,
    progress: false,
  };
}

/**
 * A failure that appears only in the package status: the updater reports no attempts, or refused the offer before
 * starting one. In other cases our updater also reports the attempt and its steps, so wait for that.
 */
function failedWithoutAttempt(at: Evidence, error: string): Transition | undefined {
  if (at.updater?.attempt != null && !error.startsWith(BRAND.unsupportedPackage)) return undefined;
  return failOrRevert(
    at,
    failureClassOf(error) ?? "install",
    error || "the updater reported a failure without a cause",
  );
}

/** The moment that a host names when it refuses a re-offer inside its backoff, in ms since 1970. */
export function notBefore(error: string): number | undefined {
  const text = new RegExp(`${NOT_BEFORE} (\\S+)`).exec(error)?.[1]?.replace(/[.,;)]+$/, "");
  const at = text === undefined ? undefined : DateTime.fromISO(text, { zone: "utc" });
  return at?.isValid === true ? at.toMillis() : undefined;
}

function checkConfig(at: Evidence): Transition | undefined {
  const { attempt, collector, target, offer } = at;
  const wanted = goalOf(target, attempt.direction).config;
  if (collector === null || offer === null || !offer.sent || wanted === null) return undefined;
  if (collector.configHash !== wanted) return evaluateOtherConfig(at, collector, wanted);
  if (collector.configStatus === CONFIG_STATUS.applied) return partDone(at, "config");
  if (collector.configStatus === CONFIG_STATUS.failed && !mayStartLate(at))
    return failOrRevert(
      at,
      "configuration",
      `configuration: ${collector.configError || "the host could not apply it"}`,
    );
  if (collector.configStatus !== CONFIG_STATUS.applying || attempt.phase === "applying") return undefined;
  return { phase: "applying", progress: true };
}

/** Handles a collector that reports a different hash than the one sent: it rejected the offer, or has not responded. */
function evaluateOtherConfig(at: Evidence, collector: CollectorFacts, wanted: string): Transition | undefined {
  const { attempt, nowMs } = at;
  const refusal = collector.failedConfig?.hash === wanted ? collector.failedConfig : undefined;
  const runsOther = collector.configStatus === CONFIG_STATUS.applied;
  // APPLYING, then APPLIED with another hash: the supervisor rolled back, and its FAILED was lost with a connection.
  if (refusal === undefined && !(runsOther && attempt.phase === "applying"))
    return hasConfig(collector, wanted, nowMs - attempt.sinceMs) ? partDone(at, "config") : undefined;
  const error = `configuration: ${refusal?.error || "the host could not apply it"}`;
  const isAutomatic = runsOther && collector.configHash === at.target.fromConfig && attempt.direction === "forward";
  return failOrRevert(at, "configuration", isAutomatic ? `${error}; the supervisor rolled back automatically` : error);
}

/** Offers the next part after `part` has completed, or starts the health wait after the last part. */
function partDone(at: Evidence, part: OfferPart): Transition | undefined {
  const { target, attempt, collector, nowMs } = at;
  const parts = partsOf(target, attempt.direction);
  const next = parts[parts.indexOf(part) + 1];
  if (next === undefined)
    return { phase: "health_wait", progress: true, healthFromMs: collector?.healthy === true ? nowMs : null };
  if (part === "package" && collector?.version !== goalOf(target, attempt.direction).version) return undefined;
  const open = openingOf(target, attempt.direction, next);
  // The updater has run a handed-over configuration with the new binary; the list of components may still be the old one.
  const missing = next === "config" && target.paired !== true ? (collector?.missing ?? []) : [];
  if (missing.length > 0) return refuseSecondPart(at, "incompatible", incompatibleText(missing));
  return { phase: "offered", part: next, progress: true, close: `${part} is done`, open };
}

/**
 * Fails the attempt. The configuration was never sent, so only a version that was installed before it needs a revert.
 */
function refuseOffer(at: Evidence, { failureClass, cause }: { failureClass: FailureClass; cause: string }): Transition {
  const { target, attempt, collector } = at;
  const hasNewVersion = collector?.version === target.toVersion && target.paired !== true;
  if (attempt.part === "config" && hasNewVersion) return refuseSecondPart(at, failureClass, cause);
  return { phase: "failed", close: "failed", failureClass, error: `${failureClass}: ${cause}` };
}

/** The new version runs, but cannot get the configuration that belongs to it: the version is reverted. */
function refuseSecondPart(
  { target, attempt, nowMs, timing }: Evidence,
  failureClass: FailureClass,
  text: string,
): Transition {
  const cause = { failureClass, error: `${failureClass}: ${text}` };
  if (attempt.direction === "back" || target.fromVersion === null)
    return { phase: "failed", close: "failed", ...cause };
  const open = { kind: "package", direction: "take_back", version: target.fromVersion, config: null } as const;
  const deadlineMs = nowMs + timing.targetTimeoutMs;
  return {
    phase: "rolling_back",
    part: "package",
    close: failureClass,
    open,
    deadlineMs,
    healthFromMs: null,
    ...cause,
  };
}
