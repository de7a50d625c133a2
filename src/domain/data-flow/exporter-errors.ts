/** Decides which logged error a report shows for each exporter. Times are from the clock of the readings. */
import { isStalled, isStuck } from "./queue.ts";
import { errorKey, type LoggedError } from "./error-log.ts";
import { FLOW_TIMING, type ExporterFlow, type FlowSummary } from "./summary.ts";
import { FLOW_LIMITS } from "./wire.ts";

/** An exporter with a stuck queue counts as failing, even if it sends some data. */
export const isFailing = (it: ExporterFlow): boolean =>
  it.failed + (it.maybeRejected ?? 0) > 0 || isStalled(it) || isStuck(it, 0);

/** Errors logged before `sinceMs` belong to an earlier failure or an earlier run of the collector. */
type State = { sinceMs: number; isFailing: boolean };

const keyOf = ({ id, signal }: ExporterFlow): string => `${signal} ${id}`;

export class ExporterErrors {
  private errors = new Map<string, LoggedError>();
  private states = new Map<string, State>();
  private run: string | undefined;

  /**
   * The caller must mask the error texts first. Errors are kept across reports, because a collector can wait long
   * between two retries.
   */
  note(errors: readonly LoggedError[]): void {
    for (const error of errors) this.errors.set(errorKey(error), error);
  }

  /** Call for each summary. `toMs`: the latest moment at which its window can have ended. */
  addTo(summary: FlowSummary, toMs: number, nowMs: number): FlowSummary {
    if (summary.run !== this.run) this.states.clear();
    this.run = summary.run;
    this.states = new Map(summary.exporters.map((it) => [keyOf(it), this.stateOf(it, summary, toMs)]));
    const current = [...this.errors.values()].filter(
      // A line from the future was written before the host's clock was set back.
      ({ id, signal, atMs }) =>
        atMs <= nowMs + 1_000 && atMs >= (this.states.get(`${signal} ${id}`)?.sinceMs ?? Infinity),
    );
    this.errors = new Map(current.map((it) => [errorKey(it), it]));
    const usable = current.filter(({ id, signal }) => this.states.get(`${signal} ${id}`)?.isFailing === true);
    const exporters = summary.exporters.map((it) => {
      const error = this.states.get(keyOf(it))?.isFailing === true ? bestFor(it, usable) : undefined;
      return error === undefined ? it : { ...it, error };
    });
    return { ...summary, exporters };
  }

  /** A window without data changes nothing: an exporter is failing until it delivers again. */
  private stateOf(exporter: ExporterFlow, { uptimeMs, windowMs }: FlowSummary, toMs: number): State {
    const before = this.states.get(keyOf(exporter)) ?? {
      sinceMs: toMs - Math.min(uptimeMs, FLOW_LIMITS.maxWindowMs),
      isFailing: false,
    };
    // A backend that has become slow no longer gives the errors of its outage.
    const isOnlySlow = exporter.sent > 0 && exporter.failed + (exporter.maybeRejected ?? 0) === 0;
    const recentMs = isOnlySlow ? toMs - Math.max(windowMs, FLOW_TIMING.restEveryMs) : -Infinity;
    if (isFailing(exporter)) return { sinceMs: Math.max(before.sinceMs, recentMs), isFailing: true };
    if (exporter.sent === 0) return before;
    // A new failure can begin within a window that still looks healthy.
    return { sinceMs: before.isFailing ? toMs : toMs - windowMs, isFailing: false };
  }
}

/** All signals share the log's sampler, so a busy signal can push out the lines of a quiet one. */
function bestFor({ id, signal }: ExporterFlow, errors: readonly LoggedError[]): string | undefined {
  const rank = (it: LoggedError): number => 2 * Number(it.isSymptom) + Number(it.signal !== signal);
  return errors.filter((it) => it.id === id).toSorted((a, b) => rank(a) - rank(b) || b.atMs - a.atMs)[0]?.text;
}
