/** The forms of an address whose host is certain. Every other form is unreadable. */
import { plainHost } from "../collector/addresses.ts";

/** `name` is a host with its port, if it has one, or a variable. */
export type ReadAddress = { kind: "address" | "variable"; name: string } | { kind: "unreadable" };
/** `grpc` dials a path or a login as if it were the host. `dsn` takes settings, such as a proxy, from the query. */
export type Dialect = "grpc" | "url" | "dsn";

/** A default or an inline provider would let the commit choose the value. */
const VARIABLE = String.raw`\$\{(?:env:\w+|file:[^\s\x24{},]+)\}`;
const HOST = String.raw`(?:(?<variable>${VARIABLE})|(?<host>[\w.-]+|\[[\da-f:]+\]))(?::(?<port>\d{1,5}))?`;
const text = (characters: string): string => String.raw`(?:[\w.~%+=${characters}-]|\$\{env:\w+\})*`;
const URL_START = String.raw`(?:(?<scheme>https?|tcp|udp|clickhouse)://(?:[\w.~%+=:!*&-]*@)?)?${HOST}`;
/** Without a login or a path, in which a Pulsar client could find further brokers. */
const PULSAR_FORM = new RegExp(String.raw`^(?<scheme>pulsar(?:\+ssl)?)://${HOST}/?$`, "i");
const FORMS: Record<Dialect, RegExp> = {
  grpc: new RegExp(String.raw`^(?:(?<scheme>https?)://|(?:dns|passthrough):///)?${HOST}/?$`, "i"),
  url: new RegExp(String.raw`^${URL_START}(?:/${text("/:")})?(?:\?${text("/:&")})?$`, "i"),
  dsn: new RegExp(String.raw`^${URL_START}(?:/[\w.-]*)?(?:\?(?<query>[\w.=&-]*))?$`, "i"),
};
const DEFAULT_PORTS = new Map([
  ["http", "80"],
  ["https", "443"],
  ["pulsar", "6650"],
  ["pulsar+ssl", "6651"],
]);

/** The settings of a ClickHouse connection that choose no address. */
export const isHarmlessParameter = (name: string): boolean =>
  /^(?:database|username|password|secure|skip_verify|debug|compress(?:_level)?|(?:dial|read)_timeout|max_\w+|\w*async_insert\w*|conn_max_lifetime|block_buffer_size|connection_open_strategy|client_info_product)$/.test(
    name,
  );

export function readAddress(address: string, dialect: Dialect, defaultPort?: string): ReadAddress {
  const match = FORMS[dialect].exec(address) ?? (dialect === "url" ? PULSAR_FORM.exec(address) : null);
  const { scheme = "", variable, host, port, query = "" } = match?.groups ?? {};
  const parameters = query.split("&").filter((it) => it !== "");
  if (!parameters.every((it) => isHarmlessParameter(it.split("=")[0] ?? ""))) return { kind: "unreadable" };
  if (variable !== undefined) return { kind: "variable", name: variable };
  // gRPC reads `unix:4317` as a socket.
  if (host === undefined || (dialect === "grpc" && /^(?:unix|unix-abstract|dns|passthrough|xds)$/i.test(host)))
    return { kind: "unreadable" };
  // gRPC drops the scheme, and then always assumes 443.
  const implied = dialect === "grpc" && scheme !== "" ? "443" : DEFAULT_PORTS.get(scheme.toLowerCase());
  const known = port ?? defaultPort ?? implied;
  return { kind: "address", name: plainHost(host) + (known === undefined ? "" : `:${known}`) };
}
