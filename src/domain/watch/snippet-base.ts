/**
 * Reads what a snippet must keep from the user's files. A second configuration file, Helm values and a merge patch all
 * replace lists, so the snippet repeats each list that it adds to. Errors are `ImportRefused`, and quote no value.
 */
import { writtenPipelines } from "../collector/config.ts";
import { isMap } from "../agents/config-compare.ts";
import { longhand, mergeMaps, readCollectorPart } from "../import/collector-file.ts";
import { ImportRefused } from "../import/refused.ts";
import { parseInput, type Input } from "../import/yaml/parse-input.ts";
import { valueAt } from "../value-at.ts";

export const SNIPPET_TARGETS = ["file", "helm", "operator"] as const;
export type SnippetTarget = (typeof SNIPPET_TARGETS)[number];

export type SnippetBase = {
  /** The collector's configuration, as far as the files have it. */
  config: unknown;
  /** `service.extensions` */
  extensions: string[];
  /** The container's variables. */
  env: unknown[];
  /** The Helm value that contains the configuration. */
  configKey: "config" | "alternateConfig";
  resource?: { name: string; namespace?: string };
  /** The pods' image, if the files name it. It has no tag if the chart chooses one. */
  image?: string | undefined;
};

/** The Helm chart's default extensions, which its probes need. */
const CHART_EXTENSIONS = ["health_check"];
const CHART_KEYS = ["mode", "config", "alternateConfig", "presets", "image", "extraEnvs", "configMap", "command"];
const GET_RESOURCE = "kubectl get opentelemetrycollectors.v1beta1.opentelemetry.io NAME -o yaml";
export const RESOURCE = { apiVersion: "opentelemetry.io/v1beta1", kind: "OpenTelemetryCollector" } as const;

const NEEDED = {
  helm: "The snippet for Helm needs the release's values, because it replaces their extraEnvs and extensions. Pass the output of: helm get values RELEASE -n NAMESPACE -o yaml",
  operator: `The snippet for the Operator needs your resource, because it replaces spec.env and the extensions. Pass the output of: ${GET_RESOURCE}`,
};

/** `files` are in the order in which they are merged. Only the snippet for a file works without any, and then sets no list. */
export function readSnippetBase(target: SnippetTarget, files: readonly Input[]): SnippetBase | undefined {
  // A failed command leaves an empty file, which must not be read as the chart's default values.
  if (target !== "file" && files.every(({ text }) => text.trim() === "")) throw new ImportRefused(NEEDED[target]);
  if (files.length === 0) return undefined;
  const label = files.map((file) => file.label).join(", ");
  return { file: readConfig, helm: readValues, operator: readResource }[target](files, label);
}

function readConfig(files: readonly Input[], label: string): SnippetBase {
  const config = files.map((file) => longhand(readCollectorPart(file) ?? {})).reduce(mergeMaps);
  const extensions = extensionsOf(config, label);
  if (writtenPipelines(config) === undefined)
    throw new ImportRefused(
      `${label} has no service.pipelines. Pass every file that the collector reads, or choose the snippet for Helm or the Operator.`,
    );
  return { config, extensions: extensions ?? [], env: [], configKey: "config" };
}

function readValues(files: readonly Input[], label: string): SnippetBase {
  const values = files.flatMap(documentsOf).reduce(mergeMaps, {});
  const keys = isMap(values) ? Object.keys(values) : [""];
  if (keys.length > 0 && !keys.some((key) => CHART_KEYS.includes(key)))
    throw new ImportRefused(
      `${label} has no values of the opentelemetry-collector chart, such as mode or config. For a subchart, pass only its part.`,
    );
  if (valueAt(values, ["configMap", "create"]) === false || valueAt(values, ["configMap", "existingName"]))
    throw new ImportRefused(
      `${label} uses its own ConfigMap, so the chart ignores the configuration in values. Add the snippet for a file to that ConfigMap.`,
    );
  if (/--(?:config|set)\b/.test(JSON.stringify(valueAt(values, ["command", "extraArgs"]) ?? [])))
    throw new ImportRefused(
      `${label} passes more configuration in command.extraArgs, which can replace service.extensions. ${BY_HAND}`,
    );
  const alternate = valueAt(values, ["alternateConfig"]);
  const configKey = isMap(alternate) && Object.keys(alternate).length > 0 ? "alternateConfig" : "config";
  const config = valueAt(values, [configKey]);
  const hasDefault = configKey === "config" && valueAt(config, ["extensions", "health_check"]) !== null;
  const extensions = extensionsOf(config, label) ?? (hasDefault ? CHART_EXTENSIONS : []);
  return { config, extensions, env: listAt(values, ["extraEnvs"], label), configKey, image: chartImage(values) };
}

