/** Where a collector answers health checks, according to the configuration that it runs with. */
import { listedIds } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { isMap } from "../agents/config-compare.ts";
import { expandVariables, type Environment } from "./collector-launch.ts";

const DEFAULT_ENDPOINT = "localhost:13133";

/**
 * The URL of an enabled health extension, preferring the one on the port of `configured`. Returns `configured` when the
 * configuration names no endpoint that can be resolved.
 */
export function healthUrlOf(config: unknown, environment: Environment, configured: string): string {
  if (!isMap(config)) return configured;
  const extensions = mapOf(config["extensions"]);
  const urls = listedIds(config, "extensions")
    .filter((id) => rowOf("extensions", id).servesHealth)
    .flatMap((id) => urlOf(mapOf(extensions[id]), environment) ?? []);
  const { port } = new URL(configured);
  return (urls.find((url) => url.port === port) ?? urls[0])?.href ?? configured;
}

const mapOf = (value: unknown): Readonly<Record<string, unknown>> => (isMap(value) ? value : {});

function urlOf(extension: Readonly<Record<string, unknown>>, environment: Environment): URL | undefined {
  const text = (value: unknown, otherwise: string): string =>
    typeof value === "string" ? expandVariables(value, environment) : otherwise;
  // Version 2 of the extension nests its server under `http`.
  const nested = Object.hasOwn(extension, "http");
  const server = nested ? mapOf(extension["http"]) : extension;
  const path = nested ? text(mapOf(server["status"])["path"], "/status") : text(server["path"], "/");
  const [, host, port] = /^(\[[\da-f:.]*\]|[\w.-]*):(\d{1,5})$/i.exec(text(server["endpoint"], DEFAULT_ENDPOINT)) ?? [];
  if (host === undefined || !path.startsWith("/")) return undefined;
  const { cert_file: certFile, cert_pem: certPem } = mapOf(server["tls"]);
  const scheme = certFile === undefined && certPem === undefined ? "http" : "https";
  // For each of these wildcard addresses, Go listens on both IPv4 and IPv6.
  const url = `${scheme}://${["", "0.0.0.0", "[::]"].includes(host) ? "127.0.0.1" : host}:${port}${path}`;
  return URL.canParse(url) ? new URL(url) : undefined;
}
