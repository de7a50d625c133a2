/** Where the exporters of a rendered configuration send data, and whether a team's list allows that. */
import { isCounting, respell, usedIds, wiringOf, writtenPipelines } from "../collector/config.ts";
import { currentType, parseId, rowOf } from "../collector/id.ts";
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";
import { isWithin } from "./fleet-patterns.ts";
import { isHarmlessParameter, readAddress, type Dialect, type ReadAddress } from "./destination-address.ts";

/**
 * `name` is the list entry that would allow the destination. It never includes a URL path or credentials, so it is safe
 * to show.
 */
export type Destination = {
  path: string[];
  text: string;
  /** It chooses a site behind the address, as a Host header does, so its port means nothing. */
  isSite?: true;
} & (ReadAddress | { kind: "exporter"; name: string });

export const EXPORTER_PREFIX = "exporter:";

const ADDRESS_KEY =
  /(?:^|_)(?:endpoints?|urls?|uri|brokers?|hostnames|address(?:es)?|dsn|cloudid|site|domain|connection_string)$/i;
const RESOLVER_KEY = /^(?:hostname|service|service_name|namespace)$/i;
const SITE_KEY = /^(?:host|:?authority|server_name_override)$/i;
/** A variable here could expand to a map with an address in it. */
const CONTAINER_KEY =
  /^(?:protocol|otlp|resolver|static|dns|k8s|aws_cloud_map|api|logs|metrics|traces|connection_params)$/i;
