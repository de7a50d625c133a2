/** Answers the readiness probe, and takes the container out of its load balancer before a planned restart. */
import { runningId } from "../../domain/updater/collector-runs.ts";
import { drainLeftMs, isCrashLooping, leave, type Membership } from "../../domain/updater/readiness.ts";
import type { Clock } from "../clock.ts";
import type { CollectorWatch } from "../host/collector-watch.ts";
import type { Log } from "../host/service.ts";

export type ReadinessDeps = {
  drainDelayMs: number;
  watch: CollectorWatch;
  hasPipelines: () => Promise<boolean>;
  healthProblem: () => Promise<string | undefined>;
  clock: Clock;
  log: Log;
};

/** A collector that is still healthy this long after its restart was requested has been kept by the supervisor. */
const RESTART_BEGINS_WITHIN_MS = 10_000;
/** Far longer than the check's own timeouts, so a check that takes this long is stuck, as on a hung volume. */
const CHECK_STUCK_MS = 30_000;

export class Readiness {
  private readonly deps: ReadinessDeps;
  private membership: Membership = { state: "never_ready" };
  private drains = 0;
  private isStopping = false;
  private checkBeganMs = 0;
  private retiring: { id: string | undefined; untilMs: number } | undefined;

  constructor(deps: ReadinessDeps) {
    this.deps = deps;
  }

  /** Why the container is not ready; undefined if it is. */
  async probe(): Promise<string | undefined> {
    const { clock, log } = this.deps;
    this.checkBeganMs = clock.monotonicMs();
    const found = await this.collectorProblem().catch(
      (error: NodeJS.ErrnoException) => `cannot check the collector (${error.code ?? error.name})`,
    );
    // Checked last, because a drain may have begun meanwhile.
    const problem = this.isStopping || this.drains > 0 ? "draining" : found;
    if ((problem === undefined) !== (this.membership.state === "ready"))
      log.info({ ready: problem === undefined, reason: problem }, "readiness changed");
    this.membership = problem === undefined ? { state: "ready" } : leave(this.membership, clock.monotonicMs());
    return problem;
  }

  /**
   * The answer while `probe` is still running. A ready container stays ready; an unready one needs a finished check.
   */
  meanwhile(): string | undefined {
    const nowMs = this.deps.clock.monotonicMs();
    if (nowMs - this.checkBeganMs >= CHECK_STUCK_MS) this.membership = leave(this.membership, nowMs);
    if (this.isStopping || this.drains > 0) return "draining";
    return this.membership.state === "ready" ? undefined : "the check of the collector has not finished";
  }

  /** Makes the container permanently unready. */
  stop(): void {
    this.isStopping = true;
    this.membership = leave(this.membership, this.deps.clock.monotonicMs());
  }

  /** Waits until senders have moved away, then runs `restart`, which stops the collector or asks the supervisor to. */
  async drain(restart: () => Promise<void> | void): Promise<void> {
    const { clock, log, drainDelayMs } = this.deps;
    this.drains++;
    try {
      this.membership = leave(this.membership, clock.monotonicMs());
      const waitMs = drainLeftMs(this.membership, drainDelayMs, clock.monotonicMs());
      if (waitMs > 0 && (await this.collectorId()) !== undefined) {
        log.info({ waitMs }, "draining before the collector stops");
        await clock.sleep(waitMs);
      }
      this.retiring = { id: await this.collectorId(), untilMs: clock.monotonicMs() + RESTART_BEGINS_WITHIN_MS };
      await restart();
    } finally {
      this.drains--;
    }
  }

  private async collectorId(): Promise<string | undefined> {
    return runningId((await this.deps.watch()).runs);
  }

  private async collectorProblem(): Promise<string | undefined> {
    const { watch, hasPipelines, healthProblem, clock } = this.deps;
    const { runs } = await watch();
    const id = runningId(runs);
    if (id === undefined) return "the collector is not running";
    if (isCrashLooping(runs, clock.monotonicMs())) return "the collector keeps exiting";
    if (!(await hasPipelines())) return "the collector has no pipelines";
    const problem = await healthProblem();
    const isReplaced = id !== (await this.collectorId());
    const isRetiring = id === this.retiring?.id && clock.monotonicMs() < this.retiring.untilMs;
    return isReplaced || isRetiring ? "the collector is restarting" : problem;
  }
}
