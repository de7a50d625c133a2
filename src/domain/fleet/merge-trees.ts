/**
 * The rules for merging layers. Maps merge deeply and lists replace; fragments append to the component lists under
 * `service`. A bare key (`cpu:`) turns something on and keeps what an earlier layer set. A written `null` removes a key
 * that an earlier layer names, and is otherwise a value, as in a collector's own file.
 */
import { Appended, Empty, isTreeMap, Leaf, treeMapOf, type Origin, type Tree, type TreeMap } from "./config-tree.ts";

/** `applies` is false for a fragment whose condition is false. */
export type Layer = { config: TreeMap; isFragment: boolean; applies: boolean };
/** Records an effect of a bare key or a `null` that the blueprint's author may not expect. */
export type MergeNote = { did: "kept" | "stayed_removed" | "added"; path: readonly string[]; origin: Origin };
export type MergeOptions = {
  /** Applies the rule of release 0.1.0: an empty value removes an existing key, and otherwise adds it. */
  toggles?: boolean;
  onNote?: (note: MergeNote) => void;
};

/** Merges the layers in order. The first one is taken as it is. */
export function mergeLayers(layers: readonly Layer[], options: MergeOptions = {}): TreeMap {
  let merged = layers[0]?.config ?? {};
  for (const [index, layer] of layers.entries()) {
    if (index === 0 || !layer.applies) continue;
    const isNamedEarlier = (path: readonly string[]): boolean => layers.some((one, k) => k < index && names(one, path));
    merged = mergeMaps(merged, layer.config, [], { ...options, appends: layer.isFragment, isNamedEarlier });
  }
  return merged;
}

/**
 * Whether the layer mentions `path`. A fragment that does not apply counts too, because a `null` that removes its key
 * on some hosts must not add it on the others.
 */
function names({ config, applies }: Layer, path: readonly string[]): boolean {
  const value = treeAt(config, path);
  return value !== undefined && (applies || !(value instanceof Empty) || value.written === "bare");
}

export function treeAt(tree: Tree, path: readonly string[]): Tree | undefined {
  let at: Tree | undefined = tree;
  for (const key of path) at = isTreeMap(at) && Object.hasOwn(at, key) ? at[key] : undefined;
  return at;
}

type Merge = MergeOptions & { appends: boolean; isNamedEarlier: (path: readonly string[]) => boolean };

function mergeMaps(base: TreeMap, over: TreeMap, path: readonly string[], merge: Merge): TreeMap {
  const merged = new Map(Object.entries(base));
  for (const [key, value] of Object.entries(over)) {
    const after = mergeValue(merged.get(key), value, [...path, key], merge);
    if (after === undefined) merged.delete(key);
    else merged.set(key, after);
  }
  return treeMapOf([...merged]);
}

/** Undefined stands for an absent key. */
function mergeValue(before: Tree | undefined, value: Tree, path: readonly string[], merge: Merge): Tree | undefined {
  if (value instanceof Empty) return mergeEmpty(before, value, path, merge);
  if (isTreeMap(value)) {
    if (isTreeMap(before)) return mergeMaps(before, value, path, merge);
    const own = mergeMaps({}, value, path, merge);
    // A map that only removes keys must not bring back its removed parent.
    const onlyRemoves = Object.keys(own).length === 0 && Object.keys(value).length > 0;
    return onlyRemoves ? before : own;
  }
  if (before !== undefined && merge.appends && isComponentList(path) && isListLike(before) && isListLike(value))
    return new Appended([...(before instanceof Appended ? before.parts : [before]), value]);
  return value;
}

function mergeEmpty(before: Tree | undefined, value: Empty, path: readonly string[], merge: Merge): Tree | undefined {
  const note = (did: MergeNote["did"]): void => merge.onNote?.({ did, path, origin: value.origin });
  // A stored snapshot must render as it always did: it may be what hosts run, or what a rollback returns to.
  if (value.written === "unknown" || merge.toggles === true) return before === undefined ? value : undefined;
  if (value.written === "bare") {
    if (before !== undefined) note("kept");
    return before ?? value;
  }
  if (before !== undefined) return undefined;
  const isRemoval = merge.isNamedEarlier(path);
  note(isRemoval ? "stayed_removed" : "added");
  return isRemoval ? undefined : value;
}

const isListLike = (tree: Tree): boolean => Array.isArray(tree) || tree instanceof Leaf || tree instanceof Appended;

export const isComponentList = (path: readonly string[]): boolean =>
  (path.length === 2 && path[0] === "service" && path[1] === "extensions") ||
  (path.length === 4 && path[0] === "service" && path[1] === "pipelines" && PIPELINE_LISTS.has(path[3] ?? ""));
const PIPELINE_LISTS = new Set(["receivers", "processors", "exporters"]);
