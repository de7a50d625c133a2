/** Ordinary telemetry for each kind of receiver. It shows what a change removes, and says nothing about proportions. */
import type { Receiver } from "../collector/catalog/columns.ts";
import { rowOf } from "../collector/id.ts";
import { words } from "../pipeline-test/components.ts";
import { mapAt, mapsAt, OTLP, parseJson, type Payload } from "../pipeline-test/otlp.ts";
import { shortFormPayloads } from "../pipeline-test/payloads.ts";
import type { ShortForm, Signal } from "../pipeline-test/test-schema.ts";
import { MILLISECOND, timeText } from "../pipeline-test/times.ts";
import type { Mentioned } from "./mentioned-names.ts";
import { RECEIVER_MARK } from "./tally.ts";

/** The service name of the built-in sample. It is not a user's service, so a forecast never reports it as lost. */
export const BUILT_IN_SERVICE = "myrctl-sample";

type Attributes = Record<string, unknown>;
type Series = [name: string, type: "gauge" | "sum" | "histogram", attributes: Attributes];
type Clock = (secondsAgo: number) => string;

const HOST = { "host.name": "sample-host", "os.type": "linux" };
const APPLICATION = {
  ...HOST,
  "service.namespace": "sample",
  "service.version": "1.4.2",
  "service.instance.id": "sample-1",
  "deployment.environment": "production",
  "deployment.environment.name": "production",
  "telemetry.sdk.name": "opentelemetry",
  "telemetry.sdk.language": "java",
  "process.pid": 4711,
  "container.id": "4f2a9c1b7d20",
  "k8s.namespace.name": "sample",
  "k8s.deployment.name": "sample",
  "k8s.pod.name": "sample-7d9f8",
  "cloud.region": "eu-west-1",
};
const HTTP = { "http.request.method": "GET", "http.route": "/orders/{id}", "http.response.status_code": 200 };
const SERVER = {
  ...HTTP,
  "url.path": "/orders/42",
  "client.address": "192.0.2.7",
  "user_agent.original": "curl/8.5.0",
};
const DATABASE = { "db.system.name": "postgresql", "db.query.text": "select 1", "server.address": "db.example.com" };
const PERSONAL = { "user.id": "42", "user.email": "kim@example.com", "payment.card": "4111111111111111" };
const probe = (path: string): Attributes => ({ ...SERVER, "http.route": path, "url.path": path });

const series = (type: Series[1], names: string, attributes: Attributes = {}): Series[] =>
  Array.from(words(names), (name) => [name, type, attributes]);
/** The default metrics of each scraper. */
const HOST_METRICS: Record<string, Series[]> = {
  cpu: ["user", "idle"].flatMap((state) => series("sum", "system.cpu.time", { cpu: "cpu0", state })),
  load: series("gauge", "system.cpu.load_average.1m system.cpu.load_average.5m system.cpu.load_average.15m"),
  memory: ["used", "free"].flatMap((state) => series("sum", "system.memory.usage", { state })),
  disk: series("sum", "system.disk.io system.disk.operations", { device: "sda", direction: "read" }),
  filesystem: series("sum", "system.filesystem.usage", { device: "/dev/sda1", mountpoint: "/", state: "used" }),
  network: series("sum", "system.network.io system.network.errors", { device: "eth0", direction: "receive" }),
  paging: series("sum", "system.paging.usage", { state: "used" }),
  processes: series("sum", "system.processes.count", { status: "running" }),
  process: series("sum", "process.cpu.time process.memory.usage"),
  system: series("gauge", "system.uptime"),
};
const APPLICATION_METRICS = [
  ...series("histogram", "http.server.request.duration http.client.request.duration", HTTP),
  ...series("sum", "jvm.memory.used", { "jvm.memory.type": "heap" }),
  ...series("gauge", "process.cpu.utilization"),
];
const METRICS: Partial<Record<Receiver["sample"], Series[]>> = {
  targets: [
    ...series("gauge", "up scrape_duration_seconds go_goroutines process_resident_memory_bytes"),
    ...series("sum", "process_cpu_seconds_total http_requests_total", { code: "200", method: "get" }),
  ],
  pods: series("gauge", "k8s.node.cpu.usage k8s.pod.memory.working_set container.memory.working_set"),
  cluster: series("gauge", "k8s.deployment.available k8s.pod.phase k8s.container.restarts"),
};

