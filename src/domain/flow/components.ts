/** What a component's settings say about its counters: when they move, and whether they prove a delivery. */
import { isMap } from "../agents/config-compare.ts";
import { parseDuration } from "../gitops/duration.ts";
import { valueAt } from "../value-at.ts";

/** Without underscores, because upstream renames `hostmetrics` to `host_metrics` and so on. */
export const typeOf = (id: string): string => (id.split("/")[0] ?? "").replaceAll("_", "");

const MINUTE_MS = 60_000;

/** Undefined if it is not set. A variable's value is unknown here, so its default or a minute stands for it. */
function durationAt(settings: unknown, ...path: string[]): number | undefined {
  const text = valueAt(settings, path);
  if (typeof text !== "string") return undefined;
  return parseDuration(/^\$\{[^}]*:-([^}]*)\}$/.exec(text)?.[1] ?? text) ?? MINUTE_MS;
}

const SCRAPES_EACH_MINUTE = new Set(["hostmetrics", "httpcheck", "filestats", "mongodb", "windowsperfcounters"]);

/** The times between two scrapes, for each job. 0: the receiver is not known to scrape. */
export function scrapeIntervalsMs(id: string, settings: unknown): number[] {
  if (typeOf(id) !== "prometheus")
    return [durationAt(settings, "collection_interval") ?? (SCRAPES_EACH_MINUTE.has(typeOf(id)) ? MINUTE_MS : 0)];
  const globalMs = durationAt(settings, "config", "global", "scrape_interval") ?? MINUTE_MS;
  const jobs = valueAt(settings, ["config", "scrape_configs"]);
  if (!Array.isArray(jobs) || jobs.length === 0) return [globalMs];
  return jobs.map((job) => durationAt(job, "scrape_interval") ?? globalMs);
}

/** The setting for how long a processor or connector holds data, and its default. */
const BUFFERS = new Map<string, [string, number]>([
  ["batch", ["timeout", 200]],
  ["tailsampling", ["decision_wait", 30_000]],
  ["groupbytrace", ["wait_duration", 1_000]],
  ["interval", ["interval", MINUTE_MS]],
  ["logdedup", ["interval", 10_000]],
  ["spanmetrics", ["metrics_flush_interval", MINUTE_MS]],
  ["servicegraph", ["metrics_flush_interval", MINUTE_MS]],
]);

export function bufferMs(id: string, settings: unknown): number {
  const buffer = BUFFERS.get(typeOf(id));
  return buffer === undefined ? 0 : (durationAt(settings, buffer[0]) ?? buffer[1]);
}

/** How long data may wait in an exporter's queue for its batch. */
export const queueFlushMs = (settings: unknown): number =>
  durationAt(settings, "sending_queue", "batch", "flush_timeout") ??
  durationAt(settings, "batcher", "flush_timeout") ??
  0;

/** Whether a processor drops the first point of each series after a start. */
export const warmsUp = (id: string): boolean => ["cumulativetodelta", "metricstarttime"].includes(typeOf(id));

/** Whether a processor's or connector's output has delta metrics. `hadDeltas`: whether its input has. */
export function leavesDeltas(id: string, settings: unknown, hadDeltas: boolean): boolean {
  if (typeOf(id) === "deltatocumulative") return false;
  return (
    hadDeltas ||
    ["cumulativetodelta", "count", "sum"].includes(typeOf(id)) ||
    valueAt(settings, ["aggregation_temporality"]) === "AGGREGATION_TEMPORALITY_DELTA"
  );
}

/** Whether a processor chooses which items pass. */
export const selects = (id: string): boolean => /filter|sampl/.test(typeOf(id));

/** Why an exporter's counters do not prove that a backend got the data. Null: they do. */
export function whyBlind(id: string, settings: unknown, hasDeltas = false): string | null {
  const type = typeOf(id);
  if (type === "prometheusremotewrite" && hasDeltas) return `${id} drops delta metrics and counts them as sent`;
  if (type === "prometheus") return `${id} counts data as sent even if nothing scrapes it`;
  if (type === "loadbalancing" && valueAt(settings, ["protocol", "otlp", "sending_queue", "enabled"]) !== false)
    return `${id} counts data as sent when it enters an internal queue`;
  if (type === "prometheusremotewrite" && isMap(valueAt(settings, ["wal"])))
    return `${id} counts data as sent when it is in the write-ahead log`;
  return null;
}

/** Settings that change the timing, but not where data comes from or goes. */
const TUNING = new Set([
  "collection_interval",
  "initial_delay",
  "max_batch_size_bytes",
  "metric_expiration",
  "poll_interval",
  "remote_write_queue",
  "retry_on_failure",
  "scrape_interval",
  "sending_queue",
  "timeout",
]);

/** Equal for two components that have the same source or destination and the same credentials. */
export const connectionOf = (id: string, settings: unknown, extensions: unknown): string =>
  JSON.stringify([typeOf(id), settings ?? {}], (key, value: unknown) => {
    if (TUNING.has(key)) return undefined;
    if (key === "authenticator" && typeof value === "string") return JSON.stringify(valueAt(extensions, [value]));
    return isMap(value) ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))) : value;
  });
