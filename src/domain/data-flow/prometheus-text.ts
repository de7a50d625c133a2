/** Reads a collector's own metrics from the Prometheus text format. */
import type { ByteCounter } from "./bytes.ts";
import { addComplaints, COMPLAINING_KINDS, MERGED_POINTS, type Complaint } from "./complaints.ts";
import type { Reading } from "./meter.ts";
import type { QueueSettings } from "./queue-settings.ts";
import type { LineQueue } from "./line-queues.ts";
import { isFull, waitsOnlyForBatch } from "./queue.ts";
import { SIGNALS, type Signal, type UnavailableReason, isCount } from "./summary.ts";
import { FLOW_LIMITS } from "./wire.ts";
import { isStatus, type Offered } from "./offered.ts";
import { isTap } from "../sampling/limits.ts";
import { hasCountingName } from "../collector/counting.ts";

/** Only series of the metrics below count toward this limit. All others are skipped without parsing. */
const MAX_SERIES = 10_000;

type Kind = "receiver" | "processor" | "exporter";
type Field =
  | "accepted"
  | "refused"
  | "incoming"
  | "outgoing"
  | "sent"
  | "failed"
  | "queueSize"
  | "queueCapacity"
  | "inFlight";
/** `signal` is absent if it comes from a label instead of the metric's name. */
type Metric = { kind: Kind; field: Field; signal?: Signal };

const ITEMS: Readonly<Record<Signal, string>> = { traces: "spans", metrics: "metric_points", logs: "log_records" };

const perSignal = (kind: Kind, name: string, field: Field): [string, Metric][] =>
  SIGNALS.map((signal) => [`${kind}_${name}_${ITEMS[signal]}`, { kind, field, signal }]);

const METRICS = new Map<string, Metric>([
  ...perSignal("receiver", "accepted", "accepted"),
  ...perSignal("receiver", "refused", "refused"),
  ...perSignal("receiver", "failed", "refused"),
  ...perSignal("exporter", "sent", "sent"),
  ...perSignal("exporter", "send_failed", "failed"),
  ...perSignal("exporter", "enqueue_failed", "refused"),
  ["exporter_queue_size", { kind: "exporter", field: "queueSize" }],
  ["exporter_queue_capacity", { kind: "exporter", field: "queueCapacity" }],
  ["exporter_in_flight_requests", { kind: "exporter", field: "inFlight" }],
  ["processor_incoming_items", { kind: "processor", field: "incoming" }],
  ["processor_outgoing_items", { kind: "processor", field: "outgoing" }],
]);

/** Whether a name has a unit or `_total` depends on the collector's version and on the reader's settings. */
const SERIES = new RegExp(
  `^otelcol_(${[...METRICS.keys(), "process_uptime", "process_memory_rss"].join("|")})` +
    String.raw`(?:_seconds|_bytes)?(?:_total)?(?:\{(.{0,8192})\})? (\S{1,32})(?: -?\d{1,20})?$`,
  "gm",
);
/**
 * Only the sums of these histograms are read. Up to collector 0.158, `queue_batch_send_size` measured the data that
 * entered the queue. Later versions use `enqueue_size` for that, and the old name for batches that leave the queue.
 */