/** Maps with user-defined keys. Their values are not destinations. */
const FREE_FORM_KEY = /^(?:external_labels|const_labels)$/i;
/** The commit chooses the value of such a reference, and it can be a map. */
const CHOSEN_VALUE = /^\$\{(?!(?:env:\w+|file:[^\s$]+)\}$)(?:yaml:.*|.*[{[:]\s.*|.*(?<!\$)[{[].*)\}$/s;

type Place = { path: string[]; dialect: Dialect; ports?: string[] | undefined };

export function destinationsOf(rendered: unknown): Destination[] {
  const wiring = wiringOf(rendered);
  const exporters = valueAt(wiring.config, ["exporters"]);
  if (typeof exporters === "string") return addressesAt({ path: ["exporters"], dialect: "grpc" }, exporters);
  const defined = Object.keys(isMap(exporters) ? exporters : {}).filter((id) => !isCounting(wiring.config, id));
  const service = valueAt(wiring.config, ["service"]);
  // If a host supplies the pipelines, any exporter can be in use.
  const isOpen = JSON.stringify((isMap(service) ? writtenPipelines(wiring.config) : service) ?? null).includes("${");
  const used = new Set(isOpen ? defined : usedIds(wiring, "exporters"));
  return defined.filter((id) => used.has(id)).flatMap((id) => ofExporter(id, valueAt(exporters, [id])));
}

function ofExporter(id: string, settings: unknown): Destination[] {
  const path = ["exporters", id];
  const type = currentType("exporters", id);
  const { sendsTo } = rowOf("exporters", id);
  if (sendsTo === "log" || sendsTo === "nothing") return [];
  const dialect = sendsTo === "anywhere" ? "url" : sendsTo;
  const addresses = addressesIn(
    type === "syslog" ? withPort(settings) : settings,
    { path, dialect },
    typeof settings === "string",
  );
  // The loadbalancing exporter ignores `protocol.otlp.endpoint` and uses its resolver's addresses instead.
  const real = type === "loadbalancing" ? addresses.filter((it) => it.path.slice(2).join() !== PLACEHOLDER) : addresses;
  const isAddressed = real.some((it) => it.isSite !== true && !it.path.some((key) => key.includes("proxy")));
  if (sendsTo !== "anywhere" && isAddressed) return real;
  return [{ kind: "exporter", name: EXPORTER_PREFIX + parseId(id).type, path, text: "" }, ...real];
}
/** The syslog exporter has its port in a setting of its own. */
function withPort(settings: unknown): unknown {
  const [endpoint, port = 514] = [valueAt(settings, ["endpoint"]), valueAt(settings, ["port"])];
  return isMap(settings) && typeof endpoint === "string" && typeof port === "number"
    ? { ...settings, endpoint: `${endpoint}:${port}` }
    : settings;
}

const PLACEHOLDER = "protocol,otlp,endpoint";

function addressesIn(value: unknown, place: Place, isAddress: boolean): Destination[] {
  const { path } = place;
  if (Array.isArray(value)) return value.flatMap((item) => addressesIn(item, place, isAddress));
  if (isMap(value)) {
    const ports = path.at(-2) === "resolver" ? resolverPorts(value) : place.ports;
    return Object.entries(value).flatMap(([key, member]) =>
      ofSetting(key, member, { ...place, path: [...path, key], ports }),
    );
  }
  if (typeof value === "number" && isAddress) return addressesAt(place, String(value));
  if (typeof value !== "string" || value === "") return [];
  const isUrl = /^[a-z][a-z\d+]*:\/\//i.test(value);
  if (isAddress || CONTAINER_KEY.test(path.at(-1) ?? "")) return addressesAt(place, value);
  if (isUrl) return addressesAt({ ...place, dialect: "url" }, value);
  return CHOSEN_VALUE.test(value) ? [unreadable(path, value)] : [];
}

function ofSetting(key: string, value: unknown, place: Place): Destination[] {
  const { path } = place;
  if (FREE_FORM_KEY.test(key)) return [];
  // The full name of a Pulsar topic only looks like a URL.
  if (key === "topic" && typeof value === "string" && /^persistent:\/\/[\w./=:-]+$/.test(value)) return [];
  if (/headers$/i.test(key)) return sitesInHeaders(value, path);
  if (path.at(-2) === "connection_params") {
    if (key === "http_proxy") return addressesIn(value, { path, dialect: "url" }, true);
    return isHarmlessParameter(key) ? [] : [unreadable(path, `${key}=${String(value)}`)];
  }
  if (SITE_KEY.test(key) && key.toLowerCase() !== "host") return siteAt(path, value);
  // A cloud ID has its address in base64.
  if (/cloudid$/i.test(key) && typeof value === "string" && !value.startsWith("${")) return [unreadable(path, value)];
  return addressesIn(value, place, ADDRESS_KEY.test(key) || (path.includes("resolver") && RESOLVER_KEY.test(key)));
}

/** A resolver has its ports in a setting of their own. */
const resolverPorts = (resolver: Record<string, unknown>): string[] =>
  [resolver["port"] ?? resolver["ports"] ?? 4317].flat().map(String);

/** Headers are a map, or a list of names and values. */
function sitesInHeaders(headers: unknown, path: string[]): Destination[] {
  if (typeof headers === "string") return CHOSEN_VALUE.test(headers) ? [unreadable(path, headers)] : [];
  if (isMap(headers))
    return Object.entries(headers).flatMap(([name, value]) =>
      SITE_KEY.test(name) ? siteAt([...path, name], value) : [],
    );
  return (Array.isArray(headers) ? headers : []).flatMap((it: unknown) => {
    const name = valueAt(it, ["name"]);
    if (typeof name !== "string" || name.includes("${")) return [unreadable(path, JSON.stringify(it))];
    return SITE_KEY.test(name) ? siteAt(path, valueAt(it, ["value"])) : [];
  });
}

const siteAt = (path: string[], value: unknown): Destination[] =>
  addressesIn(value, { path, dialect: "grpc" }, true).map((it) => ({ ...it, isSite: true }));

const unreadable = (path: string[], text: string): Destination => ({ kind: "unreadable", path, text });

/** The collector splits a string at its commas if the setting is a list. */
const addressesAt = ({ path, dialect, ports }: Place, text: string): Destination[] =>
  text
    .split(",")
    .flatMap((address) =>
      (ports ?? [undefined]).map((port): Destination =>
        /^\d*$/.test(port ?? "")
          ? { ...readAddress(address.trim(), dialect, port), path, text }
          : unreadable(path, text),
      ),
    );

/** A list allows any destination by its exact text, and most by `name`. */
export function isAllowed(destination: Destination, list: readonly string[]): boolean {
  const allowed = list.map((entry) => String(respell(entry)));
  if (destination.text !== "" && allowed.includes(destination.text)) return true;
  if (destination.kind === "unreadable") return false;
  const { kind, name } = destination;
  if (kind === "variable") return allowed.includes(name);
  const typeOf = (entry: string): string => currentType("exporters", entry.slice(EXPORTER_PREFIX.length));
  const [types, hosts] = [allowed.filter(isExporterEntry), allowed.filter(isHostEntry).map((it) => it.toLowerCase())];
  if (kind === "exporter") return types.some((entry) => typeOf(entry) === typeOf(name));
  const patterns = hosts.map((entry) => entry.replace(/^(?:127\.0\.0\.1|\[::1\])(?=:|$)/, "localhost"));
  const withoutPort = (address: string): string => address.replace(/:\d+$/, "");
  return (
    isWithin(patterns, name) || isWithin(destination.isSite ? patterns.map(withoutPort) : patterns, withoutPort(name))
  );
}

export const isExporterEntry = (entry: string): boolean => /^exporter:[a-z]\w*$/.test(entry);
export const isHostEntry = (entry: string): boolean => /^(?:[\w*.-]+|\[[\da-f:]+\])(?::\d{1,5})?$/i.test(entry);
/**
 * Allows only its exact text, so it is safe for any scheme. An HTTP URL would be mistaken for a prefix, and a login would
 * be shown with the list.
 */
export const isUrlEntry = (entry: string): boolean => /^(?!https?:)[a-z][a-z\d+.-]*:\/\/[^\s*@]+$/i.test(entry);

export function refusalText(destination: Destination): string {
  const subject = destination.path[1] === undefined ? "the exporters section" : `the exporter ${destination.path[1]}`;
  if (destination.kind === "unreadable")
    return `the destination in ${destination.path.join(".")} cannot be resolved, and the team's destinations do not list its exact text`;
  const verb = {
    address: "sends to",
    variable: "takes its destination from",
    exporter: "can choose its own destination, so it needs",
  };
  return `${subject} ${verb[destination.kind]} ${destination.name}, which is not among the team's destinations`;
}
