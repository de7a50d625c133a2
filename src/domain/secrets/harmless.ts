/**
 * Decides how much of a value may be kept if it may be the expansion of a variable or a file. Unlike the detector, this
 * masks whatever it does not know.
 */
import { isSecretKey, looksGenerated } from "./names.ts";
import { MASK } from "./spans.ts";

const oneOf = (names: string): RegExp => new RegExp(`^(?:${names.trim().replaceAll(/\s+/g, "|")})$`);

/** Maps whose keys the user chooses, so a key says nothing about its value. */
const FREE_MAP = oneOf(String.raw`
  \w*headers \w*params \w*parameters \w*labels \w*attributes \w*fields \w*tags resource env properties variables`);
const FREE_VALUE = oneOf(String.raw`(?:\w+_)?values? replacement`);
/** A collector refuses a word that it does not know in these settings. */
const CHOICE = oneOf(String.raw`
  action auth_type balancer_name compression context detectors encoding error_mode format from initial_offset level
  m(?:in|ax)_version match_type min mode on_error propagators protocol scheme sizer start_at \w*strategy
  \w*temporality\w* transport type verbosity`);
/** These name a component, an attribute, a job or the state that outlasts a restart. */
const NAME = oneOf(String.raw`
  authenticator storage from_attribute from_context metadata_keys job_name group group_id subscription topics?`);
/** In a processor, `include` and `exclude` match telemetry instead. */
const FILE = oneOf(String.raw`include exclude directory root_path \w*output_paths \w+_file`);
const URL_PATH = oneOf(String.raw`path metrics_path \w+_url_path`);
const ADDRESS = oneOf(String.raw`
  (?:\w+_)?(?:endpoints?|url|address) host hostnames? targets brokers allowed_origins`);
const OTTL = oneOf(String.raw`(?:\w+_)?(?:statements?|conditions?) log_record span spanevent metric datapoint`);
const PROTOCOL_WORD = oneOf(String.raw`
  v\d{1,2}(?:development)? api otlp opamp logs metrics traces profiles push write prom prometheus loki health status config`);
const SCHEMA_URL = /^https:\/\/opentelemetry\.io\/schemas\/[\d.]{1,10}$/;
const DURATION = /^(?:\d{1,4}(?:\.\d{1,9})?(?:[nuµm]?s|[mhdwy])){1,3}$/;

/** `path`: the keys above the value, without list indexes. `isFree`: the user chose one of them. */
export type Setting = { path: readonly string[]; isFree: boolean };

export const ROOT: Setting = { path: [], isFree: false };

/** `isItem`: the map is an entry of a list, such as `{key: …, action: …}`, whose keys are fixed. */
export function settingBelow({ path, isFree }: Setting, key: string, isItem: boolean): Setting {
  const isInFreeMap = path.length > 2 && !isItem && FREE_MAP.test(path.at(-1) ?? "");
  return { path: [...path, key], isFree: isFree || isInFreeMap };
}

/** Returns the value, its harmless parts, or the mask. */
export function harmlessPart(value: string | number | bigint, { path, isFree }: Setting): string | number | bigint {
  const key = path.at(-1) ?? "";
  const edits = path[0] === "processors" || path[0] === "connectors";
  if (key === "schema_url" && SCHEMA_URL.test(String(value))) return value;
  if (isFree || FREE_VALUE.test(key) || isSecretKey(key)) return MASK;
  if (typeof value !== "string" || DURATION.test(value)) return value;
  if (path[0] === "service" && (path[1] === "pipelines" || path[1] === "extensions")) return harmlessName(value);
  if (CHOICE.test(key) || NAME.test(key)) return harmlessName(value);
  if (FILE.test(key) && !edits) return value;
  if (URL_PATH.test(key)) return harmlessPath(value);
  if (ADDRESS.test(key)) return harmlessAddress(value);
  return OTTL.test(key) && edits ? harmlessOttl(value) : MASK;
}

export const harmlessName = (text: string): string =>
  /^[\w$][\w./-]{0,100}$/.test(text) && withoutTokens(text) === text ? text : MASK;

const withoutTokens = (text: string): string =>
  text.replaceAll(/[\w+=-]{16,}/g, (word) => (looksGenerated(word) || /[\da-f-]{16}/i.test(word) ? MASK : word));

const harmlessPath = (path: string): string =>
  path.replaceAll(/[^/]+/g, (segment) => (PROTOCOL_WORD.test(segment) ? segment : MASK));

const PARTS = /^([a-z]{1,12}:\/{2,3})?(.*@)?((?:\[[\da-f:]+\]|[\w.*-]*|::1?)(?::\d{1,5})?)(\/[^?#]*)?([?#].*)?$/is;

/** Keeps the scheme, the host, the port and the words of well-known paths. */
export function harmlessAddress(text: string): string {
  const [whole, scheme = "", login, host = "", path = "", query] = PARTS.exec(text) ?? [];
  // An `@` after a slash may be part of a path or a query, and then no host follows it.
  if (whole === undefined || /[/?#]/.test(login ?? "")) return scheme + MASK;
  const ends = [login === undefined ? "" : `${MASK}@`, query === undefined ? "" : `?${MASK}`];
  return `${scheme}${ends[0]}${withoutTokens(host)}${harmlessPath(path)}${ends[1]}`;
}

const OTTL_LITERAL = /(?<=[\w\]]\[)"[\w./-]{1,100}"(?=\])|"(?:[^"\\]|\\.)*"|\b(?:0x\w+|\d[\d.]{3,})/g;

/** Keeps the functions and the names of attributes. */
function harmlessOttl(text: string): string {
  const code = text.replaceAll(OTTL_LITERAL, "");
  if (!/^[\w\s.,:()[\]{}=!<>+*/-]+$/.test(code) || !/\w\(| [=!<>]=? /.test(code)) return MASK;
  return text.replaceAll(OTTL_LITERAL, (literal: string, at: number) => {
    if (!literal.startsWith('"')) return MASK;
    const isName = literal === '"service.name"' || /[\w\]]\[$/.test(text.slice(Math.max(0, at - 2), at));
    return `"${isName ? harmlessName(literal.slice(1, -1)) : MASK}"`;
  });
}
