/**
 * Hosts before a change, and the parts of their configurations. scenario.ts describes the types and the options.
 * - Start from `plain` (one local receiver), `gateway` (HTTP and gRPC, open to other machines) or a constant below.
 * - `variant` edits a base's configuration. `withSources` and `idle` keep the configuration and replace the traffic.
 * - `use`, `beforeBatch` and the constants such as `DETAILED` are edits, for `variant` or as a scenario's change.
 * - The backend is at `PORTS.http`, `PORTS.alternate` and `PORTS.grpc`, and a second vendor at `PORTS.archive`. Nothing
 *   listens at `PORTS.closed`. The backend answers 401 without one of `TOKENS`, and 404 at an unknown path. The header
 *   `x-tenant` makes it reject 40% (`trial`) or all (`unknown`) of the items by partial success.
 * - The collector's components are listed in test/interop/peers/collector-pipelines, in main.go and scorecard.go.
 */
import { PORTS, TOKENS } from "../backend.ts";
import { bursty, even, periodic, sparse } from "../patterns.ts";
import { variant, type Base, type Config, type Source } from "../scenario.ts";

export const address = (port: number): string => `127.0.0.1:${port}`;
export const url = (port: number, path = ""): string => `http://${address(port)}${path}`;
export const otlpIn = (port: number): Config => ({ protocols: { http: { endpoint: address(port) } } });
export const httpOut = (port: number, path = ""): Config => ({
  endpoint: url(port, path),
  headers: { authorization: TOKENS.current },
});
export const GRPC_OUT = { tls: { insecure: true }, headers: { authorization: TOKENS.current } };
export const LIMITER = { check_interval: "1s", limit_mib: 512 };

/** Makes these the only components of a kind, and puts them into the signal's pipeline. */
export const use = (signal: string, kind: "receivers" | "processors" | "exporters", components: Config): Config => ({
  [kind]: components,
  [`service.pipelines.${signal}.${kind}`]: Object.keys(components),
});
export const beforeBatch = (signal: string, processors: Config): Config =>
  use(signal, "processors", { ...processors, batch: {} });
export const keepService = (name: string): Config => ({
  name,
  type: "string_attribute",
  string_attribute: { key: "service.name", values: [name] },
});

/** One pipeline from OTLP through the batch processor to OTLP/HTTP. */
export const plain = (signal: string, traffic: Base["traffic"], ...sources: Source[]): Base => ({
  traffic,
  sources,
  config: {
    receivers: { otlp: otlpIn(4318) },
    processors: { batch: {} },
    exporters: { otlp_http: httpOut(PORTS.http) },
    service: {
      telemetry: {
        logs: { encoding: "json" },
        metrics: { readers: [{ pull: { exporter: { prometheus: { host: "127.0.0.1", port: 8888 } } } }] },
      },
      pipelines: { [signal]: { receivers: ["otlp"], processors: ["batch"], exporters: ["otlp_http"] } },
    },
  },
});

export const spans = (stream: string, pattern: Source["pattern"], rest: Partial<Source> = {}): Source => ({
  stream,
  kind: "spans",
  pattern,
  ...rest,
});

export const logs = (stream: string, pattern: Source["pattern"], rest: Partial<Source> = {}): Source => ({
  stream,
  kind: "logs",
  pattern,
  ...rest,
});

/** An OTLP receiver with both protocols. Remote senders and pools reach it only at 0.0.0.0. */
export const otlpAt = (host: "0.0.0.0" | "localhost"): Config => ({
  protocols: { grpc: { endpoint: `${host}:4317` }, http: { endpoint: `${host}:4318` } },
});
/** A collector publishes its exporters' bytes only at this level. */
export const DETAILED = { "service.telemetry.metrics.level": "detailed" };
/** The pipeline of `plain`, for a further signal. */
export const PIPELINE = { receivers: ["otlp"], processors: ["batch"], exporters: ["otlp_http"] };
export const ARCHIVE_OUT = { "otlp_http/archive": httpOut(PORTS.archive) };

/** Like `plain`, but with `otlpAt("0.0.0.0")` and `DETAILED`. It also serves as the base of a pool. */
export const gateway = (signal: string, traffic: Base["traffic"], ...sources: Source[]): Base =>
  variant(plain(signal, traffic, ...sources), { ...DETAILED, "receivers.otlp": otlpAt("0.0.0.0") });

/**
 * The same configuration with other traffic, for `idleCanary` and `controls`. Reuse the returned object, because
 * scenarios share comparison hosts by object identity.
 */
export const withSources = (base: Base, ...sources: Source[]): Base => ({ ...base, sources });
/** No senders. The host still has host metrics if its configuration scrapes them. */
export const idle = (base: Base): Base => withSources(base);

