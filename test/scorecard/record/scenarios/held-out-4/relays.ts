/** Changes to collectors that pass on OTLP: to Kafka, to a vendor, or as a pool. */
import { PORTS } from "../../backend.ts";
import { bursty, drifting, during, even, periodic, sparse } from "../../patterns.ts";
import { harmful, harmless, MINUTE, type Config, type Scenario, type Source } from "../../scenario.ts";
import { beforeBatch, logs, spans, url } from "../bases.ts";
import { kafka } from "../held-out-2/logs.ts";
import { adding, expecting, host, LABELED, LIMITED, logFilter, spanFilter, toGrpc } from "../held-out-2/parts.ts";
import { POOL } from "../held-out-2/traces.ts";

const WARN = 13;
const of = (tenant: string): Partial<Source> => ({ attributes: { tenant } });
const UTILITY = host("logs", "bursty", beforeBatch("logs", { ...LIMITED, ...LABELED }), [
  logs("billing", drifting(5), of("north")),
  logs("tracing", even(4), { service: "billing", severity: 5, ...of("north") }),
  logs("outages", bursty(0.5, 6), { protocol: "grpc", severity: WARN, ...of("south") }),
  logs("meters", even(0.6), { isRemote: true, ...of("east") }),
  logs("tariffs", sparse(100), { severity: WARN, ...of("west") }),
  logs("invoicing", during(even(1), -8 * MINUTE, 6 * MINUTE), of("north")),
]);
const floor = (operator: string): Config =>
  adding(UTILITY, "logs", { filter: logFilter(`severity_number ${operator} SEVERITY_NUMBER_INFO`) });
const NO_DEBUG = { arrivesAfter: { tracing: [] }, ...expecting({ service: "billing", signal: "logs", drop: "50%" }) };
const HALVED = {
  arrivesAfter: Object.fromEntries(UTILITY.sources.map(({ stream }) => [stream, { [stream]: 0.5 }])),
  ...expecting(
    { exporter: "otlp_http", drop: "50%" },
    ...["billing", "outages", "meters", "tariffs", "invoicing"].map((service) => ({ service, drop: "50%" })),
  ),
};

const PLANT = host("metrics", "even", beforeBatch("metrics", { ...LIMITED, ...LABELED }), [
  { stream: "turbines", kind: "gauges", pattern: periodic(40, 15) },
  { stream: "pumps", kind: "gauges", pattern: periodic(20, 30), protocol: "grpc" },
  { stream: "valves", kind: "counters", pattern: periodic(12, 60) },
  { stream: "alarms", kind: "counters", pattern: periodic(3, 60), isRemote: true },
]);
const droppingType = (type: string): Config =>
  adding(PLANT, "metrics", { filter: { metrics: { metric: [`type == METRIC_DATA_TYPE_${type}`] } } });

const STAGE = 'resource.attributes["deployment.environment.name"]';
const runsIn = (name: string): Partial<Source> => ({ resource: { "deployment.environment.name": name } });
const FRONT = host("traces", "bursty", { ...beforeBatch("traces", LABELED), ...toGrpc("traces") }, [
  ...[1, 2, 3].map(() => spans("rides", drifting(3), runsIn("production"))),
  ...[1, 2].map(() => spans("maps", bursty(1, 5), { protocol: "grpc", ...runsIn("production") })),
  spans("payouts", even(0.8), runsIn("Production")),
  spans("ratings", periodic(4, 20), runsIn("production")),
]);
const ONLY_PRODUCTION = { filter: spanFilter(`${STAGE} != "production"`) };

