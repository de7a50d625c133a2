/** The TCP ports that a configuration opens: for the collector's own metrics, and for the listeners in the catalog. */
import { respell, settingAt, usedComponents } from "../collector/config.ts";
import { listenersOf } from "../collector/listeners.ts";
import { isMap } from "../agents/config-compare.ts";

/** The default port of a collector's own metrics. */
export const METRICS_PORT = 8888;

export type ListeningPort = {
  port: number;
  /** `any`: all addresses of the machine; `other`: one specific address that is not loopback. */
  on: "any" | "loopback" | "other";
  /** The name of the component that opens the port. */
  what: string;
};

/** `config` is parsed YAML. Skips endpoints that are variables, host names or Unix sockets. */
export function listeningPorts(config: unknown): ListeningPort[] {
  if (!isMap(config)) return [];
  const opened = usedComponents(respell(config)).flatMap(({ section, id, settings }) =>
    listenersOf(section, id, settings).flatMap((it) => parseEndpoint(it.tcpEndpoint, `${section}/${id}`)),
  );
  return [...metricsPorts(mapOf(settingAt(config, "service.telemetry.metrics"))), ...opened];
}

const mapOf = (value: unknown): Readonly<Record<string, unknown>> => (isMap(value) ? value : {});

function metricsPorts(metrics: Readonly<Record<string, unknown>>): ListeningPort[] {
  const what = "service.telemetry.metrics";
  if (metrics["level"] === "none") return [];
  const { readers, address } = metrics;
  if (Array.isArray(readers))
    return readers.flatMap((reader: unknown) => {
      const { prometheus } = mapOf(mapOf(mapOf(reader)["pull"])["exporter"]);
      if (!isMap(prometheus)) return [];
      const { host = "localhost", port = METRICS_PORT } = prometheus;
      return parseEndpoint(`${String(host)}:${String(port)}`, what);
    });
  return parseEndpoint(address ?? `localhost:${METRICS_PORT}`, what);
}

function parseEndpoint(endpoint: unknown, what: string): ListeningPort[] {
  const [, host = "", digits = ""] = /^(\[[^\]]*\]|[^:[\]]*):(\d{1,5})$/.exec(String(endpoint)) ?? [];
  const port = Number(digits);
  if (digits === "" || port === 0 || port > 65_535) return []; // 0: the system chooses a free one
  if (["", "0.0.0.0", "[::]"].includes(host)) return [{ port, on: "any", what }];
  if (host === "localhost" || host.startsWith("127.")) return [{ port, on: "loopback", what }];
  return /^\d+(?:\.\d+){3}$/.test(host) ? [{ port, on: "other", what }] : [];
}
