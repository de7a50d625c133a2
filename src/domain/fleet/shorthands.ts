/**
 * Expands shorthands in the structure of a configuration, so that layers merge and checks apply as for
 * the long form: `telemetry::logs::level: debug` is nested maps, and `receivers: otlp,jaeger` is a list. Keys at the top
 * level and inside a component's settings stay as written, as release 0.1.0 rendered them; the collector expands those.
 */
import { COMPONENT_SECTIONS } from "../collector/catalog/catalog.ts";
import { compareText } from "../gitops/parse/plain-json.ts";
import { isTreeMap, treeMapOf, type Tree, type TreeMap } from "./config-tree.ts";
import { isComponentList } from "./merge-trees.ts";

export const expandShorthands = (config: TreeMap): TreeMap =>
  treeMapOf(Object.entries(config).map(([key, value]) => [key, expand(value, [key])]));

function expand(tree: Tree, path: readonly string[]): Tree {
  if (typeof tree === "string" && isComponentList(path) && !tree.includes("${"))
    return tree === "" ? [] : tree.split(",").map((id) => id.trim());
  if (!isTreeMap(tree) || !isStructure(path)) return tree;
  return treeMapOf(Object.entries(nested(tree)).map(([key, value]) => [key, expand(value, [...path, key])]));
}

const SECTIONS = new Set([...COMPONENT_SECTIONS, "service"]);
const isStructure = ([first = "", second, ...rest]: readonly string[]): boolean =>
  second === undefined ? SECTIONS.has(first) : first === "service" && second === "pipelines" && rest.length <= 1;

/** Expands `a::b` keys. As in the collector, they override the same key in a nested map. */
function nested(map: TreeMap): TreeMap {
  const entries = Object.entries(map);
  return entries
    .filter(([key]) => key.includes("::"))
    .toSorted(([a], [b]) => compareText(a, b))
    .reduce(
      (all, [key, value]) => withValue(all, key.split("::"), value),
      treeMapOf(entries.filter(([key]) => !key.includes("::"))),
    );
}

function withValue(map: TreeMap, [key = "", ...rest]: readonly string[], value: Tree): TreeMap {
  const before = Object.hasOwn(map, key) ? map[key] : undefined;
  const after = rest.length === 0 ? value : withValue(isTreeMap(before) ? before : {}, rest, value);
  return { ...map, [key]: after };
}
