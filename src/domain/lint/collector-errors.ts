/** Reads the output of a failed `otelcol validate`: each error with its place in the configuration. */
import { COMPONENT_SECTIONS } from "../collector/catalog/catalog.ts";
import { isPlainMap, type Plain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import { valueAt } from "./config-origin.ts";

export type CollectorError = { code: "invalid_config" | "collector_inconclusive"; path: Path; message: string };
/** `isCertain` means that the error would occur whatever values a host provides. */
type Found = { path: Path; message: string; isCertain?: boolean };
/** Decoding errors are nested: headings name the component, then the setting that the following lines are about. */
type Scope = { component: Path; setting: Path };

const MAX_MESSAGE = 500;
const PREAMBLE =
  /^(?:Error: |\d{4}\/\d\d\/\d\d [\d:]+ |collector server run finished with error: |failed to get config: |cannot unmarshal the configuration: |invalid configuration: |error decoding |\* )+/;
/** The list of valid types is stripped from messages, because it is long and its order changes between runs. */
const VALID_TYPES = / \(valid values: \[.*\]\)$/;
const HEADING = /(?:decoding failed due to the following error\(s\)|\d+ error\(s\) decoding):$/;
const LOCAL =
  /no such file or directory|cannot find the (?:file|path)|permission denied|directory must exist|only supported on|KUBERNETES_SERVICE_HOST/i;

/**
 * `replaced` lists the paths of placeholders. An error that a placeholder or the local machine may cause is
 * inconclusive.
 */
export function readCollectorErrors(output: string, config: Plain, replaced: readonly Path[]): CollectorError[] {
  const scope: Scope = { component: [], setting: [] };
  const errors = new Map<string, CollectorError>();
  // log lines come before the error
  for (const line of output.slice(Math.max(0, output.search(/^Error: /m))).split("\n")) {
    for (const { path, message, isCertain } of readLine(
      line.trim().replace(PREAMBLE, "").replace(VALID_TYPES, ""),
      config,
      scope,
    )) {
      const hasPlaceholder = replaced.some((place) => path.every((member, index) => place[index] === member));
      const code =
        isCertain !== true && (hasPlaceholder || LOCAL.test(message)) ? "collector_inconclusive" : "invalid_config";
      // the collector prints everything twice
      errors.set(JSON.stringify([path, message]), { code, path, message: message.slice(0, MAX_MESSAGE) });
    }
  }
  return [...errors.values()];
}

function readLine(line: string, config: Plain, scope: Scope): Found[] {
  const [, section = "", id] =
    /^'(\w+)':? (?:unknown type: ".*?" for id:|error reading configuration for) "(.+?)"/.exec(line) ?? [];
  if (id !== undefined) Object.assign(scope, { component: [section, id], setting: [section, id] });
  if (id !== undefined)
    return HEADING.test(line)
      ? []
      : [{ path: scope.component, message: line, isCertain: line.includes("unknown type") }];
  const [, name, rest = ""] = /^'(.*?)':? (.*)$/.exec(line) ?? [];
  if (name === undefined) return line === "" || HEADING.test(line) ? [] : [readValidation(line, config)];
  const members = name
    .split(/[.[\]]+/)
    .filter((it) => it !== "")
    .map((it) => (/^\d+$/.test(it) ? Number(it) : it));
  const candidates = [scope.setting, scope.component, []].map((base) => [...base, ...members]);
  const path = candidates.find((it) => valueAt(config, it) !== undefined) ?? scope.setting;
  if (HEADING.test(line)) {
    scope.setting = path;
    return [];
  }
  const keys = /^has invalid keys: (.*)$/.exec(rest)?.[1]?.split(", ");
  if (keys === undefined) return [{ path, message: line }];
  return keys.map((key) => ({
    path: findKey(config, path, key) ?? findKey(config, scope.component, key) ?? path,
    message: `${key} is not a known setting`,
    isCertain: true,
  }));
}

/** `receivers::otlp: …` from checking settings, or `failed to create "otlp" receiver …` from building pipelines. */
function readValidation(message: string, config: Plain): Found {
  const members = /^(\w+(?:::\S+?)+): /.exec(message)?.[1]?.split("::");
  if (members !== undefined) return { path: members.map((it) => (/^\d+$/.test(it) ? Number(it) : it)), message };
  const named = Array.from(message.matchAll(/"([^"]+)"/g), ([, id = ""]) =>
    COMPONENT_SECTIONS.filter((section) => message.includes(section.slice(0, -1))).map((section) => [section, id]),
  );
  return { path: named.flat().find((path) => valueAt(config, path) !== undefined) ?? [], message };
}

/** The nearest `key` at or below `base`. */
function findKey(config: Plain, base: Path, key: string): Path | undefined {
  const queue = [base];
  for (const path of queue) {
    const value = valueAt(config, path);
    if (isPlainMap(value) && Object.hasOwn(value, key)) return [...path, key];
    const members = Array.isArray(value) ? value.keys() : Object.keys(isPlainMap(value) ? value : {});
    for (const member of members) queue.push([...path, member]);
  }
  return undefined;
}
