/** Where the exporters of a rendered configuration send data, and whether a team's list allows that. */
import { isMap } from "../agents/config-compare.ts";
import { addressOf } from "../forecast/addresses.ts";
import { currentType, respell, usedIds, wiringOf } from "../forecast/used-components.ts";
import { valueAt } from "../value-at.ts";
import { isWithin } from "./fleet-patterns.ts";

/**
 * `name` is the list entry that would allow the destination. It never includes a URL path or credentials, so it is safe
 * to show.
 */
export type Destination = { path: string[]; text: string } & (
  | { kind: "address" | "variable" | "exporter"; name: string }
  | { kind: "unreadable" }
);

export const EXPORTER_PREFIX = "exporter:";

/** Exporter types that send no data over the network. */
const LOCAL = new Set(["debug", "logging", "nop"]);
/**
 * Exporter types that send only to the addresses in their settings. Other types have defaults or derive an address, so
 * they are allowed by type.
 */
const ADDRESSED = new Set(
  "otlp otlpgrpc otlphttp otelarrow loadbalancing prometheus prometheusremotewrite kafka elasticsearch opensearch splunkhec zipkin loki clickhouse influxdb syslog".split(
    " ",
  ),
);
const ADDRESS_KEY =
  /(?:^|_)(?:endpoints?|urls?|uri|brokers?|hostnames|address(?:es)?|dsn|cloudid|site|domain|connection_string)$/i;
const RESOLVER_KEY = /^(?:hostname|service|service_name|namespace)$/i;
/** A variable here could expand to a map with an address in it. */
const CONTAINER_KEY = /^(?:protocol|otlp|resolver|static|dns|k8s|aws_cloud_map|api|logs|metrics|traces)$/i;
/** Maps with user-defined keys, such as headers. Their values are not destinations. */
const FREE_FORM_KEY = /headers$|^(?:external_labels|const_labels|connection_params)$/i;

export function destinationsOf(rendered: unknown): Destination[] {
  const wiring = wiringOf(rendered);
  const exporters = valueAt(wiring.config, ["exporters"]);
  if (typeof exporters === "string") return [readAddress(["exporters"], exporters)];
  const defined = Object.keys(isMap(exporters) ? exporters : {});
  const service = valueAt(wiring.config, ["service"]);
  // If a host supplies the pipelines, any exporter can be in use.
  const isOpen = JSON.stringify((isMap(service) ? service["pipelines"] : service) ?? null).includes("${");
  const used = new Set(isOpen ? defined : usedIds(wiring, "exporters"));
  return defined.filter((id) => used.has(id)).flatMap((id) => ofExporter(id, valueAt(exporters, [id])));
}

function ofExporter(id: string, settings: unknown): Destination[] {
  const path = ["exporters", id];
  const type = currentType("exporters", id);
  if (LOCAL.has(type)) return [];
  const addresses =
    typeof settings === "string"
      ? [readAddress(path, settings)]
      : addressesIn(type === "syslog" ? withPort(settings) : settings, path, false);
  // The loadbalancing exporter ignores `protocol.otlp.endpoint` and uses its resolver's addresses instead.
  const real = type === "loadbalancing" ? addresses.filter((it) => it.path.slice(2).join() !== PLACEHOLDER) : addresses;
  if (ADDRESSED.has(type) && real.length > 0) return real;
  return [{ kind: "exporter", name: EXPORTER_PREFIX + (id.split("/")[0] ?? ""), path, text: "" }, ...real];
}
/** The syslog exporter has its port in a setting of its own. */
function withPort(settings: unknown): unknown {
  const [endpoint, port = 514] = [valueAt(settings, ["endpoint"]), valueAt(settings, ["port"])];
  return isMap(settings) && typeof endpoint === "string" && typeof port === "number"
    ? { ...settings, endpoint: `${endpoint}:${port}` }
    : settings;
}

const PLACEHOLDER = "protocol,otlp,endpoint";

function addressesIn(value: unknown, path: string[], isAddress: boolean): Destination[] {
  if (Array.isArray(value)) return value.flatMap((item) => addressesIn(item, path, isAddress));
  if (isMap(value))
    return Object.entries(value).flatMap(([key, member]) => {
      const isNamed = ADDRESS_KEY.test(key) || (path.includes("resolver") && RESOLVER_KEY.test(key));
      return FREE_FORM_KEY.test(key) ? [] : addressesIn(member, [...path, key], isNamed);
    });
  if (typeof value === "number" && isAddress) return [readAddress(path, String(value))];
  if (typeof value !== "string" || value === "") return [];
  const isUrl = /^[a-z][a-z\d+]*:\/\//i.test(value);
  return isAddress || isUrl || CONTAINER_KEY.test(path.at(-1) ?? "") ? [readAddress(path, value)] : [];
}

const VARIABLE_AS_HOST = /^(?:[a-z][a-z\d+]*:\/\/\/?)?(\$\{[^{}]*\})(?::\d{1,5})?(?:\/[^@]*)?$/i;

function readAddress(path: string[], text: string): Destination {
  const [, variable] = VARIABLE_AS_HOST.exec(text) ?? [];
  if (variable !== undefined) return readVariable(path, text, variable);
  const { scheme, user, place, shown } = addressOf(text);
  // The default of a variable in the login could end the host early. `dns://SERVER/HOST` connects to HOST.
  const isAmbiguous =
    user.includes("$") || (/^[a-z\d+]+:\/\/[^/]/i.test(text) && !/^(?:https?|tcp|udp|clickhouse)$/.test(scheme));
  if (shown === undefined || isAmbiguous) return { kind: "unreadable", path, text };
  return { kind: "address", name: place.replace(/[/?#].*$/s, "").replace(/:$/, ""), path, text };
}

/**
 * A reference with a default or an inline provider counts as unreadable, because the commit chooses its value and it
 * can contain a secret.
 */
const readVariable = (path: string[], text: string, name: string): Destination =>
  /^\$\{(?:env:\w+|file:[^\s$]+)\}$/.test(name)
    ? { kind: "variable", name, path, text }
    : { kind: "unreadable", path, text };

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
  return isWithin(patterns, name) || isWithin(patterns, name.replace(/:\d+$/, ""));
}

export const isExporterEntry = (entry: string): boolean => /^exporter:[a-z]\w*$/.test(entry);
export const isHostEntry = (entry: string): boolean => /^(?:[\w*.-]+|\[[\da-f:]+\])(?::\d{1,5})?$/i.test(entry);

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
