/** Changes to agents that read files and scrape targets. */
import { PORTS, PROMETHEUS_PORT } from "../../backend.ts";
import { bursty, drifting, during, even, periodic, sparse } from "../../patterns.ts";
import {
  harmful,
  harmless,
  MINUTE,
  variant,
  type Base,
  type Config,
  type Scenario,
  type Source,
} from "../../scenario.ts";
import { address, beforeBatch, HOST_METRICS, httpOut, PIPELINE, spans, STORAGE, url } from "../bases.ts";
import { file, FILES, NAME, operators, PARSE } from "../held-out-2/nodes.ts";
import { adding, compared, expecting, host, LABELED, LIMITED, logFilter } from "../held-out-2/parts.ts";

const KUBELET = { stream: "kubelet", port: 9100, series: 110 };
const POSTGRES = { stream: "postgres", port: 9101, series: 36 };
const REDIS = { stream: "redis", port: 9102, series: 16 };
const CERTS = { stream: "certs", port: 9103, series: 4 };
const TARGETS = [KUBELET, POSTGRES, REDIS, CERTS];
/** No job scrapes this target before a change. */
const NGINX = { stream: "nginx", port: 9104, series: 20 };
const scraping = (targets: typeof TARGETS, edits: Record<string, Config> = {}): Config[] =>
  targets.map(({ stream, port }) => ({
    job_name: stream,
    scrape_interval: stream === "certs" ? "60s" : "30s",
    static_configs: [{ targets: [address(port)] }],
    ...edits[stream],
  }));
const jobs = (edits: Record<string, Config> = {}, targets = TARGETS): Config => ({
  "receivers.prometheus.config.scrape_configs": scraping(targets, edits),
});
const keepNames = (regex: string): Config[] => [{ source_labels: ["__name__"], regex, action: "keep" }];
const keepLabels = (regex: string): Config =>
  jobs({ postgres: { metric_relabel_configs: [{ regex, action: "labelkeep" }] } });
const agent = (changes: Config, sources: Source[]): Base =>
  host(
    "logs",
    "bursty",
    {
      ...STORAGE,
      "receivers.file_log": FILES,
      "receivers.host_metrics": HOST_METRICS,
      ...changes,
      "processors.batch.timeout": "5s",
    },
    sources,
  );

/** Each file is a service. */
const WORKER: Base = {
  ...agent(
    {
      ...jobs(),
      ...operators(PARSE, NAME),
      ...beforeBatch("logs", { ...LIMITED, ...LABELED, filter: logFilter('IsMatch(body, "GET /ready")') }),
      "exporters.prometheus_remote_write": httpOut(PORTS.http, "/api/v1/write"),
      "service.pipelines.logs.receivers": ["file_log"],
      "service.pipelines.metrics": {
        ...PIPELINE,
        receivers: ["prometheus", "host_metrics"],
        exporters: ["prometheus_remote_write"],
      },
      "service.pipelines.traces": PIPELINE,
    },
    [
      file("gateway", drifting(5), { text: "GET /tickets 200 12ms" }),
      file("readiness", even(1), { text: "GET /ready 200 1ms", arrivesAs: [] }),
      file("tickets", bursty(0.5, 5), { text: "seat reserved for 10 minutes" }),
      file("mailer", even(0.4), { text: "message accepted by the relay" }),
      file("queries", periodic(2, 45), { text: `slow query: SELECT ${"seats.id, ".repeat(120)}` }),
      file("backup", periodic(5, 420), { text: "snapshot uploaded" }),
      file("operator", sparse(80), { text: "resource reconciled" }),
      file("migration", during(even(1), -14 * MINUTE, -9 * MINUTE), { text: "table altered" }),
      spans("handlers", drifting(2), { service: "tickets", protocol: "grpc" }),
    ],
  ),
  targets: [...TARGETS, NGINX],
};
const WORKERS = compared(WORKER, "mailer", "backup", "migration");
const STORED = variant(WORKER, {
  "receivers.host_metrics": undefined,
  "service.pipelines.metrics.receivers": ["prometheus"],
  "exporters.prometheus_remote_write": { endpoint: url(PROMETHEUS_PORT, "/api/v1/write") },
});