/** Sends the signal to the main backend and to the second vendor. All sources of the base must be of that signal. */
export const withArchive = (signal: string, base: Base): Base =>
  variant(base, use(signal, "exporters", { otlp_http: httpOut(PORTS.http), ...ARCHIVE_OUT }), {
    sources: base.sources.map((it) => ({ ...it, arrivesAs: [it.stream, `${it.stream}@archive`] })),
  });

/** Four services with 100 spans per second. 40% come from other machines, and 15% over gRPC. */
export const SERVICES = gateway(
  "traces",
  "even",
  spans("checkout", even(35)),
  spans("cart", even(25)),
  spans("billing", even(25), { isRemote: true }),
  spans("search", even(15), { isRemote: true, protocol: "grpc" }),
);

export const EVEN = plain("traces", "even", spans("checkout", even(100)));
export const BURSTY = plain("traces", "bursty", spans("checkout", bursty(5, 200)));
export const SPARSE = plain("logs", "sparse", { stream: "audit", kind: "logs", pattern: sparse(30) });
export const GAUGES = plain("metrics", "even", { stream: "shop", kind: "gauges", pattern: periodic(100, 10) });

export const HOST_METRICS = { scrapers: { cpu: {}, memory: {}, load: {} } };
export const SCRAPED = variant(
  plain("metrics", "scraped"),
  use("metrics", "receivers", { host_metrics: HOST_METRICS }),
);

/** Host metrics, and the OTLP logs of two services. `idle(AGENT)` has host metrics only. */
export const AGENT = variant(gateway("logs", "even", logs("app", even(20)), logs("audit", even(5))), {
  "receivers.host_metrics": HOST_METRICS,
  "service.pipelines.metrics": { ...PIPELINE, receivers: ["host_metrics"] },
});

export const TWO_RECEIVERS = variant(
  plain("traces", "even", spans("checkout", even(60)), spans("billing", even(40), { port: 4328 })),
  use("traces", "receivers", { otlp: otlpIn(4318), "otlp/legacy": otlpIn(4328) }),
);

export const FILTERED = variant(
  plain("traces", "bursty", spans("checkout", bursty(10, 150)), spans("health", even(10), { arrivesAs: [] })),
  beforeBatch("traces", { filter: { traces: { span: ['IsMatch(name, "^health")'] } } }),
);

export const TAIL_SAMPLED = variant(
  plain("traces", "even", spans("checkout", even(20)), spans("browse", even(40), { arrivesAs: [] })),
  beforeBatch("traces", { tail_sampling: { policies: [keepService("checkout")] } }),
);

/** Each instance reports once per interval, at its own second. */
export const deltas = (intervalSeconds: number): Base =>
  variant(
    plain("metrics", "even", {
      stream: "shop",
      kind: "counters",
      pattern: periodic(20, 1),
      instances: intervalSeconds,
    }),
    beforeBatch("metrics", { cumulative_to_delta: {} }),
  );

/** Span metrics share an exporter with host metrics. */
export const spanMetrics = (operations: (second: number) => number): Base =>
  variant(plain("traces", "even", spans("checkout", even(50), { operations, arrivesAs: ["checkout", "calls"] })), {
    "receivers.host_metrics": HOST_METRICS,
    "connectors.span_metrics": {},
    "service.pipelines.traces.exporters": ["otlp_http", "span_metrics"],
    "service.pipelines.metrics": {
      receivers: ["host_metrics", "span_metrics"],
      processors: ["batch"],
      exporters: ["otlp_http"],
    },
  });

export const FILE_LOG = variant(
  plain("logs", "bursty", { stream: "app", kind: "file", pattern: bursty(5, 100) }),
  use("logs", "receivers", { file_log: { include: ["app.log"] } }),
);

export const STORAGE = { "extensions.file_storage": { directory: "." }, "service.extensions": ["file_storage"] };
export const PERSISTENCE = { ...STORAGE, "exporters.otlp_http.sending_queue.storage": "file_storage" };
export const PERSISTENT = variant(EVEN, PERSISTENCE);

export const TO_REMOTE_WRITE = use("metrics", "exporters", {
  prometheus_remote_write: httpOut(PORTS.http, "/api/v1/write"),
});
export const REMOTE_WRITE = variant(SCRAPED, TO_REMOTE_WRITE);
export const WRITE_AHEAD = variant(GAUGES, {
  ...TO_REMOTE_WRITE,
  "exporters.prometheus_remote_write.wal": { directory: "wal" },
});
export const PULLED = variant(
  GAUGES,
  use("metrics", "exporters", { prometheus: { endpoint: address(PORTS.scraped) } }),
);
export const BALANCED = variant(
  EVEN,
  use("traces", "exporters", {
    load_balancing: { protocol: { otlp: GRPC_OUT }, resolver: { static: { hostnames: [address(PORTS.grpc)] } } },
  }),
);
