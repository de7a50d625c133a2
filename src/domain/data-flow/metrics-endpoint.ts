/** Where a collector serves its own metrics, according to its configuration and its command line. */
import { parse } from "yaml";
import { isMap } from "../agents/config-compare.ts";
import { expandVariables, mergeConfigLayers, type Environment } from "../updater/collector-launch.ts";
import { METRICS_PORT } from "../updater/listening-ports.ts";
import { valueAt } from "../value-at.ts";

/** `addresses`: IP addresses of this host, to be tried in order. */
export type MetricsEndpoint = { addresses: readonly string[]; port: number };

export const metricsSettingsOf = (config: unknown, args: readonly string[]): unknown =>
  valueAt(telemetrySettingsOf(config, args), ["metrics"]);

/** The section `service.telemetry`, after the collector's `--set` flags, which override its configuration. */
export function telemetrySettingsOf(config: unknown, args: readonly string[]): unknown {
  const assignments = args.flatMap((word, at) => {
    if (word === "--set") return args[at + 1] ?? [];
    return word.startsWith("--set=") ? word.slice("--set=".length) : [];
  });
  return valueAt(mergeConfigLayers([config, ...assignments.map(layerOf)]), ["service", "telemetry"]);
}

function layerOf(assignment: string): unknown {
  const [, path = "", text = ""] = /^([^=]*)=(.*)$/s.exec(assignment) ?? [];
  try {
    const keys = path.trim().split(/\.|::/);
    return keys.reduceRight<unknown>((value, key) => ({ [key]: value }), parse(text, { logLevel: "error" }));
  } catch {
    return undefined; // the collector does not start with such a flag
  }
}

export type HostFacts = { environment: Environment; ownAddresses: readonly string[]; hostName: string };

/** Names are never resolved, so a configuration cannot point the updater at another machine. */
export function metricsEndpointOf(
  settings: unknown,
  host: HostFacts,
): MetricsEndpoint | { unavailable: "disabled" | "not_local" } {
  const text = (value: unknown): string =>
    typeof value === "string" || typeof value === "number" || typeof value === "bigint"
      ? expandVariables(String(value), host.environment)
      : "";
  const { level = "", readers, address } = isMap(settings) ? settings : {};
  if (text(level).toLowerCase() === "none") return { unavailable: "disabled" };
  const written = Array.isArray(readers)
    ? readers.flatMap((reader: unknown) => {
        const prometheus = valueAt(reader, ["pull", "exporter", "prometheus"]);
        return isMap(prometheus) ? `${text(prometheus["host"] ?? "localhost")}:${text(prometheus["port"])}` : [];
      })
    : [text(address ?? `localhost:${METRICS_PORT}`)];
  if (written.length === 0) return { unavailable: "disabled" };
  const endpoints = written.flatMap((endpoint) => {
    const [, name = "", port = "0"] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(endpoint) ?? [];
    const addresses = addressesOf(name.toLowerCase(), host);
    return addresses.length > 0 && Number(port) > 0 && Number(port) <= 65_535 ? { addresses, port: Number(port) } : [];
  });
  return endpoints[0] ?? { unavailable: "not_local" };
}

/** Whether the configuration leaves the collector without a Prometheus endpoint for its own metrics. */
export function disablesMetrics(config: unknown): boolean {
  const settings = valueAt(config, ["service", "telemetry", "metrics"]);
  if (settings === undefined) return false;
  const endpoint = metricsEndpointOf(settings, { environment: {}, ownAddresses: [], hostName: "" });
  return "unavailable" in endpoint && endpoint.unavailable === "disabled";
}

function addressesOf(name: string, { ownAddresses, hostName }: HostFacts): readonly string[] {
  if (["", "0.0.0.0", "::", "localhost"].includes(name)) return ["127.0.0.1", "::1"];
  if (name === "::1" || /^127(?:\.(?:25[0-5]|2[0-4]\d|1?\d|1\d\d|[1-9]\d)){3}$/.test(name)) return [name];
  if (ownAddresses.includes(name)) return [name];
  // Debian maps the machine's name to 127.0.1.1.
  return name === hostName.toLowerCase() ? [...ownAddresses, "127.0.1.1"] : [];
}