const textAt = (data: unknown, ...path: string[]): string | undefined => {
  const value = valueAt(data, path);
  return typeof value === "string" && value !== "" ? value : undefined;
};

/** The chart ignores the tag if there is a digest. */
function chartImage(values: unknown): string | undefined {
  const [repository, tag, digest] = ["repository", "tag", "digest"].map((key) => textAt(values, "image", key));
  if (repository === undefined) return undefined;
  if (digest !== undefined) return `${repository}@${digest}`;
  return tag === undefined ? repository : `${repository}:${tag}`;
}

function readResource(files: readonly Input[], label: string): SnippetBase {
  const found = files
    .flatMap(documentsOf)
    .flatMap((it) => (valueAt(it, ["kind"]) === "List" ? listAt(it, ["items"], label) : [it]))
    .filter((it) => valueAt(it, ["kind"]) === RESOURCE.kind);
  const [resource] = found;
  const [name, namespace] = ["name", "namespace"].map((key) => valueAt(resource, ["metadata", key]));
  const config = valueAt(resource, ["spec", "config"]);
  const advice = `Save one with: ${GET_RESOURCE}`;
  if (found.length !== 1) throw new ImportRefused(`${label} has ${found.length} ${RESOURCE.kind} resources. ${advice}`);
  if (!isMap(config) || !isName(name) || (namespace !== undefined && !isName(namespace)))
    throw new ImportRefused(
      `${label} is no v1beta1 resource with a valid name and a mapping in spec.config. ${advice}`,
    );
  return {
    config,
    extensions: extensionsOf(config, label) ?? [],
    env: listAt(resource, ["spec", "env"], label),
    configKey: "config",
    resource: { name, ...(namespace !== undefined && { namespace }) },
    // Without spec.image, the Operator chooses the image, and names it in the status.
    image: textAt(resource, "spec", "image") ?? textAt(resource, "status", "image"),
  };
}

/** Names are checked strictly, because they are inserted into shell commands. */
const isName = (value: unknown): value is string => typeof value === "string" && /^[a-z\d][a-z\d.-]*$/.test(value);

const BY_HAND = "Request the snippet for a configuration file, without passing yours, and merge it by hand.";

/** Undefined if the list is not set. */
function extensionsOf(config: unknown, label: string): string[] | undefined {
  const list = valueAt(config, ["service", "extensions"]);
  // The collector merges its files before it resolves references.
  const included = ["service", "extensions"].find((key) => typeof valueAt(config, [key]) === "string");
  if (included !== undefined)
    throw new ImportRefused(
      `${label} takes its ${included} section from a reference, and a second file would replace that whole section. ` +
        `Write the section into ${label} if you can. Otherwise: ${BY_HAND}`,
    );
  if (list === undefined || list === null) return list === null ? [] : undefined;
  if (Array.isArray(list) && list.every((id) => typeof id === "string")) return list;
  throw new ImportRefused(`${label} does not list its extensions by name, so the snippet cannot keep them. ${BY_HAND}`);
}

function listAt(data: unknown, path: readonly string[], label: string): unknown[] {
  const list = valueAt(data, path) ?? [];
  if (Array.isArray(list)) return list;
  throw new ImportRefused(`${label}: ${path.join(".")} must be a list`);
}

function documentsOf(file: Input): unknown[] {
  return parseInput(file, { merge: true }).documents.flatMap((document): unknown[] => {
    try {
      return [document.toJS()].filter((data) => data !== null);
    } catch (error) {
      throw new ImportRefused(`${file.label} has an unknown alias, or too many aliases`, { cause: error });
    }
  });
}