/** No log has a service name. */
const SERVER = agent(
  {
    "receivers.otlp": undefined,
    "receivers.syslog": { protocol: "rfc5424", udp: { listen_address: address(5514) } },
    ...beforeBatch("logs", { resource: { attributes: [{ key: "host.name", value: "db-2", action: "insert" }] } }),
    "service.pipelines.logs.receivers": ["file_log", "syslog"],
    "service.pipelines.metrics": { ...PIPELINE, receivers: ["host_metrics"] },
  },
  [
    file("database", drifting(4), { service: null }),
    file("pooler", bursty(0.5, 4), { service: null }),
    file("cron", periodic(3, 120), { service: null }),
    { stream: "switch", kind: "syslog", port: 5514, pattern: even(1), service: null },
  ],
);
const droppingLogs = (condition: string): Config => adding(SERVER, "logs", { filter: logFilter(condition) });
const NO_SWITCH = {
  arrivesAfter: { switch: [] },
  ...expecting({ exporter: "otlp_http", signal: "logs", drop: "20%" }),
};

export const AGENTS: Scenario[] = [
  // https://github.com/prometheus/prometheus/pull/5648
  harmful(
    "kept-labels-lack-name",
    "A job's list of labels to keep lacks the metric's name.",
    STORED,
    keepLabels("job|instance|shard|result"),
  ),
  // https://github.com/prometheus/docs/issues/1158
  harmless(
    "kept-labels-complete",
    "A job keeps a list of labels, which has all that it uses.",
    WORKER,
    keepLabels("__name__|job|instance|shard|result"),
    WORKERS,
  ),
  // https://github.com/prometheus/prometheus/issues/1519
  harmful(
    "kept-prefix-is-anchored",
    "A rule keeps a prefix, but the pattern must match the whole name.",
    WORKER,
    jobs({ redis: { metric_relabel_configs: keepNames("redis_") } }),
    WORKERS,
  ),
  // https://github.com/govuk-paas/paas-cf/pull/2375
  harmful(
    "metric-rule-among-target-rules",
    "A rule for metric names is applied to the smallest job's target, and removes it.",
    WORKER,
    jobs({ certs: { relabel_configs: keepNames("certs_.*") } }),
  ),
  // https://github.com/prometheus/prometheus/issues/19195
  harmful("scrape-body-limit-too-low", "The largest target's response exceeds a limit for all jobs.", WORKER, {
    "receivers.prometheus.config.global": { body_size_limit: "3KB" },
  }),
  // https://github.com/openshift/cluster-monitoring-operator/pull/1467
  harmless("scrape-body-limit-with-room", "All jobs get a generous limit on responses, and a longer timeout.", WORKER, {
    "receivers.prometheus.config.global": { body_size_limit: "10MB", scrape_timeout: "20s" },
  }),
  // https://github.com/prometheus-community/helm-charts/issues/6078
  harmful(
    "overlay-replaces-jobs",
    "An overlay adds one job, and replaces the others.",
    WORKER,
    jobs({}, [NGINX]),
    WORKERS,
  ),
  harmful(
    "copied-labels-name-other-job",
    "A copied block of labels files one job's series under another job.",
    WORKER,
    jobs({
      redis: { static_configs: [{ targets: [address(REDIS.port)], labels: { job: "postgres", team: "data" } }] },
    }),
  ),
  // https://github.com/prometheus/prometheus/issues/5200
  harmless(
    "instance-gets-host-name",
    "A job's instance label becomes a host name instead of an address.",
    STORED,
    jobs({ kubelet: { relabel_configs: [{ target_label: "instance", replacement: "worker-7" }] } }),
  ),
  harmless(
    "job-renamed-as-declared",
    "A job gets a new name, and the loss of the old one is declared.",
    WORKER,
    jobs({ redis: { job_name: "cache" } }),
    { namesAfter: { redis: "cache" }, ...expecting({ service: "redis", drop: "100%" }) },
  ),
  harmless(
    "jobs-split-over-receivers",
    "The databases' jobs move to a second receiver.",
    WORKER,
    {
      ...jobs({}, [KUBELET, CERTS]),
      "receivers.prometheus/data.config.scrape_configs": scraping([POSTGRES, REDIS]),
      "service.pipelines.metrics.receivers": ["prometheus", "prometheus/data", "host_metrics"],
    },
    WORKERS,
  ),
  // https://github.com/open-telemetry/opentelemetry-collector-contrib/pull/46096
  harmless("scope-labels-disabled", "Remote write leaves out the labels of the scope.", WORKER, {
    "exporters.prometheus_remote_write.disable_scope_info": true,
  }),
  // https://github.com/open-telemetry/opentelemetry-collector-contrib/issues/21911
  harmless("write-requests-capped", "Remote write sends smaller requests, one at a time.", STORED, {
    "exporters.prometheus_remote_write.max_batch_size_bytes": 1_000_000,
    "exporters.prometheus_remote_write.max_batch_request_parallelism": 1,
  }),
  // https://github.com/open-telemetry/opentelemetry-js/issues/4129
  harmful("store-lacks-otlp-flag", "Metrics move from remote write to OTLP, which the store has not enabled.", STORED, {
    "exporters.prometheus_remote_write": undefined,
    "exporters.otlp_http/store": { endpoint: url(PROMETHEUS_PORT, "/api/v1/otlp") },
    "service.pipelines.metrics.exporters": ["otlp_http/store"],
  }),
  harmful(
    "zero-filter-reads-integers",
    "A filter for zeros reads the integer value, which is zero for every float.",
    WORKER,
    adding(WORKER, "metrics", { "filter/zeros": { metrics: { datapoint: ["value_int == 0"] } } }),
  ),

  // https://github.com/open-telemetry/opentelemetry-collector-contrib/issues/29696
  harmful(
    "dotted-key-read-as-path",
    "A rewritten operator reads a key with dots as a path, so no file gets its service.",
    WORKER,
    operators({ ...PARSE, parse_from: "attributes.log.file.name" }, NAME),
  ),
  // https://github.com/open-telemetry/opentelemetry-collector-contrib/issues/32727
  harmful(
    "age-limit-forgets-quiet-file",
    "An age limit makes the receiver forget a periodic job's file, and read it again each time.",
    WORKER,
    { "receivers.file_log.exclude_older_than": "5m" },
  ),
  harmful(
    "retained-fields-lack-service",
    "Operators add the cluster, and retain a list of fields without the service.",
    WORKER,
    operators(
      PARSE,
      NAME,
      { type: "add", field: "resource.cluster", value: "north" },
      { type: "retain", fields: ["body", "resource.cluster"] },
    ),
  ),
  harmful(
    "length-filter-hits-queries",
    "A filter for oversized lines drops every line of a small service.",
    WORKER,
    { "processors.filter": logFilter('IsMatch(body, "GET /ready")', "Len(body) > 1024") },
    WORKERS,
  ),
  // https://github.com/SigNoz/signoz/pull/3870
  harmless(
    "json-parser-with-condition",
    "A parser takes only the lines that look like JSON.",
    WORKER,
    operators(PARSE, NAME, { type: "json_parser", if: 'body startsWith "{"' }),
    WORKERS,
  ),
  harmless(
    "file-name-removed-after-use",
    "The file's name is removed once it has named the service.",
    WORKER,
    operators(PARSE, NAME, { type: "remove", field: 'attributes["log.file.name"]' }),
  ),
  harmless(
    "probes-dropped-in-receiver",
    "An operator takes over from the processor that drops readiness probes.",
    WORKER,
    {
      ...operators({ type: "filter", expr: 'body contains "GET /ready"' }, PARSE, NAME),
      "processors.filter": undefined,
      "service.pipelines.logs.processors": ["memory_limiter", "attributes", "batch"],
    },
    WORKERS,
  ),

  harmful(
    "syslog-port-from-template",
    "A shared template moves syslog to a port that the device does not use.",
    SERVER,
    { "receivers.syslog.udp.listen_address": address(1514) },
  ),
  harmless("syslog-message-becomes-body", "The parsed message replaces the raw syslog line.", SERVER, {
    "receivers.syslog.operators": [{ type: "move", from: "attributes.message", to: "body" }],
  }),
  harmful(
    "facility-filter-hits-files",
    "Syslog keeps one facility as declared, and the lines of files have none.",
    SERVER,
    droppingLogs('attributes["facility"] != 4'),
    NO_SWITCH,
  ),
  harmless(
    "facility-filter-spares-files",
    "Syslog keeps one facility as declared, and files are exempt.",
    SERVER,
    droppingLogs('attributes["facility"] != nil and attributes["facility"] != 4'),
    NO_SWITCH,
  ),
  harmful("logs-url-without-path", "Logs get their own URL, to which the exporter appends no path.", SERVER, {
    "exporters.otlp_http.logs_endpoint": url(PORTS.alternate),
  }),
  harmful(
    "cpu-metric-swap-incomplete",
    "CPU time is turned off in favor of a metric that is never turned on.",
    SERVER,
    {
      "receivers.host_metrics.scrapers.cpu": { metrics: { "system.cpu.time": { enabled: false } } },
    },
  ),
  harmless(
    "network-scraper-as-declared",
    "Host metrics also cover the network, as declared.",
    SERVER,
    { "receivers.host_metrics.scrapers.network": {} },
    {
      arrivesAfter: { system: { system: 2.05 } },
      ...expecting({ receiver: "host_metrics", growth: "110%" }),
    },
  ),
  harmless("load-divided-by-cpus", "The load average is reported for each CPU, and scrapes start later.", SERVER, {
    "receivers.host_metrics.scrapers.load": { cpu_average: true },
    "receivers.host_metrics.initial_delay": "5s",
  }),
];
