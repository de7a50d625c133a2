/** Counts the complaints of each window, in bounded memory. Times are from the clock of the readings. */
import type { LoggedComplaint } from "./complaint-log.ts";
import { addComplaints, COMPLAINT_LIMITS, complaintKey, type Complaint, type Complaints } from "./complaints.ts";
import { isSameRun, RECENT_START_MS, type TimedReading } from "./meter.ts";
import { FLOW_LIMITS } from "./wire.ts";

/** The lines since the previous excerpt. `hasGap` is true if some were not read. */
export type ComplaintExcerpt = { lines: readonly LoggedComplaint[]; hasGap: boolean };

/** Fewer lines did not fill the excerpt themselves, so they do not show how much time it covers. */
const FLOOD_LINES = 50;

/** Only the end of a flood is read. Without this, it would seem to grow when the reports become more frequent. */
function extrapolated(lines: readonly LoggedComplaint[], windowMs: number, toMs: number): Complaint[] {
  const factor = Math.max(1, windowMs / Math.max(1, Math.max(toMs, lines.at(-1)?.atMs ?? 0) - (lines[0]?.atMs ?? 0)));
  return addComplaints(lines).map((it) =>
    it.count < FLOOD_LINES ? it : { ...it, count: Math.round(it.count * factor) },
  );
}

export class ComplaintCounter {
  private last: TimedReading | undefined;
  private isFromStart = false;
  private open: Complaint[] = [];
  private readonly denied = new Map<string, Complaint>();
  /** The highest value of each counter, because `MERGED_POINTS` dips while a request is in flight. */
  private peaks = new Map<string, number>();

  /** Call for each reading. Returns the lines of the running collector: what its predecessor logged does not count. */
  note(reading: TimedReading, { lines, hasGap }: ComplaintExcerpt): LoggedComplaint[] {
    const { fromMs, uptimeMs, failures = [] } = reading;
    const isNewRun = this.last === undefined || !isSameRun(this.last, reading);
    const unreadMs = uptimeMs - (isNewRun ? 0 : (this.last?.uptimeMs ?? 0));
    // No report covers that time, so its counts would look like a surge in the next one.
    const isSkipped = unreadMs > (isNewRun ? RECENT_START_MS : FLOW_LIMITS.maxWindowMs);
    if (isNewRun) this.denied.clear();
    if (isNewRun || isSkipped) {
      this.open = [];
      this.peaks = new Map(isSkipped ? failures.map((it) => [complaintKey(it), it.count]) : []);
    }
    this.isFromStart = (isNewRun || this.isFromStart) && !hasGap && unreadMs < FLOW_LIMITS.maxWindowMs;
    this.last = reading;
    const own = lines.filter(({ atMs }) => atMs >= fromMs - uptimeMs).toSorted((a, b) => a.atMs - b.atMs);
    for (const line of own) if (line.type === "denied") this.noteFile(line);
    const logged = own.filter(({ type, atMs }) => type === "log" && (!isSkipped || atMs > fromMs - RECENT_START_MS));
    const counted = hasGap && !isSkipped ? extrapolated(logged, unreadMs, reading.toMs) : logged;
    this.open = addComplaints([...this.open, ...counted, ...this.risen(failures)]);
    return own;
  }

  /** Ends the window. */
  take(): Complaints {
    const rows = addComplaints([...this.open.splice(0), ...this.denied.values()]);
    return { isFromStart: this.isFromStart, rows };
  }

  private noteFile({ kind, id, type, key, count, file }: LoggedComplaint): void {
    if (count === 0) this.denied.delete(`${id} ${file}`);
    else if (this.denied.size < COMPLAINT_LIMITS.rows) this.denied.set(`${id} ${file}`, { kind, id, type, key, count });
    else this.isFromStart = false;
  }

  private risen(counters: readonly Complaint[]): Complaint[] {
    const { peaks } = this;
    const peakOf = (it: Complaint): number => peaks.get(complaintKey(it)) ?? 0;
    this.peaks = new Map(counters.map((it) => [complaintKey(it), Math.max(it.count, peakOf(it))]));
    return counters.flatMap((it) => (it.count > peakOf(it) ? { ...it, count: it.count - peakOf(it) } : []));
  }
}
