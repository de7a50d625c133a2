/**
 * Replaces a host's own name and addresses in its configuration with placeholders. A collector reports expanded
 * values, so `${env:MY_POD_IP}:4317` would otherwise make each pod a group of its own.
 */
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";

type Config = Record<string, unknown>;

/**
 * If two attributes have the same value, as `host.name` and `k8s.pod.name` do in a pod, the first in this list names
 * the placeholder.
 */
const ATTRIBUTES = ["k8s.pod.name", "k8s.node.name", "host.name", "k8s.pod.ip", "k8s.node.ip", "service.instance.id"];
const PLACEHOLDERS = [...ATTRIBUTES, "host.ip"];
/** A backend may have the same name as a host, so these attributes are not replaced in an exporter's endpoint. */
const OWN_NAMES = new Set(["k8s.pod.name", "host.name"]);
/**
 * Values that are never replaced: common addresses and plain words. A host named `web` may be unrelated to the folder
 * `/var/log/web`.
 */
const SHARED = /^(?:127\.0\.0\.1|0\.0\.0\.0|::1?|[a-z]*|.{0,2})$/i;
const IP_ADDRESS = /^(?:(\d{1,3}(?:\.\d{1,3}){3})(?::\d+)?|\[([\da-f:]+)\]:\d+)$/;

/** The placeholder of each value that belongs to this host alone. */
export function hostValuesOf(config: Config, attributes: Readonly<Config>): Map<string, string> {
  const reported = ATTRIBUTES.map((name): [unknown, string] => [attributes[name], name]);
  const listening = listenAddressesOf(config).map((address): [unknown, string] => [address, "host.ip"]);
  const values = new Map<string, string>();
  for (const [value, name] of [...reported, ...listening.slice(0, 1)])
    if (typeof value === "string" && !SHARED.test(value) && !values.has(value)) values.set(value, name);
  return values;
}

const valuesAt = (data: unknown, ...path: string[]): unknown[] => {
  const found = valueAt(data, path);
  return typeof found === "object" && found !== null ? Object.values(found) : [];
};

/** Only settings that are certain to be listeners: other receivers have an `endpoint` that they scrape. */
function listenAddressesOf(config: Config): string[] {
  const protocols = valuesAt(config, "receivers").flatMap((receiver) => valuesAt(receiver, "protocols"));
  const readers = valuesAt(config, "service", "telemetry", "metrics", "readers");
  return [
    ...[...protocols, valueAt(config, ["extensions", "health_check"])].map((it) => valueAt(it, ["endpoint"])),
    ...readers.map((reader) => valueAt(reader, ["pull", "exporter", "prometheus", "host"])),
  ].flatMap((address) => {
    const match = typeof address === "string" ? IP_ADDRESS.exec(address) : null;
    const ip = match?.[1] ?? match?.[2];
    return ip === undefined || SHARED.test(ip) ? [] : [ip];
  });
}

export function withPlaceholders(config: Config, values: ReadonlyMap<string, string>): Config {
  if (values.size === 0) return config;
  const longestFirst = [...values.keys()].toSorted((a, b) => b.length - a.length);
  const escaped = longestFirst.map((value) => value.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  // Whole words only: web-1 is not part of web-10, and 10.0.0.1 is not part of 10.0.0.12.
  const pattern = new RegExp(`(?<![\\w.-])(?:${escaped.join("|")})(?![\\w-])`, "g");
  const replace = (value: unknown, path: readonly string[]): unknown => {
    if (namesComponents(path)) return value;
    if (Array.isArray(value)) return value.map((item) => replace(item, path));
    if (isMap(value))
      return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, replace(inner, [...path, key])]));
    if (typeof value !== "string") return value;
    const isBackend = path[0] === "exporters" && path.at(-1)?.endsWith("endpoint") === true;
    return value.replaceAll(pattern, (found) => {
      const name = values.get(found) ?? "";
      return isBackend && OWN_NAMES.has(name) ? found : `<${name}>`;
    });
  };
  return replace(config, []) as Config;
}

const namesComponents = ([section, key]: readonly string[]): boolean =>
  section === "service" && (key === "pipelines" || key === "extensions");

export const placeholdersIn = (text: string): string[] => PLACEHOLDERS.filter((name) => text.includes(`<${name}>`));
