/**
 * Follows a fleet's signals and exporters minute by minute, and finds those that have stopped. Only minutes with reports
 * count, so an outage of the server or the loss of its reports neither starts nor ends a loss.
 */
import { failingShare } from "../rules/groups.ts";
import { SIGNALS, type Signal } from "../summary.ts";
import { keyOf, MINUTE_MS, OTHER, type MinuteSums, type StreamName, type StreamSums } from "./minute-sums.ts";

const DAY_MINUTES = 1_440;
export const WATCH = {
  /**
   * How many of a fleet's exporters are watched and charted by name. An exporter counts once for each of its signals.
   */
  maxExporters: 20,
  /** One report overlaps two clock minutes, so four failing minutes take three reports. */
  failingMinutes: 4,
  /** A silence is never a loss until the stream has had traffic in this many minutes. */
  usualAfterMinutes: 15,
  minQuietMinutes: 5,
  /** A silence is unusual once it is this many times longer than the stream's usual pause. */
  pauseFactor: 4,
  /** Covers two weekends. */
  pauseKeptMs: 15 * DAY_MINUTES * MINUTE_MS,
  /** A stream that stays silent for this long counts as intentionally stopped. */
  forgetMinutes: 7 * DAY_MINUTES,
  /** When `maxExporters` is reached, a new exporter can replace one that has had no data for this long. */
  replaceAfterMs: 60 * MINUTE_MS,
} as const;

export type Stream = StreamName & {
  /** The stream's series number in the throughput history. */
  series: number;
  /** The latest minute with data. */
  usedMs: number;
  activeMinutes: number;
  quietMinutes: number;
  /** The three longest recent pauses, longest first. */
  pauses: { endMs: number; minutes: number }[];
  /** The failing minutes since the stream last delivered. Null if it is not failing. */
  failing: { sinceMs: number; minutes: number; share?: number } | null;
};

export const LOSS_KINDS = ["failing", "not_sending", "not_receiving", "collectors_down"] as const;
/** `share`: how much of the fleet is affected, if that is not all of it. */
export type Loss = StreamName & { kind: (typeof LOSS_KINDS)[number]; sinceMs: number; share?: number | undefined };

/** A series number encodes its signal, so history stays readable after its exporter's name is forgotten. */
export const receivedSeries = (signal: Signal): number => SIGNALS.indexOf(signal);
export const otherSeries = (signal: Signal): number => SIGNALS.length + SIGNALS.indexOf(signal);
export const signalOfSeries = (series: number): Signal => SIGNALS[series % SIGNALS.length] ?? "traces";

const UNWATCHED = { activeMinutes: 0, quietMinutes: 0, pauses: [], failing: null };

/** Keeps the name for the chart, and drops what is known about its traffic. */
export const retire = (stream: Stream): Stream => ({ ...stream, ...UNWATCHED });

export function observeMinute(streams: readonly Stream[], { minuteMs, streams: sums }: MinuteSums): Stream[] {
  const byKey = new Map(sums.map((it) => [keyOf(it), it]));
  let all = streams.map((it) => observe(it, byKey.get(keyOf(it)), minuteMs));
  const known = new Set(all.map(keyOf));
  const added = sums.filter((it) => it.exporter !== OTHER && !known.has(keyOf(it)));
  for (const it of added.toSorted((a, b) => b.deliveringMs + b.stalledMs - a.deliveringMs - a.stalledMs)) {
    const { signal, exporter } = it;
    const others = exporter === null ? all : makeRoom(all, minuteMs);
    if (others === undefined) continue;
    // The newest exporter is replaced only by one with a higher number, so no number is used twice.
    const row = 1 + Math.max(1, ...all.map(({ series }) => Math.floor(series / SIGNALS.length)));
    const series = receivedSeries(signal) + (exporter === null ? 0 : row * SIGNALS.length);
    all = [...others, observe({ signal, exporter, series, usedMs: minuteMs, ...UNWATCHED }, it, minuteMs)];
  }
  return all;
}

/** Evicts the longest-idle exporter if the limit is reached. Undefined if none can be evicted. */
function makeRoom(streams: readonly Stream[], nowMs: number): readonly Stream[] | undefined {
  const exporters = streams.filter(({ exporter }) => exporter !== null);
  if (exporters.length < WATCH.maxExporters) return streams;
  const [oldest] = exporters
    .filter((it) => nowMs - it.usedMs >= WATCH.replaceAfterMs && lossOf(it) === undefined)
    .toSorted((a, b) => a.usedMs - b.usedMs);
  return oldest && streams.filter((it) => it !== oldest);
}

function observe(stream: Stream, sums: StreamSums | undefined, minuteMs: number): Stream {
  if (sums === undefined) {
    const quiet = { ...stream, quietMinutes: stream.quietMinutes + 1 };
    return quiet.quietMinutes > quietLimit(quiet) + WATCH.forgetMinutes ? retire(quiet) : quiet;
  }
  const share = stream.exporter === null ? undefined : failingShare(sums);
  const ended =
    stream.quietMinutes > 0 && stream.activeMinutes > 0 ? [{ endMs: minuteMs, minutes: stream.quietMinutes }] : [];
  const { sinceMs = minuteMs, minutes = 0 } = stream.failing ?? {};
  return {
    ...stream,
    usedMs: minuteMs,
    activeMinutes: stream.activeMinutes + 1,
    quietMinutes: 0,
    pauses: [...ended, ...stream.pauses]
      .filter(({ endMs }) => minuteMs - endMs < WATCH.pauseKeptMs)
      .toSorted((a, b) => b.minutes - a.minutes)
      .slice(0, 3),
    failing: share === undefined ? null : { sinceMs, minutes: minutes + 1, ...(share < 1 && { share }) },
  };
}

/** The second longest pause counts, so that one outage does not hide the next. */
const quietLimit = ({ pauses }: Stream): number =>
  Math.max(WATCH.minQuietMinutes, WATCH.pauseFactor * (pauses[1]?.minutes ?? 0));

export function lossOf(stream: Stream): Loss | undefined {
  const { signal, exporter, failing, activeMinutes, quietMinutes, usedMs } = stream;
  if (failing !== null && failing.minutes >= WATCH.failingMinutes)
    return { kind: "failing", signal, exporter, sinceMs: failing.sinceMs, share: failing.share };
  if (activeMinutes < WATCH.usualAfterMinutes || quietMinutes < quietLimit(stream)) return undefined;
  return { kind: exporter === null ? "not_receiving" : "not_sending", signal, exporter, sinceMs: usedMs + MINUTE_MS };
}

/** The signals that arrived as usual when the fleet's reports ended. */
export const usualSignals = (streams: readonly Stream[]): Signal[] =>
  streams.flatMap((it) =>
    it.exporter === null && it.activeMinutes >= WATCH.usualAfterMinutes && it.quietMinutes < quietLimit(it)
      ? it.signal
      : [],
  );

/** An exporter that went silent together with its signal's receivers is not reported as a separate loss. */
export function findLosses(streams: readonly Stream[]): Loss[] {
  const losses = streams.flatMap((it) => lossOf(it) ?? []);
  const isStarved = ({ kind, signal, sinceMs }: Loss): boolean =>
    kind === "not_sending" &&
    losses.some((it) => it.kind === "not_receiving" && it.signal === signal && it.sinceMs <= sinceMs + MINUTE_MS);
  return losses.filter((it) => !isStarved(it));
}
