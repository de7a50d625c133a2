/** Corrects the exporters' counts by the rejections in the collector's log. Times are from the clock of the readings. */
import { DEFAULT_SAMPLING, type LogSampling, type Rejection } from "./rejection-log.ts";
import type { ExporterFlow } from "./summary.ts";

/** The rejections logged since the previous excerpt. `hasGap` is true if some new lines were not read. */
export type LogExcerpt = { rejections: readonly Rejection[]; sampling?: LogSampling; hasGap?: boolean };

type Window = { startedAtMs: number; fromMs: number; toMs: number };
/** `open`: the items that no window has counted yet. */
type Entry = Rejection & { open: number };

const MAX_ENTRIES = 10_000;
/** The maximum time between a request's log line and its counter update. A reading can fall between the two. */
const SKEW_MS = 2_000;

export class RejectionCounter {
  private entries: Entry[] = [];
  private sampling = DEFAULT_SAMPLING;
  private hasGap = false;

  note({ rejections, sampling = DEFAULT_SAMPLING, hasGap = false }: LogExcerpt): void {
    const all = [...this.entries, ...rejections.map((it) => ({ ...it, open: it.items }))];
    this.entries = all.slice(-MAX_ENTRIES);
    this.sampling = sampling;
    this.hasGap ||= hasGap || all.length > MAX_ENTRIES;
  }

  /**
   * Discards the rejections up to `atMs`. Their items are in no reported window, so they must not count in the next
   * one.
   */
  skipUntil(atMs: number): void {
    for (const entry of this.entries) if (entry.atMs <= atMs) entry.open = 0;
    this.hasGap = false;
  }

  /**
   * Only logged items move to `failed`. All exporters share the sampler, so an omitted line could be any exporter's, with
   * any number of items or none.
   */
  correct(exporters: readonly ExporterFlow[], { startedAtMs, fromMs, toMs }: Window): ExporterFlow[] {
    const oldestMs = Math.max(startedAtMs, fromMs - this.sampling.tickMs - SKEW_MS);
    this.entries = this.entries.filter(({ atMs }) => atMs >= oldestMs);
    const logged = this.entries.filter(({ atMs }) => atMs <= toMs);
    const isIncomplete = this.hasGap || isSaturated(logged, this.sampling, fromMs);
    this.hasGap = false;
    return exporters.map((exporter) => {
      const own = logged.filter(
        ({ id, signal, items }) => id === exporter.id && signal === exporter.signal && items > 0,
      );
      let { sent, failed } = exporter;
      for (const entry of own.filter(({ atMs }) => atMs > fromMs - SKEW_MS)) {
        const moved = Math.min(sent, entry.open);
        entry.open -= moved;
        sent -= moved;
        failed += moved;
      }
      return { ...exporter, sent, failed, ...(isIncomplete && own.length > 0 && sent > 0 && { maybeRejected: sent }) };
    });
  }
}

/**
 * Whether the log sampler reached its limit in a tick that ended after `fromMs`. The log does not mark ticks, so any
 * line may be the start of one.
 */
const isSaturated = (logged: readonly Rejection[], { tickMs, initial }: LogSampling, fromMs: number): boolean =>
  logged.some(({ atMs }, i) => {
    const last = logged[i + initial - 1];
    return last !== undefined && atMs + tickMs > Math.max(last.atMs, fromMs);
  });