export function builtInPayload(
  { id, signal, settings }: { id: string; signal: Signal; settings: unknown },
  mentioned: Mentioned,
  nowMs: number,
): Payload {
  const clock: Clock = (secondsAgo) => timeText(BigInt(nowMs - secondsAgo * 1000) * MILLISECOND);
  const row = rowOf("receivers", id);
  const placeholders = (keys: readonly string[]): Attributes => Object.fromEntries(keys.map((key) => [key, "sample"]));
  const origins =
    row.sample === "hostScrapers" || row.sample === "hostLogs"
      ? [{}]
      : [BUILT_IN_SERVICE, ...mentioned.services].map((name) => ({ ...APPLICATION, "service.name": name }));
  const records =
    signal === "metrics" ? pointsOf(seriesOf(row, settings, mentioned), clock) : recordsOf(signal, row, clock);
  const all = origins.flatMap((origin) =>
    records.map((record) => ({
      ...record,
      attributes: { ...placeholders(mentioned.attributes), ...record.attributes },
      resource: { ...placeholders(mentioned.resourceAttributes), ...origin },
    })),
  );
  const [payload] = shortFormPayloads(id, { [signal]: all }, nowMs);
  const request = parseJson(payload?.json ?? "{}");
  for (const resource of mapsAt(request, OTLP[signal].resources))
    for (const scoped of mapsAt(resource, OTLP[signal].scopes))
      scoped["scope"] = { name: "sample", version: `${RECEIVER_MARK}${id}` };
  return { signal, json: JSON.stringify(request) };
}

function recordsOf(
  signal: "logs" | "spans",
  { sample, readsLines }: Receiver,
  clock: Clock,
): ShortForm<"logs" | "spans">[] {
  const time = clock(1);
  if (signal === "spans")
    return [
      { name: "GET /orders/{id}", kind: "server", duration: "40ms", attributes: { ...SERVER, ...PERSONAL } },
      {
        name: "GET /orders/{id}",
        kind: "server",
        duration: "3s",
        status: "error",
        attributes: { "error.type": "500" },
        events: [{ name: "exception", attributes: { "exception.type": "Timeout" } }],
      },
      { name: "SELECT orders", kind: "client", duration: "4ms", attributes: DATABASE },
      { name: "price order", kind: "internal", attributes: {} },
      ...["/health", "/healthz"].map((path) => ({ name: `GET ${path}`, kind: "server", attributes: probe(path) })),
    ].map((span) => ({ ...span, time }) as ShortForm<"spans">);
  const attributes = readsLines
    ? { "log.file.name": "sample.log" }
    : sample === "hostLogs"
      ? {}
      : { ...HTTP, ...PERSONAL };
  return [
    ["DEBUG", "cache miss for order 42"],
    ["INFO", "order 42 accepted"],
    ["INFO", "GET /health 200"],
    // Contains sensitive-looking values, to exercise masking rules.
    ["INFO", "card 4111111111111111 of kim@example.com from 192.0.2.7, password=sample"],
    ["WARN", "slow query took 3 s"],
    ["ERROR", "payment failed: timeout"],
  ].map(([severity = "", text]) => ({ severity, body: `${severity} ${text}`, attributes, time }));
}

function seriesOf({ sample }: Receiver, settings: unknown, mentioned: Mentioned): Series[] {
  const isOnHost = (name: string): boolean => /^(?:system|process)\./.test(name);
  const scrapers = Object.keys(mapAt(settings, "scrapers"));
  const known = sample === "hostScrapers" ? scrapers.flatMap((name) => HOST_METRICS[name] ?? []) : METRICS[sample];
  const own = known?.length ? known : APPLICATION_METRICS;
  const more = mentioned.metrics.filter((name) => sample !== "hostScrapers" || isOnHost(name));
  return [...own, ...more.flatMap((name): Series[] => (own.some(([it]) => it === name) ? [] : [[name, "sum", {}]]))];
}

/** Three scrapes, because processors that compute deltas drop the first. */
const pointsOf = (all: readonly Series[], clock: Clock): ShortForm<"metrics">[] =>
  [1, 2, 3].flatMap((k) =>
    all.map(([name, type, attributes]) => ({
      name,
      type,
      attributes,
      time: clock(31 - 10 * k),
      ...(type !== "gauge" && { startTime: clock(600) }),
      ...(type === "histogram" ? { bounds: [0.1, 1], buckets: [8 * k, 2 * k, k], sum: 3 * k } : { value: 10 * k }),
    })),
  );