export const RELAYS: Scenario[] = [
  // https://github.com/open-telemetry/opentelemetry-collector/issues/12063
  harmful(
    "spike-limit-read-as-soft-limit",
    "The spike limit is set just below the limit, which leaves almost no memory.",
    UTILITY,
    { "processors.memory_limiter.spike_limit_mib": 508 },
  ),
  // https://github.com/observeinc/observe-agent/pull/161
  harmless("spike-limit-set", "The limiter gets more memory, and a fifth of it for spikes.", UTILITY, {
    "processors.memory_limiter": { check_interval: "2s", limit_mib: 1_000, spike_limit_mib: 200 },
  }),
  harmful(
    "severity-floor-off-by-one",
    "Debug logs are dropped as declared, and the comparison also includes INFO.",
    UTILITY,
    floor("<="),
    NO_DEBUG,
  ),
  harmless(
    "debug-logs-dropped-as-declared",
    "One service loses its debug logs, as declared.",
    UTILITY,
    floor("<"),
    NO_DEBUG,
  ),
  harmful(
    "logs-sampled-by-tenant",
    "Half of the logs are to remain, as declared, but the sampler keeps or drops whole tenants.",
    UTILITY,
    adding(UTILITY, "logs", {
      probabilistic_sampler: {
        sampling_percentage: 50,
        hash_seed: 22,
        attribute_source: "record",
        from_attribute: "tenant",
      },
    }),
    HALVED,
  ),
  harmful(
    "topic-renamed-before-readers",
    "The producer moves to a new topic that nobody reads yet.",
    kafka("utility", "writer", UTILITY),
    { "exporters.kafka.logs.topic": "utility-v2" },
  ),
  harmless(
    "producer-lingers",
    "The producer waits for more records, and has a longer timeout.",
    kafka("lingering", "writer", UTILITY),
    { "exporters.kafka.producer.linger": "500ms", "exporters.kafka.timeout": "15s" },
  ),
  harmless(
    "consumers-fill-severity-text",
    "Readers derive the severity's text from its number.",
    kafka("leveled", "readers", UTILITY),
    adding(UTILITY, "logs", {
      transform: {
        error_mode: "ignore",
        log_statements: ['set(log.severity_text, "WARN") where log.severity_number == SEVERITY_NUMBER_WARN'],
      },
    }),
  ),

  harmful("proxy-not-running", "The exporter is sent through a proxy that these hosts lack.", PLANT, {
    "exporters.otlp_http.proxy_url": url(PORTS.closed),
  }),
  harmful(
    "sums-dropped-for-summaries",
    "A filter for summaries names the type of counters instead.",
    PLANT,
    droppingType("SUM"),
  ),
  // https://github.com/open-telemetry/opentelemetry-collector-contrib/pull/24741
  harmless(
    "untyped-metrics-dropped",
    "A filter drops metrics without a type, which no sender has.",
    PLANT,
    droppingType("NONE"),
  ),
  harmless(
    "point-label-renamed",
    "A label of all metrics gets a new name.",
    PLANT,
    adding(PLANT, "metrics", {
      metrics_transform: {
        transforms: [
          {
            include: ".*",
            match_type: "regexp",
            action: "update",
            operations: [{ action: "update_label", label: "route", new_label: "http.route" }],
          },
        ],
      },
    }),
  ),

  harmful(
    "pool-environment-case-differs",
    "Gateways keep only production, which one service writes with a capital.",
    FRONT,
    adding(FRONT, "traces", ONLY_PRODUCTION),
    POOL,
  ),
  harmless(
    "pool-environment-normalized",
    "Gateways write the environment in lowercase, and then keep only production.",
    FRONT,
    adding(FRONT, "traces", {
      transform: { trace_statements: [`set(${STAGE}, ConvertCase(${STAGE}, "lower"))`] },
      ...ONLY_PRODUCTION,
    }),
    POOL,
  ),
  harmful(
    "pool-token-without-scheme",
    "The gateways' new token lacks the word before it.",
    FRONT,
    { "exporters.otlp_grpc.headers.authorization": "next" },
    POOL,
  ),
  harmless("full-queue-blocks", "A full queue now makes senders wait, and the client pings its backend.", FRONT, {
    "exporters.otlp_grpc.sending_queue.block_on_overflow": true,
    "exporters.otlp_grpc.keepalive": { time: "30s", timeout: "10s" },
  }),
];
