/** Turns a test's input into OTLP requests. Defaults are fixed, so that every run sends the same data. */
import { canonicalJson, decodeKey, digitsOf, isLargeInteger, isPlainMap } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import { doubleOf } from "./decimals.ts";
import { OTLP, parseJson, type Payload } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { recordsOf } from "./records.ts";
import {
  SIGNALS,
  SPAN_KINDS,
  SPAN_STATUSES,
  TEMPORALITIES,
  type Input,
  type ShortForm,
  type Signal,
} from "./test-schema.ts";
import { MILLISECOND, parseDuration, parseTime, SECOND } from "./times.ts";

const DEFAULT_TIME = parseTime("2026-01-01T00:00:00Z");
const SEVERITIES = new Map(
  Object.entries({ TRACE: 1, DEBUG: 5, INFO: 9, WARN: 13, WARNING: 13, ERROR: 17, FATAL: 21 }),
);

export function shortFormPayloads(receiver: string, input: Input, nowMs: number): Payload[] {
  const at = (time: string | undefined, seconds = 0): bigint => {
    if (time === undefined) return DEFAULT_TIME + BigInt(seconds) * SECOND;
    return time === "now" ? BigInt(nowMs) * MILLISECOND : parseTime(time);
  };
  const items = {
    logs: input.logs?.map((log) => ({ ...log, item: logOf(log, at(log.time)) })),
    spans: input.spans?.map((span, k) => ({ ...span, item: spanOf(span, at(span.time), `${k} ${receiver}`) })),
    // Processors that compute deltas drop a point that is not later than the one before.
    metrics: input.metrics?.map((it, k) => ({ ...it, item: metricOf(it, at(it.startTime), at(it.time, k + 1)) })),
  };
  return SIGNALS.flatMap((signal) => (items[signal] ? [payloadOf(signal, items[signal], input.resource)] : []));
}

type Placed = Pick<ShortForm<Signal>, "resource" | "scope"> & { item: object };

function payloadOf(signal: Signal, all: readonly Placed[], shared: Input["resource"]): Payload {
  const { resources, scopes, items } = OTLP[signal];
  const groups = Map.groupBy(all, ({ resource }) => canonicalJson({ ...shared, ...resource }));
  const list = [...groups.values()].map((group) => ({
    resource: { attributes: keyValues({ ...shared, ...group[0]?.resource }) },
    [scopes]: [...Map.groupBy(group, ({ scope }) => scope)].map(([name, members]) => ({
      scope: { name },
      [items]: members.map(({ item }) => item),
    })),
  }));
  return { signal, json: JSON.stringify({ [resources]: list }) };
}

const logOf = (log: ShortForm<"logs">, time: bigint): object => ({
  timeUnixNano: String(time),
  body: anyValue(log.body),
  severityText: log.severity,
  severityNumber: log.severityNumber ?? SEVERITIES.get(log.severity?.toUpperCase() ?? ""),
  eventName: log.eventName,
  traceId: log.traceId,
  spanId: log.spanId,
  attributes: keyValues(log.attributes),
});

const spanOf = (span: ShortForm<"spans">, start: bigint, label: string): object => ({
  name: span.name,
  kind: SPAN_KINDS.indexOf(span.kind ?? "internal"),
  status: { code: SPAN_STATUSES.indexOf(span.status ?? "unset"), message: span.statusMessage },
  traceId: span.traceId ?? idOf(span.trace ?? label),
  spanId: span.spanId ?? idOf(`span ${label}`).slice(0, 16),
  parentSpanId: span.parentSpanId,
  startTimeUnixNano: String(start),
  endTimeUnixNano: String(start + parseDuration(span.duration ?? "1ms")),
  attributes: keyValues(span.attributes),
  events: span.events?.map((it) => ({ ...it, timeUnixNano: String(start), attributes: keyValues(it.attributes) })),
});

/** Spreads labels over all bits, because samplers take the ID as their source of randomness. */
function idOf(label: string): string {
  let id = 1n;
  for (const byte of new TextEncoder().encode(label))
    id = BigInt.asUintN(128, (id ^ (id >> 64n) ^ BigInt(byte)) * 0x9e3779b97f4a7c15f39cc0605cedc835n);
  return id.toString(16).padStart(32, "0");
}

function metricOf(metric: ShortForm<"metrics">, start: bigint, time: bigint): object {
  const { name, unit, description, type = "gauge", value = 1, buckets, sum } = metric;
  const count = metric.count ?? buckets?.reduce((total, it) => total + it, 0);
  const double = doubleOf(value);
  const point = {
    timeUnixNano: String(time),
    ...((type !== "gauge" || metric.startTime !== undefined) && { startTimeUnixNano: String(start) }),
    attributes: keyValues(metric.attributes),
    ...(type === "histogram"
      ? { count, sum, explicitBounds: metric.bounds, bucketCounts: buckets }
      : { [double === undefined ? "asInt" : "asDouble"]: double ?? value }),
  };
  const data = {
    dataPoints: [point],
    ...(type !== "gauge" && { aggregationTemporality: TEMPORALITIES.indexOf(metric.temporality ?? "cumulative") }),
    ...(type === "sum" && { isMonotonic: metric.monotonic ?? true }),
  };
  return { name, unit, description, [type]: data };
}

const keyValues = (map: Record<string, unknown> = {}): object[] =>
  Object.entries(map).map(([key, value]) => ({ key: String(decodeKey(key)), value: anyValue(value) }));

function anyValue(value: unknown): object {
  if (typeof value === "string") return { stringValue: value };
  if (typeof value === "boolean") return { boolValue: value };
  if (doubleOf(value) !== undefined) return { doubleValue: doubleOf(value) };
  if (typeof value === "number") return { intValue: value };
  if (isLargeInteger(value)) return { intValue: digitsOf(value) };
  if (Array.isArray(value)) return { arrayValue: { values: value.map(anyValue) } };
  return isPlainMap(value) ? { kvlistValue: { values: keyValues(value) } } : {};
}

/** `text` is one OTLP JSON request, or one request per line as the file exporter writes them. */
export function jsonPayloads(text: string, path: Path): Payload[] {
  const requests = parseJson(text) === undefined ? text.trim().split(/\n\s*/) : [text];
  return requests.flatMap((json) => {
    if (parseJson(json) === undefined) throw new CannotTest("otlpJson is neither JSON nor JSON Lines", path);
    const found = SIGNALS.map((signal) => ({ signal, json })).filter((it) => recordsOf(it).length > 0);
    if (found.length > 0) return found;
    // A collector ignores unknown fields, and would accept the request as empty.
    const expected = "resourceLogs[].scopeLogs[].logRecords[], or the same for spans or metrics";
    throw new CannotTest(`otlpJson has a request without records. Expected ${expected}.`, path);
  });
}