const [ENQUEUED, OLD_ENQUEUED] = ["enqueue_size", "queue_batch_send_size"];
const BYTE_SERIES = new RegExp(
  String.raw`^otelcol_exporter_(${ENQUEUED}|${OLD_ENQUEUED})(?:_bytes){1,2}_sum\{(.{0,8192})\} (\S{1,32})(?: -?\d{1,20})?$`,
  "gm",
);
const [RECEIVED, EVICTED] = ["new_trace_id_received", "sampling_trace_dropped_too_early"];
const OFFERED_SERIES = new RegExp(
  `^(?:otelcol_processor_tail_sampling_(${RECEIVED}|${EVICTED})(?:_total)?` +
    "|(?:http_server_request|rpc_server_call)_duration(?:_seconds)?_count)" +
    String.raw`(?:\{(.{0,8192})\})? (\S{1,32})(?: -?\d{1,20})?$`,
  "gm",
);
const [STATSD_LINES, TRANSLATED] = [
  "receiver_received_statsd_metrics",
  "exporter_prometheusremotewrite_translated_time_series",
];
/** A counter of any component whose name speaks of failures, with the series that follow its type. */
const FAILURE_COUNTER = new RegExp(
  String.raw`^# TYPE otelcol_(\w{0,60}_(?:fail|error)\w{0,40}?|${STATSD_LINES}|${TRANSLATED})(?:_total)? counter\n((?:otelcol_.*\n){1,1000})`,
  "gm",
);
const ANY_SERIES = /^\w+(?:\{(.{0,8192})\})? (\S{1,32})/gm;
const LABEL = /("[^"]*"|\w+)="((?:[^"\\]|\\.)*)",?/gy;

type IsAdded = (id: string) => boolean;
type Counts = { kind: Kind; id: string; signal: Signal } & Partial<Record<Field, number>>;

/** Adds up the series of a component that differ in other labels, such as the transport. See `TimedReading`. */
export function parseMetrics(
  text: string,
  queues?: QueueSettings,
  mayCount = true,
): Reading | { unavailable: UnavailableReason } {
  const isAdded: IsAdded = (id) => isTap(id) || (mayCount && hasCountingName(id));
  const components = new Map<string, Counts>();
  const process = new Map<string, number>();
  let series = 0;
  for (const [, name = "", labels = "", written] of text.matchAll(SERIES)) {
    const value = Number(written);
    if (!(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) return { unavailable: "unreadable" };
    const metric = METRICS.get(name);
    if (metric === undefined) process.set(name, value);
    else add(components, metric, labels, Math.round(value), isAdded);
    if (++series > MAX_SERIES || components.size > FLOW_LIMITS.components) return { unavailable: "too_large" };
  }
  // Without the uptime, a restart cannot be distinguished from a drop in traffic.
  const uptime = process.get("process_uptime");
  if (uptime === undefined) return { unavailable: "unreadable" };
  const memory = process.get("process_memory_rss");
  const memoryBytes = memory === undefined ? null : Math.round(memory);
  const reading = { uptimeMs: Math.round(uptime * 1_000), memoryBytes, ...byKind([...components.values()], queues) };
  const byteCounters = byteCountersIn(text, new Set(reading.exporters.map(({ id }) => id)));
  const offered = offeredIn(text);
  const failures = failuresIn(text, components, isAdded);
  const lineQueues = lineQueuesIn(components, queues);
  return {
    ...reading,
    ...(byteCounters.length > 0 && { byteCounters }),
    ...(offered && { offered }),
    ...(failures.length > 0 && { failures }),
    ...(lineQueues.length > 0 && { lineQueues }),
  };
}

const lineQueuesIn = (components: ReadonlyMap<string, Counts>, queues: QueueSettings | undefined): LineQueue[] =>
  (queues?.lineFeeds ?? []).map((it) => {
    const { refused = 0, queueSize = 0, queueCapacity = 0 } = components.get(`exporter logs ${it.id}`) ?? {};
    return { ...it, isFull: isFull({ queueSize, queueCapacity }), refused };
  });

/** The failure counters that are not already part of a component's counts. */
function failuresIn(text: string, components: ReadonlyMap<string, Counts>, isAdded: IsAdded): Complaint[] {
  const found: Complaint[] = [];
  for (const [, key = "", series = ""] of text.matchAll(FAILURE_COUNTER)) {
    if (METRICS.has(key) || found.length > MAX_SERIES) continue;
    for (const [, labelText = "", written] of series.matchAll(ANY_SERIES)) {
      const [labels, count] = [labelsOf(labelText), Number(written)];
      const kind = COMPLAINING_KINDS.find((it) => labels.get(it)) ?? "collector";
      const id = printable(labels.get(kind) || kind);
      const isFailure = key !== STATSD_LINES || labels.get("parse_success") === "false";
      if (isFailure && isCount(count) && count > 0 && !isAdded(id))
        found.push({ kind, id, type: "counter", key, count });
    }
  }
  return addComplaints(found).map((it) => {
    if (it.key !== TRANSLATED) return it;
    const points = components.get(`exporter metrics ${it.id}`)?.sent ?? 0;
    return { ...it, key: MERGED_POINTS, count: Math.max(0, points - it.count) };
  });
}

/** A collector publishes the statuses only at the level `detailed`. They do not name the receiver. */
function offeredIn(text: string): Offered | undefined {
  const requests = new Map<string, number>();
  const traces = new Map<string, number>();
  let series = 0;
  for (const [, name, labelText = "", written] of text.matchAll(OFFERED_SERIES)) {
    if (++series > MAX_SERIES) return undefined;
    const labels = labelsOf(labelText);
    // Health checks and scrapes are no senders.
    const posted = labels.get("http_request_method") === "POST" ? labels.get("http_response_status_code") : undefined;
    const status = posted ?? labels.get("rpc_response_status_code");
    const [counts, key] = name === undefined ? [requests, isStatus(status) ? status : undefined] : [traces, name];
    const count = Number(written);
    if (key !== undefined && isCount(count)) counts.set(key, (counts.get(key) ?? 0) + count);
  }
  if (requests.size + traces.size === 0) return undefined;
  return {
    requests: requests.size === 0 ? undefined : Object.fromEntries(requests),
    traces: traces.size === 0 ? undefined : { received: traces.get(RECEIVED) ?? 0, evicted: traces.get(EVICTED) ?? 0 },
  };
}

/**
 * Bytes are optional, so an invalid value discards only that exporter's byte count. An exporter that cannot measure
 * records -1.
 */
function byteCountersIn(text: string, exporters: ReadonlySet<string>): ByteCounter[] {
  const counters = new Map<string, ByteCounter>();
  let series = 0;
  for (const [, metric = "", labels = "", written] of text.matchAll(BYTE_SERIES)) {
    if (++series > MAX_SERIES) return [];
    const id = printable(labelsOf(labels).get("exporter") ?? "");
    const key = `${metric} ${id}`;
    if (exporters.has(id)) counters.set(key, { id, metric, total: (counters.get(key)?.total ?? 0) + Number(written) });
  }
  const all = [...counters.values()];
  const metric = all.some((it) => it.metric === ENQUEUED) ? ENQUEUED : OLD_ENQUEUED;
  return all.filter((it) => it.metric === metric && isCount(it.total) && it.total > 0);
}

const labelsOf = (text: string): Map<string | undefined, string | undefined> =>
  new Map(Array.from(text.matchAll(LABEL), ([, name, value]) => [name, value]));

function add(
  components: Map<string, Counts>,
  metric: Metric,
  labelText: string,
  value: number,
  isAdded: IsAdded,
): void {
  const { kind, field } = metric;
  const labels = labelsOf(labelText);
  const labeled = labels.get("data_type") ?? labels.get("otel_signal") ?? labels.get('"otel.signal"');
  const signal = metric.signal ?? SIGNALS.find((known) => known === labeled);
  const id = printable(labels.get(kind) ?? "");
  if (signal === undefined || id === "" || isAdded(id)) return;
  const key = `${kind} ${signal} ${id}`;
  const counts = components.get(key) ?? { kind, id, signal };
  counts[field] = (counts[field] ?? 0) + value;
  components.set(key, counts);
}

const printable = (label: string): string =>
  label
    .replaceAll(/\\(["\\])/g, "$1")
    .slice(0, FLOW_LIMITS.idChars)
    .replaceAll(/[\p{C}\p{Z}]/gu, "_");

function byKind(
  all: readonly Counts[],
  queues?: QueueSettings,
): Pick<Reading, "receivers" | "processors" | "exporters"> {
  const of = (kind: Kind): Counts[] => all.filter((it) => it.kind === kind);
  return {
    receivers: of("receiver").map(({ id, signal, accepted = 0, refused = 0 }) => ({ id, signal, accepted, refused })),
    processors: of("processor").map(({ id, signal, incoming = 0, outgoing = 0 }) => ({
      id,
      signal,
      incoming,
      outgoing,
    })),
    exporters: of("exporter").map(
      ({ id, signal, sent = 0, failed = 0, refused = 0, queueSize = 0, queueCapacity = 0, inFlight }) => {
        const it = { id, signal, sent, failed: failed + refused, queueSize, queueCapacity };
        return waitsOnlyForBatch(it, queues?.batching.get(id) ?? 0, inFlight) ? { ...it, isBatching: true } : it;
      },
    ),
  };
}
