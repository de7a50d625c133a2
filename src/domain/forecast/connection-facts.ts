/** The settings of a receiver or exporter that say where it connects, for which tenant and with which credentials. */
import { addressOf } from "../collector/addresses.ts";
import { currentType } from "../collector/id.ts";
import { isMap } from "../agents/config-compare.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { certaintyOfHeader, certaintyOfName, isConnectionKey, isHeadersKey, isSecretField } from "../secrets/names.ts";
import { valueAt } from "../value-at.ts";

export type FactKind = "destination" | "tenant" | "header" | "encoding" | "credentials" | "tls_off" | "tls_unverified";
/** `label` and `shown` may appear in a message. `value` can be a secret, so it is only compared. */
export type Fact = { kind: FactKind; label: string; value: string; shown?: string | undefined };

const TUNING = /^(?:sending_queue|retry_on_failure|remote_write_queue|batcher|keepalive|wal|storage|timeout|retry)$/;
const ENDPOINT = /(?:^|_)(?:endpoints?|urls?|brokers|hostnames?|addresses)$/;
const DESTINATION = new RegExp(
  "(?:^|_)(?:topics?|index|path|directory|bucket|prefix|database|table_name|region|project|site|realm|domain|dataset|" +
    "cloudid|log_group_name|stream_name|port|service|container|topic_from_attribute|topic_from_metadata_key)$",
);
const TENANT = /tenant|(?:^|[_-])(?:org|organization|account|project|dataset|workspace)(?:[_-]?id)?$/;
const LOGIN = /^(?:user|username|client_id|role_arn|mechanism)$|(?:token|password|credentials?|secret|key)_file$/;
const TRANSPORT_HEADER = /^(?:user-agent|accept|(?:accept|content)-encoding|connection)$/;
const SIGNAL_KEY = /^(logs|metrics|traces|profiles)(?:_|$)/;

/** `signals` are the signals that the component carries. Settings for other signals have no effect. */
export function factsOf(settings: unknown, extensions: unknown, signals: readonly string[]): Fact[] {
  const visit = (value: unknown, path: readonly string[]): Fact[] => {
    const key = path.at(-1) ?? "";
    const signal = SIGNAL_KEY.exec(key)?.[1];
    if (value === null || TUNING.test(key) || (signal !== undefined && !signals.includes(signal))) return [];
    if (isHeadersKey(key)) return headersOf(value);
    if (key === "authenticator") return authenticatorFacts(value, extensions, []);
    if (Array.isArray(value)) return value.flatMap((item) => visit(item, path));
    if (isMap(value)) return Object.entries(value).flatMap(([name, member]) => visit(member, [...path, name]));
    return path.length === 0 ? [] : settingFacts(path, textOf(value));
  };
  // A host can supply all settings from one file or variable.
  if (typeof settings === "string")
    return [{ kind: "destination", label: "the source of its settings", value: settings }];
  return visit(settings, []);
}

/** A number equals its quoted form. */
const textOf = (value: unknown): string => (typeof value === "string" ? value : canonicalJson(value));

const TLS_OFF: Fact = { kind: "tls_off", label: "TLS", value: "" };

function settingFacts(path: readonly string[], value: string): Fact[] {
  const [key = "", parent = ""] = path.toReversed();
  const label = path.filter((it) => it !== "protocols").join(".");
  if (value === "") return [];
  if (parent === "tls" || parent === "tls_config") return tlsFacts(key, value);
  if (/^(?:max|min|num)_|^(?:true|false)$/.test(key) || /^(?:true|false)$/.test(value)) return [];
  if (certaintyOfName(key) !== undefined || isSecretField(parent, key) || LOGIN.test(key))
    return [{ kind: "credentials", label, value }];
  if (key === "encoding")
    return [{ kind: "encoding", label, value, shown: /^[a-z][a-z\d_/-]{0,23}$/.test(value) ? value : undefined }];
  if (ENDPOINT.test(key) && key !== "proxy_url") {
    const { scheme, user, place, shown } = addressOf(value);
    return [
      { kind: "destination", label, value: place, shown },
      ...(user === "" ? [] : [{ kind: "credentials" as const, label: `the login in ${label}`, value: user }]),
      ...(scheme === "http" ? [TLS_OFF] : []),
    ];
  }
  if (DESTINATION.test(key) || isConnectionKey(key) || key === "include")
    return [{ kind: "destination", label, value }];
  return TENANT.test(key) ? [{ kind: "tenant", label, value }] : [];
}

function tlsFacts(key: string, value: string): Fact[] {
  if (/^(?:cert|key)_(?:file|pem)$/.test(key)) return [{ kind: "credentials", label: "TLS certificate", value }];
  if (/^(?:client_)?ca_(?:file|pem)$/.test(key)) return [{ kind: "credentials", label: "trusted CA", value }];
  if (value === "false" || value.endsWith(":-false}")) return [];
  if (key === "insecure") return [TLS_OFF];
  return key === "insecure_skip_verify" ? [{ kind: "tls_unverified", label: "TLS verification", value: "" }] : [];
}

/** Headers are a map, or a list of names and values. */
function headersOf(headers: unknown): Fact[] {
  if (isMap(headers)) return Object.entries(headers).flatMap(([name, value]) => headerFacts(name, value));
  if (!Array.isArray(headers)) return [{ kind: "header", label: "the source of its headers", value: String(headers) }];
  return headers.filter(isMap).flatMap(({ name, key, action, ...source }) => {
    const isFixed = Object.keys(source).join() === "value";
    return headerFacts(String(name ?? key), action === "delete" ? null : isFixed ? source["value"] : source);
  });
}

function headerFacts(written: string, value: unknown): Fact[] {
  const name = written.toLowerCase();
  if (TRANSPORT_HEADER.test(name)) return [];
  const other = TENANT.test(name) || name.endsWith("orgid") ? "tenant" : "header";
  // A malformed line such as `Authorization Bearer abc:` has its value in the name.
  const label = /^[\w.-]{1,64}$/.test(name) ? `header ${name}` : "a header";
  return [{ kind: certaintyOfHeader(name) === "certain" ? "credentials" : other, label, value: textOf(value) }];
}

function authenticatorFacts(id: unknown, extensions: unknown, seen: readonly string[]): Fact[] {
  if (typeof id !== "string" || seen.includes(id)) return [];
  const type = currentType("extensions", id);
  const settings = valueAt(extensions, [id]);
  if (type === "headerssetter")
    return [
      ...headersOf(valueAt(settings, ["headers"]) ?? []),
      ...authenticatorFacts(valueAt(settings, ["additional_auth"]), extensions, [...seen, id]),
    ];
  const kept = Object.entries(isMap(settings) ? settings : {}).filter(([key]) => !/timeout|expiry_buffer/.test(key));
  return [{ kind: "credentials", label: "authenticator", value: canonicalJson([type, Object.fromEntries(kept)]) }];
}

/** Equal for two lists that have the same facts in any order. */
export const factsKey = (facts: readonly Fact[]): string =>
  JSON.stringify([...new Set(facts.map(({ label, value }) => `${label}=${value}`))].toSorted());
