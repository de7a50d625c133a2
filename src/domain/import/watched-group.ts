/**
 * Turns the shared configuration of a group of watched hosts into one for a fleet, by replacing host-specific values.
 */
import { isMap, resourceAttributes } from "../agents/config-compare.ts";
import { DEFAULT_DISTRIBUTION } from "../artifact/asset.ts";
import { FIRST_SIGNED } from "../gitops/checks/check-upstream.ts";
import { compareVersions, normalizeVersion } from "../updater/version.ts";
import { valueAt } from "../value-at.ts";
import { mapLeaves, placeText, type Config, type Path } from "./collector-file.ts";
import { HOST_TEMPLATES, type TemplatedValue } from "./host-templates.ts";
import type { ImageVersion } from "./plan-import.ts";
import { ImportRefused } from "./refused.ts";

/** `mustBeSet`: `replacement` reads a variable that the user must set on each host. */
export type HostValue = { name: string; replacement: string; mustBeSet: boolean; paths: string[] };
type Group = { hostValues: readonly string[]; isKubernetes: boolean };

/** The collector chart sets these in every pod. References also work in a fallback, and all pods share one rendering. */
const CHART_VARIABLES: ReadonlyMap<string, string> = new Map([
  ["host.name", "OTEL_K8S_POD_NAME"],
  ["host.ip", "MY_POD_IP"],
  ["k8s.pod.name", "OTEL_K8S_POD_NAME"],
  ["k8s.pod.ip", "MY_POD_IP"],
  ["k8s.node.name", "K8S_NODE_NAME"],
  ["k8s.node.ip", "K8S_NODE_IP"],
]);

const isTemplated = (name: string): name is TemplatedValue => Object.hasOwn(HOST_TEMPLATES, name);

function replacementOf(name: string, isPod: boolean): Omit<HostValue, "paths"> {
  const known = isPod ? CHART_VARIABLES.get(name) : undefined;
  if (known === undefined && isTemplated(name)) return { name, replacement: HOST_TEMPLATES[name], mustBeSet: false };
  const variable = known ?? name.toUpperCase().replaceAll(/\W/g, "_");
  return { name, replacement: `\${env:${variable}}`, mustBeSet: known === undefined };
}

/**
 * Replaces placeholders with references. The placeholders listed in `templates` are left for `planImport`. Throws
 * ImportRefused.
 */
export function replaceHostValues(
  shared: Config,
  { hostValues, isKubernetes }: Group,
): { config: Config; templates: TemplatedValue[]; values: HostValue[] } {
  const key = keyWith(shared, hostValues, []);
  if (key !== undefined)
    throw new ImportRefused(
      `the key ${placeText(key)} differs between hosts, and a blueprint's keys cannot. Import a host's file instead: myrctl import FILE`,
    );
  const all = hostValues.map((name): HostValue => ({ ...replacementOf(name, isKubernetes), paths: [] }));
  const config = mapLeaves(shared, (leaf, path) => {
    if (typeof leaf !== "string") return leaf;
    return all.reduce((text, { name, replacement, paths }) => {
      if (text.includes(`<${name}>`)) paths.push(placeText(path));
      return replacement.startsWith("$") ? text.replaceAll(`<${name}>`, () => replacement) : text;
    }, leaf);
  }) as Config;
  const values = all.filter(({ paths }) => paths.length > 0);
  const templates = values.flatMap(({ name, replacement }) => (replacement.startsWith("$") ? [] : name));
  return { config, templates: templates.filter(isTemplated), values };
}

function keyWith(value: unknown, names: readonly string[], path: Path): Path | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  for (const [key, member] of Object.entries(value)) {
    const below = [...path, Array.isArray(value) ? Number(key) : key];
    const found = names.some((name) => key.includes(`<${name}>`)) ? below : keyWith(member, names, below);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The version for the fleet, or why it gets none. A wrong one would replace the collector of each host that joins. */
export function versionOfGroup(
  { serviceName, version }: { serviceName: string; version: string },
  reported: Config,
): ImageVersion | string {
  const resource = valueAt(reported, ["service", "telemetry", "resource"]);
  const own = isMap(resource) ? resourceAttributes(resource) : {};
  if (["service.name", "service.version"].some((name) => Object.hasOwn(own, name)))
    return "the configuration overrides the name or version that the collector reports";
  if (serviceName !== DEFAULT_DISTRIBUTION)
    return `the hosts run ${serviceName || "an unnamed build"}, not the default distribution ${DEFAULT_DISTRIBUTION}`;
  const target = normalizeVersion(version);
  if (target === undefined || /[-+]/.test(target)) return "the hosts do not run a release";
  if (compareVersions(target, FIRST_SIGNED) < 0)
    return `the hosts run ${target}, and the server can install only ${FIRST_SIGNED} and newer`;
  return { distribution: serviceName, target };
}
