/** Reports lines that may have been skipped, and withdraws a report once the collector has repeated them. */

/** One skip's report. `run`: that of the flow report which had it. */
export type SkipReport = { receiver: string; run?: string };
/** `skipped`: the IDs of receivers. */
type SkipNews = { skipped: string[]; repeatedRuns: string[] };
export const NO_NEWS: SkipNews = { skipped: [], repeatedRuns: [] };

/** A flow report can get lost with its connection. */
const TIMES_SENT = 3;

export class SkipReports {
  private readonly standing = new Set<SkipReport>();
  /** How often each run has yet to be named. */
  private readonly withdrawn = new Map<string, number>();

  add(receiver: string): SkipReport {
    const report = { receiver };
    this.standing.add(report);
    return report;
  }

  /** The server knows a report only by its run, so each of that run's skips must have been repeated. */
  withdraw(report: SkipReport): void {
    const { run } = report;
    this.standing.delete(report);
    if (run !== undefined && ![...this.standing].some((it) => it.run === run)) this.withdrawn.set(run, TIMES_SENT);
  }

  /** Call for each flow report. */
  take(run: string): SkipNews {
    const unsent = [...this.standing].filter((it) => it.run === undefined);
    for (const it of unsent) it.run = run;
    const repeatedRuns = [...this.withdrawn.keys()];
    for (const [it, times] of this.withdrawn)
      if (times > 1) this.withdrawn.set(it, times - 1);
      else this.withdrawn.delete(it);
    return { skipped: unsent.map((it) => it.receiver), repeatedRuns };
  }
}
