/** Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, and chooses the route to a URL. It opens no connection. */
import { BlockList, isIP } from "node:net";
import { ProxyError } from "./proxy-error.ts";

export type Environment = Readonly<Record<string, string | undefined>>;
export type ProxyServer = {
  /** The name of the environment variable that configures this proxy. */
  variable: string;
  /** The proxy's URL, without credentials. */
  url: URL;
  /** `Proxy-Authorization`, if the variable has credentials. */
  headers: Record<string, string>;
};
type Variable = { name: string; value: string };
type ProxyVariable = "https_proxy" | "http_proxy" | "no_proxy";

/** Lower case wins, as in curl and Git. An empty variable counts as unset. */
export function readVariable(env: Environment, lowerCase: ProxyVariable): Variable | undefined {
  return [lowerCase, lowerCase.toUpperCase()]
    .map((name) => ({ name, value: env[name]?.trim() ?? "" }))
    .find(({ value }) => value !== "");
}

export const hasProxy = (env: Environment = process.env): boolean =>
  (readVariable(env, "https_proxy") ?? readVariable(env, "http_proxy")) !== undefined;

/** Whether a request to this URL goes to a proxy, usable or not. */
export const isProxied = (url: URL, env: Environment = process.env): boolean => variableFor(url, env) !== undefined;

/** Undefined means a direct connection. An unusable variable gives an error, so that no request bypasses the proxy. */
export function proxyFor(url: URL, env: Environment = process.env): ProxyServer | ProxyError | undefined {
  const variable = variableFor(url, env);
  return variable && parseProxy(variable);
}

/** Logs the proxies without their credentials, and warns about an unusable variable. */
export function logProxies(
  log: Record<"info" | "warn", (fields: object, message: string) => void>,
  env: Environment = process.env,
): void {
  const noProxy = readVariable(env, "no_proxy")?.value ?? "";
  for (const variable of [readVariable(env, "https_proxy"), readVariable(env, "http_proxy")]) {
    const proxy = variable && parseProxy(variable);
    if (proxy instanceof ProxyError) log.warn({ reason: proxy.message }, "requests that need the proxy will fail");
    else if (proxy) log.info({ variable: proxy.variable, proxy: proxy.url.origin, noProxy }, "using an outbound proxy");
  }
}

export const isSecure = ({ protocol }: URL): boolean => protocol === "https:" || protocol === "wss:";
export const portOf = (url: URL): number => Number(url.port || (isSecure(url) ? 443 : 80));
/** The host name, without the brackets of an IPv6 address or a trailing dot. */
export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|[\].]$/g, "");

function variableFor(url: URL, env: Environment): Variable | undefined {
  const variable = readVariable(env, isSecure(url) ? "https_proxy" : "http_proxy");
  if (variable === undefined) return undefined;
  const exceptions = (readVariable(env, "no_proxy")?.value ?? "").toLowerCase().split(/[\s,]+/);
  return [...THIS_MACHINE, ...exceptions].some((entry) => matches(entry, url)) ? undefined : variable;
}

/** These addresses are never proxied, because they would reach the proxy's machine instead of this one. */
const THIS_MACHINE = ["localhost", "127.0.0.0/8", "::1", "0.0.0.0", "::"];

function matches(entry: string, url: URL): boolean {
  if (entry === "*") return true;
  const [, pattern = entry, port] = /^\[(.*)\](?::(\d+))?$/.exec(entry) ?? /^([^:]*):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && Number(port) !== portOf(url)) return false;
  const host = hostOf(url);
  if (isIP(host) !== 0) return isInNetwork(host, pattern);
  const domain = pattern.replace(/^\*?\.|\.$/g, "");
  return domain !== "" && (host === domain || host.endsWith(`.${domain}`));
}

/** `network` is one address, or a range in CIDR notation. */
function isInNetwork(address: string, network: string): boolean {
  const [, base = "", bits] = /^([^/]+)(?:\/(\d+))?$/.exec(network) ?? [];
  const maxBits = isIP(base) === 6 ? 128 : 32;
  const prefix = Number(bits ?? maxBits);
  if (isIP(base) === 0 || prefix > maxBits) return false;
  const list = new BlockList();
  list.addSubnet(base, prefix, familyOf(base));
  return list.check(address, familyOf(address));
}

const familyOf = (address: string): "ipv4" | "ipv6" => (isIP(address) === 6 ? "ipv6" : "ipv4");

/** The error never repeats the value, which may contain a password. */
function parseProxy({ name, value }: Variable): ProxyServer | ProxyError {
  try {
    const url = new URL(value.includes("://") ? value : `http://${value}`);
    // After an unescaped / ? or # in a password, the credentials would be read as the host and port.
    if (!/^https?:$/.test(url.protocol) || url.pathname + url.search + url.hash !== "/") return invalid(name);
    const login = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
    const headers = login === ":" ? {} : { "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}` };
    return { variable: name, url: new URL(url.origin), headers };
  } catch {
    return invalid(name);
  }
}

const invalid = (name: string): ProxyError =>
  new ProxyError(
    "PROXY_INVALID",
    `${name} must be an http or https URL like http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded`,
  );
