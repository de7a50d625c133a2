/** Metrics of a worker: a fixed selection of what Temporal's SDK measures, under names that do not change with the SDK. */
import type { BufferedMetricUpdate } from "@temporalio/worker";
import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from "prom-client";

type Update = (value: number, attributes: BufferedMetricUpdate["attributes"]) => void;

const WAIT_S = [0.01, 0.05, 0.25, 1, 5, 30, 120];
/** Activities that watch a wave run for up to an hour. */
const RUN_S = [0.05, 0.25, 1, 5, 30, 300, 3_600];

/** Keyed by the metric's name in the Temporal SDK. */
const METRICS: Record<string, { name: string; help: string; labelNames: string[]; buckets?: number[] }> = {
  workflow_task_schedule_to_start_latency: {
    name: "myriarch_temporal_workflow_task_wait_seconds",
    help: "Time that workflow tasks waited in Temporal for a worker (schedule to start)",
    labelNames: ["task_queue"],
    buckets: WAIT_S,
  },
  workflow_task_execution_latency: {
    name: "myriarch_temporal_workflow_task_duration_seconds",
    help: "Duration of workflow tasks",
    labelNames: ["workflow_type"],
    buckets: WAIT_S,
  },
  workflow_task_execution_failed: {
    name: "myriarch_temporal_workflow_task_failures_total",
    help: "Workflow tasks that failed",
    labelNames: ["workflow_type"],
  },
  activity_schedule_to_start_latency: {
    name: "myriarch_temporal_activity_wait_seconds",
    help: "Time that activities waited in Temporal for a worker (schedule to start)",
    labelNames: ["task_queue"],
    buckets: WAIT_S,
  },
  activity_execution_latency: {
    name: "myriarch_temporal_activity_duration_seconds",
    help: "Duration of activity attempts; watch and observe activities are long by design",
    labelNames: ["activity_type"],
    buckets: RUN_S,
  },
  activity_execution_failed: {
    name: "myriarch_temporal_activity_failures_total",
    help: "Failed activity attempts; most are retried",
    labelNames: ["activity_type"],
  },
  worker_task_slots_used: {
    name: "myriarch_temporal_slots_used",
    help: "Tasks that this worker is running",
    labelNames: ["task_queue", "worker_type"],
  },
};

/** `take` adds measurements from a `MetricsBuffer` whose durations are in seconds. */
export function createWorkerMetrics(): { registry: Registry; take: (updates: Iterable<BufferedMetricUpdate>) => void } {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, prefix: "myriarch_" });
  const known = new Map(Object.entries(METRICS).map(([name, it]) => [`temporal_${name}`, define(registry, it)]));
  return {
    registry,
    take(updates) {
      for (const { metric, value, attributes } of updates) known.get(metric.name)?.(value, attributes);
    },
  };
}

function define(registry: Registry, { buckets, ...it }: (typeof METRICS)[string]): Update {
  const options = { ...it, registers: [registry] };
  const labels = (attributes: BufferedMetricUpdate["attributes"]) =>
    Object.fromEntries(it.labelNames.map((name) => [name, String(attributes[name] ?? "")]));
  if (buckets !== undefined) {
    const histogram = new Histogram({ ...options, buckets });
    return (value, attributes) => histogram.observe(labels(attributes), value);
  }
  if (it.name.endsWith("_total")) {
    const counter = new Counter(options);
    return (value, attributes) => counter.inc(labels(attributes), value);
  }
  const gauge = new Gauge(options);
  return (value, attributes) => gauge.set(labels(attributes), value);
}
