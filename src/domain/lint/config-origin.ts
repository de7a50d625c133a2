/** Maps a place in a rendered configuration back to the blueprint that wrote it. */
import type { Origin } from "../fleet/config-tree.ts";
import type { Blueprint } from "../gitops/kinds.ts";
import { isPlainMap, samePlain, type Plain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";

export function valueAt(value: Plain | undefined, path: Path): Plain | undefined {
  return path.reduce<Plain | undefined>((parent, member) => {
    if (Array.isArray(parent)) return typeof member === "number" ? parent[member] : undefined;
    return isPlainMap(parent) && Object.hasOwn(parent, member) ? parent[member] : undefined;
  }, value);
}

/**
 * Finds the layer that sets the longest prefix of `path`. If several do, the last one with the rendered value wins. If
 * none has that value, a map is attributed to the first layer and any other value to the last.
 */
export function originOf(blueprints: readonly Blueprint[], path: Path, rendered: Plain | undefined): Origin {
  const layers = [
    ...blueprints.map(({ name, spec }) => ({ blueprint: name, at: ["spec", "config"] as Path, data: spec.config })),
    ...blueprints.flatMap(({ name, spec }) =>
      spec.fragments.map(({ config: data }, k) => ({ blueprint: name, at: ["spec", "fragments", k, "config"], data })),
    ),
  ];
  for (let depth = path.length; depth > 0; depth -= 1) {
    const part = path.slice(0, depth);
    const writing = layers.filter(({ data }) => valueAt(data, part) !== undefined);
    const layer =
      writing.findLast(({ data }) => rendered !== undefined && samePlain(valueAt(data, part), rendered)) ??
      writing.at(isPlainMap(rendered) ? 0 : -1);
    if (layer !== undefined) return { blueprint: layer.blueprint, path: [...layer.at, ...part] };
  }
  return { blueprint: blueprints.at(-1)?.name ?? "", path: ["spec", "config"] };
}
