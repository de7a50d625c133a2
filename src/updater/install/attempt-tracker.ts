/**
 * Tracks the running attempt: its current step, its report and its withdrawal. Each change is stored and reported
 * before the next step begins. A report that cannot be stored (full disk) never blocks the repair of the host.
 */
import {
  beginAttempt,
  stepDone,
  stepFailed,
  supervisorStopping,
  WITHDRAWN,
  type Attempt,
  type RunningAttempt,
  type Versions,
} from "../../domain/updater/attempt.ts";
import { beginReport, reportTransition, type UpdateAttempt } from "../../domain/updater/health-report.ts";
import { asStepError, StepError } from "../../domain/updater/step-error.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";

export type TrackerDeps = {
  clock: Clock;
  log: Log;
  store: (report: UpdateAttempt) => Promise<void>;
  /** Called after each change, even if storing it failed. */
  changed: (report: UpdateAttempt) => void;
};

export class AttemptTracker {
  readonly versions: Versions;
  report: UpdateAttempt;
  attempt: Attempt = beginAttempt();
  private readonly deps: TrackerDeps;
  private readonly withdrawal = new AbortController();

  constructor(versions: Versions, deps: TrackerDeps) {
    this.versions = versions;
    this.deps = deps;
    this.report = beginReport(versions, deps.clock.nowNanos());
  }

  /** Aborted when the attempt is withdrawn. Nothing may listen to it once the supervisor is stopped. */
  get signal(): AbortSignal {
    return this.withdrawal.signal;
  }

  get supervisorStopped(): boolean {
    return this.attempt.kind === "running" && this.attempt.supervisorStopped;
  }

  async begun(): Promise<void> {
    await this.tell();
  }

  /** Aborts the attempt. Returns false once the supervisor's stop has begun. */
  withdraw(reason: Error = new StepError("withdrawn", WITHDRAWN)): boolean {
    if (this.attempt.kind === "ended" || this.attempt.supervisorStopped) return false;
    this.withdrawal.abort(reason);
    return true;
  }

  /** The point of no return. Throws if the attempt was withdrawn; afterwards it cannot be. */
  stopping(): void {
    this.signal.throwIfAborted();
    this.attempt = supervisorStopping(this.running());
  }

  async stepDone(): Promise<void> {
    if (!this.supervisorStopped) this.signal.throwIfAborted();
    await this.move(stepDone(this.running(), this.versions));
  }

  /** Ends the attempt as succeeded and skips the remaining steps, because the version is already active. */
  async succeedEarly(): Promise<void> {
    this.signal.throwIfAborted();
    await this.move({ kind: "ended", outcome: "succeeded", healthy: true });
  }

  async stepFailed(error: unknown): Promise<void> {
    const running = this.running();
    const cause = asStepError(error, running.step);
    this.deps.log.error(
      { step: running.step, error: cause.message, cause: describe(cause.cause) },
      "update step failed",
    );
    await this.move(stepFailed(running, cause.message, this.versions), cause.message);
  }

  private running(): RunningAttempt {
    if (this.attempt.kind === "ended") throw new Error("the attempt has ended");
    return this.attempt;
  }

  private async move(next: Attempt, cause?: string): Promise<void> {
    this.attempt = next;
    this.report = reportTransition(this.report, next, this.deps.clock.nowNanos(), cause);
    await this.tell();
  }

  private async tell(): Promise<void> {
    this.deps.log.info({ ...this.versions, status: this.report.status }, "attempt");
    try {
      await this.deps.store(this.report);
    } catch (error) {
      this.deps.log.error({ error: String(error) }, "cannot store the attempt");
    }
    this.deps.changed(this.report);
  }
}

/** Formats an error for the log, with its message and code but no stack trace. */
function describe(cause: unknown): string | undefined {
  if (!(cause instanceof Error)) return undefined;
  const { code } = cause as NodeJS.ErrnoException;
  return `${cause.name}: ${cause.message}${code === undefined ? "" : ` (${code})`}`;
}
