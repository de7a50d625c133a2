/** Adds up hosts' flow reports by fleet and minute. */
import { addSamples, periodsOf } from "../ledger.ts";
import { findInReport, hasData } from "../rules/reports.ts";
import { streamKey } from "../streams.ts";
import { FLOW_TIMING, type FlowSample, type FlowSummary, type Signal } from "../summary.ts";

export const MINUTE_MS = 60_000;
export const startOf = (ms: number, stepMs: number): number => Math.floor(ms / stepMs) * stepMs;

/**
 * Names one exporter, or all receivers of the signal if `exporter` is null. `OTHER` stands for all exporters beyond the
 * limit.
 */
export type StreamName = { signal: Signal; exporter: string | null };
export const OTHER = "";
export const keyOf = ({ signal, exporter }: StreamName): string =>
  exporter === null ? signal : `${signal} ${exporter}`;

/** `items`: accepted or sent. `failed`: refused or failed. The times are sums over hosts. */
export type StreamSums = StreamName & { items: number; failed: number; deliveringMs: number; stalledMs: number };
/** `fromMs` to `toMs` is the part of the minute that is covered by reports. `hostMs` is the sum of each host's part, which 0.5.0 lacks. */
export type MinuteSums = {
  fleet: string;
  minuteMs: number;
  fromMs: number;
  toMs: number;
  hostMs?: number;
  streams: StreamSums[];
};

/**
 * `active` has the time of each stream's latest traffic on the host, in epoch seconds. Needed only if an exporter sent
 * nothing.
 */
export type FleetSample = {
  fleet: string;
  atMs: number;
  sample: FlowSummary;
  active: Readonly<Record<string, number>> | null;
  /** Set for an estimate: the sample's rates apply to this time before `atMs`, instead of its window. */
  forMs?: number;
};

/** A short window may hold one burst, so its rate is not applied to a much longer time. */
const MAX_STRETCH = 2;

/**
 * Estimates what the previous collector moved between its last report and its end, at the rate of its last reports.
 * The time in which no collector ran stays empty. `stored` has the host's samples, oldest first.
 */
export function estimateUnmeasured(first: FleetSample, stored: readonly FlowSample[]): FleetSample | undefined {
  const { run, unmeasuredMs = 0 } = first.sample;
  const earlier = stored.filter(({ atMs }) => atMs < first.atMs);
  const ended = earlier.filter((it) => it.run !== run && it.run === earlier.at(-1)?.run);
  const sample = addSamples(undefined, periodsOf(ended, unmeasuredMs, 1).flat());
  if (sample === undefined || unmeasuredMs === 0) return undefined;
  const forMs = Math.min(unmeasuredMs, MAX_STRETCH * sample.windowMs);
  return { ...first, atMs: sample.atMs + forMs, sample, forMs };
}

/**
 * Exporter IDs come from hosts, so their number is limited. The limit per report keeps one host from using up its
 * fleet's limit.
 */
const MAX_STREAMS = { report: 30, minute: 100 };
/**
 * An exporter that delivered this recently is not stalled. A queue that sends in batches can look stalled in a short
 * report.
 */
const RECENT_DELIVERY_MS = 0.9 * FLOW_TIMING.restEveryMs;

/** `index` uses nested maps, which avoids building a string key for each stream of every report. */
type OpenMinute = Required<MinuteSums> & { index: Record<Signal, Map<string | null, StreamSums>> };

export class MinuteTotals {
  private readonly minutes = new Map<number, Map<string, OpenMinute>>();

  /** Spreads the sample over the minutes of its window. */
  addSample(it: FleetSample): void {
    const [atMs, windowMs] = [it.atMs, it.sample.windowMs];
    const [streams, startMs] = [streamsOf(it), atMs - (it.forMs ?? windowMs)];
    for (let minuteMs = startOf(startMs, MINUTE_MS); minuteMs < atMs; minuteMs += MINUTE_MS) {
      const [fromMs, toMs] = [Math.max(minuteMs, startMs), Math.min(minuteMs + MINUTE_MS, atMs)];
      this.add({ fleet: it.fleet, minuteMs, fromMs, toMs, hostMs: toMs - fromMs, streams }, (toMs - fromMs) / windowMs);
    }
  }

  add(added: MinuteSums, share = 1): void {
    const { fromMs, toMs, hostMs = 0, streams } = added;
    const minute = this.open(added);
    minute.fromMs = Math.min(minute.fromMs, fromMs);
    minute.toMs = Math.max(minute.toMs, toMs);
    minute.hostMs += hostMs;
    for (const stream of streams) {
      const sums = sumsOf(minute, stream);
      sums.items += share * stream.items;
      sums.failed += share * stream.failed;
      sums.deliveringMs += share * stream.deliveringMs;
      sums.stalledMs += share * stream.stalledMs;
    }
  }

  /** Oldest first. */
  list(): MinuteSums[] {
    return [...this.minutes.values()]
      .flatMap((fleets) => [...fleets.values()])
      .map(({ index: _index, ...sums }) => sums)
      .toSorted((a, b) => a.minuteMs - b.minuteMs);
  }

  private open({ fleet, minuteMs, fromMs, toMs }: MinuteSums): OpenMinute {
    const fleets = this.minutes.get(minuteMs) ?? new Map<string, OpenMinute>();
    const known = fleets.get(fleet);
    if (known !== undefined) return known;
    const index: OpenMinute["index"] = { traces: new Map(), metrics: new Map(), logs: new Map() };
    const minute = { fleet, minuteMs, fromMs, toMs, hostMs: 0, streams: [], index };
    this.minutes.set(minuteMs, fleets.set(fleet, minute));
    return minute;
  }
}

function sumsOf(minute: OpenMinute, { signal, exporter }: StreamName): StreamSums {
  const known = minute.index[signal].get(exporter);
  if (known !== undefined) return known;
  if (exporter !== null && exporter !== OTHER && minute.streams.length >= MAX_STREAMS.minute)
    return sumsOf(minute, { signal, exporter: OTHER });
  const sums = { signal, exporter, items: 0, failed: 0, deliveringMs: 0, stalledMs: 0 };
  minute.index[signal].set(exporter, sums);
  minute.streams.push(sums);
  return sums;
}

function streamsOf({ atMs, sample, active }: FleetSample): StreamSums[] {
  let count = 0;
  const found = findInReport(sample).filter((it) => it.site.kind !== "processor" && hasData(it));
  return found.map(({ site: { kind, signal, id }, offered, measured: items, forMs }) => {
    const exporter = kind === "receiver" ? null : ++count <= MAX_STREAMS.report ? id : OTHER;
    const sentMs = exporter === null || items > 0 ? atMs : 1_000 * (active?.[streamKey("out", signal, id)] ?? 0);
    const stalledMs = atMs - sentMs > RECENT_DELIVERY_MS ? forMs : 0;
    return { signal, exporter, items, failed: offered - items, deliveringMs: forMs - stalledMs, stalledMs };
  });
}
