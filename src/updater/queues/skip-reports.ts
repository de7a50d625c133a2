/** Reports lines that may have been skipped, and withdraws a report once the collector has repeated them. */
import { z } from "zod";

/** `run`: that of the flow reports which had it. `isFinal`: its lines will not be repeated. */
const SkipReport = z.object({
  receiver: z.string(),
  run: z.string().optional(),
  sent: z.number(),
  isFinal: z.boolean(),
});
/** `withdrawn`: how often each run has yet to be named. */
export const StoredReports = z.object({
  standing: z.array(SkipReport),
  withdrawn: z.array(z.tuple([z.string(), z.number()])),
});
type Reports = z.infer<typeof StoredReports>;

/** `skipped`: the IDs of receivers. */
type SkipNews = { skipped: string[]; repeatedRuns: string[] };
export const NO_NEWS: SkipNews = { skipped: [], repeatedRuns: [] };

/** A flow report can get lost with its connection. */
const TIMES_SENT = 3;

export class SkipReports {
  state: Reports = { standing: [], withdrawn: [] };

  add(receiver: string): void {
    this.state.standing.push({ receiver, sent: 0, isFinal: false });
  }

  has(receiver: string): boolean {
    return this.openOf(receiver).length > 0;
  }

  isUnsent(receiver: string): boolean {
    return this.openOf(receiver).some((it) => it.run === undefined);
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
    return { skipped: due.map((it) => it.receiver), repeatedRuns: withdrawn.map(([it]) => it) };
  }

  private openOf(receiver: string): Reports["standing"] {
    return this.state.standing.filter((it) => it.receiver === receiver && !it.isFinal);
  }
}
