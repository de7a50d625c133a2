/** A collector configuration before rendering, whose strings may be templates. `merge-trees.ts` merges its layers. */
import { isLargeInteger, isPlainMap, samePlain, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import { mapOf, type Path } from "../gitops/parse/yaml-convert.ts";
import { compileTemplate, hasTemplate, TemplateError, type Compiled } from "./template.ts";

export type Origin = { blueprint: string; path: Path };
/** A string that contains a template. A compile error is stored, and reported when the leaf is rendered. */
export class Leaf {
  readonly text: string;
  readonly origin: Origin;
  readonly compiled: Compiled | undefined;
  readonly error: string | undefined;
  constructor(text: string, origin: Origin, compiled: Compiled | undefined, error?: string) {
    this.text = text;
    this.origin = origin;
    this.compiled = compiled;
    this.error = error;
  }
}
/** A component list that fragments appended to. Rendering concatenates the parts and removes duplicates. */
export class Appended {
  readonly parts: readonly Tree[];
  constructor(parts: readonly Tree[]) {
    this.parts = parts;
  }
}
/** A key without a value. Snapshots of release 0.1.0 do not record how it was written. */
export class Empty {
  readonly written: "bare" | "null" | "unknown";
  readonly origin: Origin;
  constructor(written: Empty["written"], origin: Origin) {
    this.written = written;
    this.origin = origin;
  }
}
export type Tree = null | boolean | number | string | Leaf | Appended | Empty | Tree[] | TreeMap;
export type TreeMap = { [key: string]: Tree };

/** A large integer is stored as a map, but merges as a scalar. */
export const isTreeMap = (tree: Tree | undefined): tree is TreeMap =>
  isPlainMap(tree) && ![Leaf, Appended, Empty].some((type) => tree instanceof type) && !isLargeInteger(tree);
export const treeMapOf = (entries: readonly (readonly [string, Tree])[]): TreeMap => Object.fromEntries(entries);

/**
 * Compiles the templates of one layer. A template that does not compile becomes a leaf with an error. `bare` is the
 * part of the blueprint's `bareKeys` at this place: null for a bare key, undefined if the blueprint has no such record.
 */
export function treeOf(value: Plain, origin: Origin, bare: Plain | undefined): Tree {
  if (value === null) return new Empty(bare === undefined ? "unknown" : bare === null ? "bare" : "null", origin);
  if (typeof value === "string") return hasTemplate(value) ? leafOf(value, origin) : value;
  const below = (member: string | number): Origin => ({ ...origin, path: [...origin.path, member] });
  if (Array.isArray(value)) return value.map((item, index) => treeOf(item, below(index), undefined));
  if (!isPlainMap(value)) return value;
  const bareAt = (key: string): Plain | undefined =>
    isPlainMap(bare) && Object.hasOwn(bare, key) ? bare[key] : bare === undefined ? undefined : {};
  return treeMapOf(Object.entries(value).map(([key, member]) => [key, treeOf(member, below(key), bareAt(key))]));
}

function leafOf(text: string, origin: Origin): Leaf {
  try {
    return new Leaf(text, origin, compileTemplate(text));
  } catch (error) {
    if (error instanceof TemplateError) return new Leaf(text, origin, undefined, error.message);
    throw error;
  }
}

/** Every template of a tree. */
export function leavesOf(tree: Tree): Leaf[] {
  if (tree instanceof Leaf) return [tree];
  if (tree instanceof Appended) return tree.parts.flatMap(leavesOf);
  if (Array.isArray(tree)) return tree.flatMap(leavesOf);
  return isTreeMap(tree) ? Object.values(tree).flatMap(leavesOf) : [];
}

export type RenderLeaf = (leaf: Leaf) => Plain;

/** The data of a tree, each template rendered by `render`. */
export function renderTree(tree: Tree, render: RenderLeaf): Plain {
  if (tree instanceof Leaf) return render(tree);
  if (tree instanceof Appended) return withoutDuplicates(tree.parts.flatMap((part) => renderTree(part, render)));
  if (Array.isArray(tree)) return tree.map((item) => renderTree(item, render));
  if (tree instanceof Empty) return null;
  return typeof tree === "object" && tree !== null ? renderMap(tree, render) : tree;
}

const renderMap = (tree: TreeMap, render: RenderLeaf): PlainMap =>
  mapOf(Object.entries(tree).map(([key, value]) => [key, renderTree(value, render)]));

const withoutDuplicates = (items: readonly Plain[]): Plain[] =>
  items.filter((item, index) => items.findIndex((other) => samePlain(other, item)) === index);
