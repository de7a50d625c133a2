/** Which attributes tell series apart, as far as a configuration and the semantic conventions show. */
import { isMap } from "../agents/config-compare.ts";
import { certaintyOfName } from "../secrets/names.ts";
import { textsAt } from "./config.ts";

/** These differ among the senders or targets of one collector, so one value for all merges them. */
export const INSTANCES = ["service.instance.id", "instance", "k8s.pod.name", "pod"];
export const HOSTS = [
  "host.name",
  "k8s.node.name",
  "host",
  "hostname",
  "host_name",
  "node",
  "replica",
  "collector",
  "k8s.cluster.name",
  "cluster",
];
/** The usual names of a source. */
export const IDENTITIES = [
  ...INSTANCES,
  ...HOSTS,
  "service.name",
  "service.namespace",
  "job",
  "k8s.namespace.name",
  "k8s.container.name",
  "container.name",
  "process.pid",
  "faas.instance",
];

/** The conventions' other attributes in these namespaces describe a source, or repeat one of its usual names. */
const DESCRIPTIVE =
  /^(?:os|process|telemetry|otel|host|container|k8s|cloud|aws|ec2|gcp|azure|faas|service|webengine|net|network|server|http|url|scheme|port)(?:$|\.)|(?:version|description)$/;

export const isSecretOrInternal = (key: string): boolean => key.startsWith("__") || certaintyOfName(key) === "certain";

/** Any resource attribute that is not known to be descriptive may be all that tells two sources apart. */
export const mayIdentify = (key: string): boolean =>
  IDENTITIES.includes(key) || !(DESCRIPTIVE.test(key) || isSecretOrInternal(key));

/** These are the same on all series of a source. A region, cluster or team can be what a source counts by. */
export const describesDeployment = (key: string): boolean =>
  /^(?:deployment[._])?(?:env|environment|fleet|collector)(?:[._](?:name|id))?$/i.test(key);

/** Reads the words of each alternative, such as `process.command` in `^process\.command.*`. */
export const patternMayIdentify = (pattern: string): boolean =>
  pattern
    .replaceAll(/\\|\(\?\w*[:)]|\.[*+]/g, "")
    .replaceAll(/(?<=\w\.)\([^()]*\)/g, "")
    .split("|")
    .some((it) => mayIdentify(/\w[\w.-]*/.exec(it)?.[0] ?? ""));

const NAMING =
  /^(?:keys|dimensions|labels|label|label_set|source_labels|from_attribute|tag_name|attribute_columns|resource_attributes|include_resource_attributes|resource_metrics_key_attributes|attributes)$/;
const READ = /(?<!set\([\w.]{0,16})attributes\["([^"]+)"\]/g;

/** The attributes that these settings read, label targets with, or group or count by. */
export function keysNamedIn(settings: unknown, isNaming = false): string[] {
  if (typeof settings === "string")
    return isNaming ? [settings] : Array.from(settings.matchAll(READ), ([, it = ""]) => it);
  if (Array.isArray(settings)) return settings.flatMap((it) => keysNamedIn(it, isNaming));
  if (!isMap(settings)) return [];
  const listed = [...textsAt(settings, "key"), ...textsAt(settings, "name")];
  const own = !isNaming || "action" in settings ? [] : listed.length > 0 ? listed : Object.keys(settings);
  return [...own, ...Object.entries(settings).flatMap(([key, it]) => keysNamedIn(it, NAMING.test(key)))];
}
