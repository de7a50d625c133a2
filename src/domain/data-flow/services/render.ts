/** Adds the components with which a collector counts its exports by service, and sends the counts to its updater. */
import { isMap } from "../../agents/config-compare.ts";
import { isConnector, pipelinesOf, writtenPipelines } from "../../collector/config.ts";
import { COUNTING_NAME } from "../../collector/counting.ts";
import { valueAt } from "../../value-at.ts";
import { isLocalExporter } from "../components.ts";
import { SIGNALS, type Signal } from "../summary.ts";
import { SENT_AT } from "./arrivals.ts";
import { groupKey, SERVICE_LIMITS } from "./counts.ts";

/** `endpoint` is the URL of the updater's listener. */
export type Counting = { attributes: readonly string[]; endpoint: string };

type Group = { signal: Signal; exporters: string[]; pipelines: string[] };
type Section = Record<string, unknown>;

const idOf = (type: string, at?: number): string => `${type}/${COUNTING_NAME}${at === undefined ? "" : `-${at}`}`;
const copyOf = (section: unknown): Section => (isMap(section) ? { ...section } : {});
const KEPT = /^keep_keys\(resource\.attributes, \["service\.name"(.*)\]\)$/;
const ITEMS: Readonly<Record<Signal, string>> = { traces: "spans", metrics: "datapoints", logs: "logs" };

/** Returns `config` itself if it has nothing to count. */
export function withCounting<Config>(config: Config, counting: Counting): Config {
  const groups = groupsOf(config);
  if (groups.length === 0) return config;
  const copy = (section: string): Section => copyOf(valueAt(config, [section]));
  const [connectors, pipelines] = [copy("connectors"), copyOf(writtenPipelines(config))];
  const steps = stepsOf(counting);
  const processors = { ...copy("processors"), ...steps };
  for (const [at, { signal, exporters, pipelines: ends }] of groups.entries()) {
    const [count, entry] = [idOf("count", at), idOf(signal === "metrics" ? "forward" : "count", at)];
    connectors[count] = { [ITEMS[signal]]: { [signal]: { description: exporters.join(" ") } } };
    for (const id of ends) {
      const lists = copyOf(pipelines[id]);
      pipelines[id] = { ...lists, exporters: [lists["exporters"], entry].flat() };
    }
    if (entry === count) continue;
    // The connector fails on a metric without a type, and its error would reach the sender.
    processors[idOf("filter")] = { error_mode: "silent", metric_conditions: ["metric.type == METRIC_DATA_TYPE_NONE"] };
    connectors[entry] = {};
    pipelines[idOf("metrics", at)] = { receivers: [entry], processors: [idOf("filter")], exporters: [count] };
  }
  const receivers = groups.map((_, at) => idOf("count", at));
  pipelines[idOf("metrics")] = { receivers, processors: Object.keys(steps), exporters: [idOf("otlp_http")] };
  const exporters = { ...copy("exporters"), [idOf("otlp_http")]: exporterOf(counting) };
  return { ...config, processors, connectors, exporters, service: { ...copy("service"), pipelines } };
}

/** What `withCounting` was given. Undefined if the configuration does not count. */
export function countingIn(config: unknown): Counting | undefined {
  const endpoint = valueAt(config, ["exporters", idOf("otlp_http"), "endpoint"]);
  const [first] = [valueAt(config, ["processors", idOf("transform"), "metric_statements"])].flat();
  const kept = KEPT.exec(String([valueAt(first, ["statements"])].flat()[0]))?.[1];
  if (typeof endpoint !== "string" || kept === undefined) return undefined;
  return { attributes: Array.from(kept.matchAll(/"([^"]+)"/g), ([, name = ""]) => name), endpoint };
}

function groupsOf(config: unknown): Group[] {
  const ends = SIGNALS.flatMap((signal) => {
    const all = pipelinesOf(config).flatMap(({ id, ...it }) => {
      const exporters = it.exporters.filter((one) => !isConnector(config, one)).toSorted();
      // Nothing can be added to a list that a variable supplies.
      const isList = Array.isArray(valueAt(writtenPipelines(config), [id, "exporters"]));
      return it.signal === signal && isList && exporters.length > 0 ? { id, signal, exporters } : [];
    });
    const real = all.filter((it) => !it.exporters.every(isLocalExporter));
    return real.length > 0 ? real : all;
  });
  return [...Map.groupBy(ends, groupKey).values()]
    .flatMap((same) => same.slice(0, 1).map((it) => ({ ...it, pipelines: same.map(({ id }) => id) })))
    .slice(0, SERVICE_LIMITS.groups);
}

/** The batch comes first, because it keeps all later errors from the real pipelines. */
const stepsOf = ({ attributes }: Counting): Section => ({
  [idOf("batch")]: { timeout: "2s", send_batch_size: 2_000, send_batch_max_size: 2_000 },
  [idOf("transform")]: {
    error_mode: "silent",
    metric_statements: [
      {
        context: "resource",
        statements: [
          `keep_keys(resource.attributes, ${JSON.stringify(["service.name", ...attributes])})`,
          "truncate_all(resource.attributes, 512)",
          `set(resource.attributes["${SENT_AT}"], UnixMilli(Now()))`,
        ],
      },
    ],
  },
});

/** Each queued request has its own consumer, so an updater that hangs delays a shutdown by one timeout at most. */
const exporterOf = ({ endpoint }: Counting): Section => ({
  endpoint,
  compression: "none",
  timeout: "2s",
  retry_on_failure: { enabled: false },
  sending_queue: { queue_size: 8, num_consumers: 8, block_on_overflow: false },
});
