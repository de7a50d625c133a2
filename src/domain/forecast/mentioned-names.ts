/**
 * The services, metrics and attributes that processors single out by name. The built-in sample includes them, so that a
 * rule about a user's own data has something to act on.
 */
import { typeOf } from "../collector/id.ts";
import { isPlainMap, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import { mapAt } from "../pipeline-test/otlp.ts";

export type Mentioned = { services: string[]; metrics: string[]; attributes: string[]; resourceAttributes: string[] };
type Mention = [kind: keyof Mentioned, name: unknown];

const MAX_OF_EACH = 50;
/** Matches a literal name, but not a pattern or a reference. */
const NAME = /^[A-Za-z][\w./: -]{0,127}$/;
const IN_STATEMENTS: [keyof Mentioned, RegExp][] = [
  ["services", /\["service\.name"\]\s*[=!]=\s*"([^"]+)"/g],
  ["metrics", /\bmetric\.name\s*[=!]=\s*"([^"]+)"/g],
  ["resourceAttributes", /\bdelete_key\(\s*resource\.attributes\s*,\s*"([^"]+)"/g],
  ["attributes", /\bdelete_key\(\s*(?:(?:log|span|datapoint)\.)?attributes\s*,\s*"([^"]+)"/g],
];
const BARE_NAME = /(?<![\w.])name\s*[=!]=\s*"([^"]+)"/g;

export function mentionedNames(configs: readonly PlainMap[]): Mentioned {
  const mentions = configs
    .flatMap((config) => ["processors", "connectors"].flatMap((kind) => Object.entries(mapAt(config, kind))))
    .flatMap(([id, settings]) => mentionsIn(settings, [typeOf(id)]));
  const of = (kind: keyof Mentioned): string[] => {
    const names = mentions.flatMap(([it, name]) => (it === kind && typeof name === "string" ? name : []));
    return [...new Set(names.filter((name) => NAME.test(name)))].toSorted().slice(0, MAX_OF_EACH);
  };
  return {
    services: of("services"),
    metrics: of("metrics"),
    attributes: of("attributes"),
    resourceAttributes: of("resourceAttributes"),
  };
}

/** `path` is the component's type, and then the keys that lead to `value`. */
function mentionsIn(value: Plain, path: readonly string[]): Mention[] {
  if (Array.isArray(value)) return value.flatMap((member) => mentionsIn(member, path));
  if (typeof value === "string") return mentionsInText(value, path);
  if (!isPlainMap(value)) return [];
  const kind = path[0] === "resource" ? "resourceAttributes" : "attributes";
  const own: Mention[] = value["action"] === "delete" || value["action"] === "hash" ? [[kind, value["key"]]] : [];
  return [...own, ...Object.entries(value).flatMap(([key, member]) => mentionsIn(member, [...path, key]))];
}

function mentionsInText(text: string, path: readonly string[]): Mention[] {
  const key = path.at(-1);
  if (key === "services") return [["services", text]];
  if (key === "metric_names" || (key === "include" && path[0] === "metricstransform")) return [["metrics", text]];
  const isOnMetrics = path.slice(1).some((it) => it.startsWith("metric"));
  const patterns: typeof IN_STATEMENTS = isOnMetrics ? [...IN_STATEMENTS, ["metrics", BARE_NAME]] : IN_STATEMENTS;
  return patterns.flatMap(([kind, pattern]) => Array.from(text.matchAll(pattern), ([, name]): Mention => [kind, name]));
}

/** The request headers that processors and extensions read, such as a tenant's. */
export function mentionedHeaders(configs: readonly PlainMap[]): string[] {
  const text = JSON.stringify(configs.map((it) => [it["processors"], it["extensions"]]));
  const names = Array.from(text.matchAll(/"from_context":"(?:metadata\.)?([\w-]+)"/g), ([, name = ""]) =>
    name.toLowerCase(),
  );
  // The request's own framing must stay as it is.
  return [...new Set(names)].filter((name) => !/^(?:host|connection|expect|content-.*|transfer-encoding)$/.test(name));
}
