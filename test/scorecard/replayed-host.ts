/** An updater that reads the recording instead of a collector, and the server's history of its reports. */
import { ComplaintCounter } from "../../src/domain/data-flow/complaint-counter.ts";
import { complaintIn, type LoggedComplaint } from "../../src/domain/data-flow/complaint-log.ts";
import { rejectionIn } from "../../src/domain/data-flow/rejection-log.ts";
import { FlowReporter } from "../../src/domain/data-flow/reporter.ts";
import { HISTORY_SAMPLES, type FlowSample } from "../../src/domain/data-flow/summary.ts";
import type { HostRecording } from "./recording.ts";
import { ReplayedCounts } from "./replayed-counts.ts";

/** The recorder and the updater do not read at the same moments. */
const JITTER_MS = 2_500;

export class ReplayedHost {
  readonly reporter = new FlowReporter();
  samples: FlowSample[] = [];
  /** When a comparison host gets the change too. */
  readonly changedMs: number;
  readonly #readings: Iterator<HostRecording["readings"][number], undefined>;
  #next: HostRecording["readings"][number] | undefined;
  #log: HostRecording["logLines"];
  readonly #complaints = new ComplaintCounter();
  readonly #logged: LoggedComplaint[];
  readonly #counts: ReplayedCounts | undefined;
  #watchedUntilMs = -Infinity;

  constructor({ readings, logLines, services, changed }: HostRecording, phase: number) {
    this.changedMs = changed?.atMs ?? Infinity;
    this.#counts = services && new ReplayedCounts(services);
    this.#log = logLines;
    this.#logged = logLines.flatMap(({ atMs, line }) => {
      const found = complaintIn(line);
      return found === undefined ? [] : { ...found, atMs };
    });
    this.#readings = readings.slice(phase).values();
    this.#next = this.#readings.next().value;
  }

  advance(nowMs: number): void {
    for (let next = this.#next; next !== undefined && next.atMs <= nowMs; next = this.#next) {
      this.#next = this.#readings.next().value;
      if (next.atMs < this.changedMs && this.changedMs <= (this.#next?.atMs ?? -Infinity))
        this.reporter.noteChange(next.atMs);
      if (this.reporter.dueInMs(next.atMs) > JITTER_MS) continue;
      const { atMs, reading } = next;
      if (!("unavailable" in reading) && this.reporter.needsLog({ ...reading, fromMs: atMs, toMs: atMs }))
        this.#readLog(atMs);
      if (!("unavailable" in reading)) {
        const lines = this.#logged.splice(0, this.#logged.findLastIndex((it) => it.atMs <= atMs) + 1);
        // A reading has the time of its end.
        this.#complaints.note({ ...reading, fromMs: atMs - JITTER_MS, toMs: atMs }, { lines, hasGap: false });
      }
      const report =
        "unavailable" in reading
          ? this.reporter.noteFailure(atMs, reading.unavailable)
          : this.reporter.noteReading(
              { ...reading, fromMs: atMs, toMs: atMs + JITTER_MS },
              { newRun: `at${atMs}`, restarts: 0 },
            );
      if (report !== undefined && !("unavailable" in report))
        this.samples = [
          ...this.samples.slice(1 - HISTORY_SAMPLES),
          {
            ...report,
            atMs,
            complaints: this.#complaints.take(),
            ...(this.#counts && { services: this.#counts.take(atMs, report) }),
          },
        ];
    }
  }

  #readLog(nowMs: number): void {
    const rejections = this.#log.flatMap(({ atMs, line }) => {
      const rejection = atMs <= nowMs ? rejectionIn(line) : undefined;
      return rejection === undefined ? [] : { ...rejection, atMs };
    });
    this.#log = this.#log.filter(({ atMs }) => atMs > nowMs);
    this.reporter.noteLog({ rejections });
  }

  watch(nowMs: number, everyMs: number): void {
    if (nowMs + 30_000 < this.#watchedUntilMs) return;
    this.#watchedUntilMs = nowMs + 60_000;
    this.reporter.noteWatch(nowMs, { everyMs, forMs: 60_000 });
  }
}
