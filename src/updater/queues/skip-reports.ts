/** Reports lines that may have been skipped, and withdraws a report once the collector has repeated them. */
import { z } from "zod";

const SkipReport = z.object({
  receiver: z.string(),
  /** When the collectors after its restarts started, on the wall clock. */
  startsMs: z.array(z.number()),
  /** That of the flow reports which had it. */
  run: z.string().optional(),
  sent: z.number(),
  /** Its lines will not be repeated. */
  isFinal: z.boolean(),
});
/** `withdrawn`: how often each run has yet to be named. */
export const StoredReports = z.object({
  standing: z.array(SkipReport),
  withdrawn: z.array(z.tuple([z.string(), z.number()])),
});
type Reports = z.infer<typeof StoredReports>;

/** `skipped`: the IDs of receivers. */
type SkipNews = { skipped: string[]; startsMs: number[]; repeatedRuns: string[] };
export const NO_NEWS: SkipNews = { skipped: [], startsMs: [], repeatedRuns: [] };

/** A flow report can get lost with its connection. */
const TIMES_SENT = 3;

export class SkipReports {
  state: Reports = { standing: [], withdrawn: [] };

  add(receiver: string, startsMs: readonly number[], isFinal = false): void {
    this.state.standing.push({ receiver, startsMs: [...startsMs], sent: 0, isFinal });
  }

  has(receiver: string): boolean {
    return this.openOf(receiver).length > 0;
  }

  /** No later repair withdraws the receiver's reports so far. */
  finalize(receiver: string): void {
    for (const it of this.openOf(receiver)) it.isFinal = true;
  }

  /** The server knows a report only by its run, so each of that run's skips must have been repeated. */
  withdraw(receiver: string): void {
    const repeated = this.openOf(receiver);
    this.state.standing = this.state.standing.filter((it) => !repeated.includes(it));
    for (const run of new Set(repeated.map((it) => it.run)))
      if (run !== undefined && !this.state.standing.some((it) => it.run === run))
        this.state.withdrawn.push([run, TIMES_SENT]);
  }

  /** Call for each flow report. */
  take(run: string): SkipNews {
    const { standing, withdrawn } = this.state;
    const due = standing.filter((it) => (it.run ?? run) === run && it.sent < TIMES_SENT);
    for (const it of due) [it.run, it.sent] = [run, it.sent + 1];
    const openRuns = new Set([run, ...standing.map((it) => (it.isFinal ? run : it.run))]);
    this.state = {
      standing: standing.filter((it) => openRuns.has(it.run)),
      // A new report of the same run must stay.
      withdrawn: withdrawn.flatMap(([it, times]) =>
        times > 1 && (it !== run || due.length === 0) ? [[it, times - 1] as [string, number]] : [],
      ),
    };
    return {
      skipped: due.map((it) => it.receiver),
      startsMs: [...new Set(due.flatMap((it) => it.startsMs))],
      repeatedRuns: withdrawn.map(([it]) => it),
    };
  }

  private openOf(receiver: string): Reports["standing"] {
    return this.state.standing.filter((it) => it.receiver === receiver && !it.isFinal);
  }
}
