/**
 * Extracts the components and pipelines of a configuration. Every defined component counts, because a collector
 * rejects an unknown component even if no pipeline uses it.
 */
import { definedComponents, pipelinesOf } from "../collector/config.ts";
import { parseId, RENAMES } from "../collector/id.ts";

export type ConfigNeeds = { components: string[]; pipelines: string[] };

/** `data` is the parsed YAML. Component names have the form `receivers/otlp`, and are sorted and unique. */
export function needsOf(data: unknown): ConfigNeeds {
  const components = definedComponents(data).map(({ section, id }) => `${section}/${parseId(id).type}`);
  const pipelines = pipelinesOf(data).map(({ id }) => id);
  return { components: [...new Set(components)].toSorted(), pipelines: pipelines.toSorted() };
}

/** Normalizes a component name, so that `otlphttp` equals `otlp_http`. */
const plainName = (name: string): string => name.replaceAll("_", "");

/**
 * A build that has either name of a renamed type counts as having both; the collector still rejects a name that it does
 * not know.
 */
const RENAMED = RENAMES.map(
  ({ section, oldName, name }) => [plainName(`${section}/${oldName}`), plainName(`${section}/${name}`)] as const,
);

/**
 * A build's component names in the normalized form that the SQL function `missing_components` compares. `components`
 * maps each section to its type names.
 */
export function availableNames(components: ReadonlyMap<string, readonly string[]>): string[] {
  const names = new Set<string>();
  for (const [section, types] of components) for (const type of types) names.add(plainName(`${section}/${type}`));
  for (const [a, b] of RENAMED) {
    if (names.has(a)) names.add(b);
    else if (names.has(b)) names.add(a);
  }
  return [...names].toSorted();
}

/**
 * The names in `needed` (from `needsOf`) that a build lacks, ignoring spelling and renames. `components` maps each
 * section to the build's type names.
 */
export function lackingComponents(
  needed: readonly string[],
  components: ReadonlyMap<string, readonly string[]>,
): string[] {
  const available = new Set(availableNames(components));
  return needed.filter((name) => !available.has(plainName(name)));
}
