/** The addresses on which a receiver listens, with the collector's defaults. */
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";
import { plainHost } from "./addresses.ts";

/** `host` is `*` for all interfaces. `protocol` is empty if the receiver has only one. */
export type Listener = { protocol: string; host: string; port: string; shown: string };

/** Default ports by type and protocol. An unset endpoint is on localhost. */
const PROTOCOL_PORTS = new Map<string, Record<string, number>>([
  ["otlp", { grpc: 4317, http: 4318 }],
  ["otelarrow", { grpc: 4317 }],
  ["jaeger", { grpc: 14250, thrift_http: 14268, thrift_compact: 6831, thrift_binary: 6832 }],
  ["loki", { grpc: 3600, http: 3500 }],
  ["skywalking", { grpc: 11800, http: 12800 }],
]);
/**
 * Default ports of listening receivers, or null if the type has none. For unlisted types, `endpoint` is a server that
 * they poll.
 */
const PORTS = new Map<string, number | null>(
  Object.entries({
    awsfirehose: 4433,
    awsxray: 2000,
    carbon: 2003,
    collectd: 8081,
    datadog: 8126,
    envoyals: 19001,
    faro: 8080,
    fluentforward: null,
    influxdb: 8086,
    libhoney: null,
    opencensus: 55678,
    prometheusremotewrite: 9090,
    signalfx: 9943,
    splunkhec: 8088,
    statsd: 8125,
    wavefront: 2003,
    webhookevent: null,
    zipkin: 9411,
  }),
);

/** `type` must be normalized with `currentType`. */
export function listenersOf(type: string, settings: unknown): Listener[] {
  const ports = PROTOCOL_PORTS.get(type);
  const protocols = valueAt(settings, ["protocols"]);
  if (ports !== undefined)
    return Object.entries(ports).flatMap(([protocol, port]) =>
      isMap(protocols) && Object.hasOwn(protocols, protocol)
        ? listenerAt(protocol, valueAt(protocols, [protocol, "endpoint"]), port)
        : [],
    );
  if (type === "syslog")
    return ["tcp", "udp"].flatMap((it) => listenerAt(it, valueAt(settings, [it, "listen_address"]), null));
  if (type === "tcplog" || type === "udplog") return listenerAt("", valueAt(settings, ["listen_address"]), null);
  const port = PORTS.get(type);
  const written = valueAt(settings, ["transport"]);
  const transport = typeof written === "string" ? written : type === "statsd" ? "udp" : "tcp";
  const protocol = ["statsd", "carbon"].includes(type) ? (/^(?:udp|tcp)/.exec(transport)?.[0] ?? "") : "";
  return port === undefined ? [] : listenerAt(protocol, valueAt(settings, ["endpoint"]), port);
}

const SHOWN = /^(?:[\w.-]*|\[[\da-f:]+\]|\$\{env:\w+\})(?::(?:\d+|\$\{env:\w+\}))?$/i;

function listenerAt(protocol: string, endpoint: unknown, defaultPort: number | null): Listener[] {
  if (typeof endpoint !== "string" && defaultPort === null) return [];
  // A variable's value is unknown here, so its default stands for it.
  const text =
    typeof endpoint === "string" ? endpoint.replaceAll(/\$\{env:\w+:-([^{}]*)\}/g, "$1") : `localhost:${defaultPort}`;
  const [, host = text, port = ""] = /^(.*):(\d+|\$\{[^{}]*\})$/.exec(text) ?? [];
  const shown = SHOWN.test(text) ? text : "its address";
  return [{ protocol, host: /^(?:|0\.0\.0\.0|\[::\])$/.test(host) ? "*" : plainHost(host), port, shown }];
}

/** Whether every sender that reached `old` reaches `now`. */
export const covers = (now: Listener, old: Listener): boolean =>
  now.protocol === old.protocol && now.port === old.port && (now.host === "*" || now.host === old.host);
