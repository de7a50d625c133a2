/** Starts the tracing and worker metrics that the `telemetry` section enables. */
import type { Logger } from "pino";
import { serveMetrics } from "../api/observe/metrics.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { RecordWork } from "../domain/trace.ts";
import { commitOf } from "../store/views/commit-of.ts";
import type { Pool } from "../store/database.ts";
import { createWorkerMetrics } from "../telemetry/worker-metrics.ts";
import type { Ending, Role } from "./supervise.ts";

type Process = { log: Logger; onEnd: Ending["onEnd"] };

/** The buffer drops measurements when it is full, so it is emptied whether or not anybody scrapes. */
const EMPTY_BUFFER_MS = 1_000;

/** Undefined without `telemetry.otlpEndpoint`; the SDK is not loaded then. */
export async function startTracing(
  { telemetry: { otlpEndpoint: endpoint } }: ServerSettings,
  role: Role,
  { pool, log, onEnd }: Process & { pool: Pool },
): Promise<RecordWork | undefined> {
  if (endpoint === undefined) return undefined;
  const { exportSpans } = await import("../telemetry/export-spans.ts");
  const spans = exportSpans({ endpoint, service: `myriarchd-${role}`, commitOf: (it) => commitOf(pool, it), log });
  onEnd(spans.close);
  return spans.record;
}

/** Installs Temporal's runtime with our log, and serves its metrics if `telemetry.workerMetricsListen` is set. */
export async function startRuntime({ telemetry }: ServerSettings, { log, onEnd }: Process): Promise<void> {
  const { MetricsBuffer, Runtime } = await import("@temporalio/worker"); // lazy, because the API does not need it
  const listen = telemetry.workerMetricsListen;
  const buffer = new MetricsBuffer({ useSecondsForDurations: true, maxBufferSize: 100_000 });
  Runtime.install({
    logger: bridge(log),
    telemetryOptions: { logging: { forward: {}, filter: "WARN" }, ...(listen && { metrics: { buffer } }) },
    // We handle signals ourselves. The SDK would stop the workers at once, before staged archives are replicated.
    shutdownSignals: [],
  });
  if (listen === undefined) return;
  const { registry, take } = createWorkerMetrics();
  const timer = setInterval(() => take(buffer.retrieveUpdates()), EMPTY_BUFFER_MS);
  onEnd(() => clearInterval(timer));
  const metrics = { contentType: registry.contentType, read: () => registry.metrics() };
  const served = await serveMetrics(metrics, listen, (err) => log.warn({ err }, "failed to read metrics"));
  onEnd(served.close);
  log.info({ metrics: served.url }, "serving metrics");
}

/** The SDK warns about each worker that runs only activities, as two of ours do on purpose. */
const ACTIVITIES_ONLY = "No workflows registered";

const bridge = (log: Logger) => ({
  log: (level: string, message: string, meta: object = {}) => log[levelOf(level)](meta, message),
  trace: (message: string, meta: object = {}) => log.trace(meta, message),
  debug: (message: string, meta: object = {}) => log.debug(meta, message),
  info: (message: string, meta: object = {}) => log.info(meta, message),
  warn: (message: string, meta: object = {}) =>
    log[message.startsWith(ACTIVITIES_ONLY) ? "debug" : "warn"](meta, message),
  error: (message: string, meta: object = {}) => log.error(meta, message),
});
const levelOf = (level: string): "trace" | "debug" | "info" | "warn" | "error" => {
  const lower = level.toLowerCase();
  return lower === "trace" || lower === "debug" || lower === "warn" || lower === "error" ? lower : "info";
};
