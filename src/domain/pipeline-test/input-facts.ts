/** Measures the input that reaches a component. Each measurement is computed lazily, at most once. */
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { mapsAt, OTLP, parseJson, type Payload } from "./otlp.ts";
import type { Signal } from "./test-schema.ts";

/** An SDK sends a span when it ends, so end times stand for arrival times. */
type SpanFacts = {
  spans: number;
  traces: number;
  bytes: number;
  /**
   * Time from the first span's end to the last one's. The next two fields are the longest such time within one trace,
   * and the longest time from the end of a trace's root to its last end.
   */
  spreadMs: number;
  traceSpreadMs: number;
  afterRootMs: number;
};
export type InputFacts = { spans: () => SpanFacts; pointGapMs: () => number };

export function inputFacts(payloads: () => readonly Payload[]): InputFacts {
  let spans: SpanFacts | undefined;
  let gap: number | undefined;
  return {
    spans: () => (spans ??= spanFacts(payloads())),
    pointGapMs: () => (gap ??= pointGapMs(payloads())),
  };
}

function itemsOf(payloads: readonly Payload[], signal: Signal): PlainMap[] {
  const { resources, scopes, items } = OTLP[signal];
  return payloads
    .filter((it) => it.signal === signal)
    .flatMap(({ json }) => mapsAt(parseJson(json), resources))
    .flatMap((resource) => mapsAt(resource, scopes))
    .flatMap((scope) => mapsAt(scope, items));
}

const millisAt = (item: PlainMap, key: string): number => Math.round(Number(item[key]) / 1e6);
const endsOf = (spans: readonly PlainMap[]): number[] => spans.map((it) => millisAt(it, "endTimeUnixNano"));
/** Zero for no numbers. Missing times are skipped. */
const largest = (numbers: readonly number[]): number => numbers.reduce((max, it) => (it > max ? it : max), 0);
const earliest = (times: readonly number[]): number =>
  times.reduce((min, it) => (it > 0 && it < min ? it : min), Number.POSITIVE_INFINITY);
const spreadOf = (times: readonly number[]): number => Math.max(0, largest(times) - earliest(times));

function spanFacts(payloads: readonly Payload[]): SpanFacts {
  const spans = itemsOf(payloads, "spans");
  const traces = [...Map.groupBy(spans, (it) => it["traceId"]).values()];
  const afterRoot = (trace: PlainMap[]): number =>
    largest(endsOf(trace)) - earliest(endsOf(trace.filter((it) => !it["parentSpanId"])));
  return {
    spans: spans.length,
    traces: traces.length,
    bytes: payloads.reduce((sum, it) => sum + (it.signal === "spans" ? it.json.length : 0), 0),
    spreadMs: spreadOf(endsOf(spans)),
    traceSpreadMs: largest(traces.map((it) => spreadOf(endsOf(it)))),
    afterRootMs: largest(traces.map(afterRoot)),
  };
}

/** The longest time between two consecutive points of one metric. */
function pointGapMs(payloads: readonly Payload[]): number {
  const byName = Map.groupBy(itemsOf(payloads, "metrics"), (it) => it["name"]);
  const gaps = [...byName.values()].flatMap((metrics) => {
    const points = metrics.flatMap((it) => Object.values(it).flatMap((data) => mapsAt(data, "dataPoints")));
    const times = points.map((it) => millisAt(it, "timeUnixNano")).filter((it) => it > 0);
    return [...Float64Array.from(times).toSorted()].map((time, k, sorted) => time - (sorted[k - 1] ?? time));
  });
  return largest(gaps);
}
