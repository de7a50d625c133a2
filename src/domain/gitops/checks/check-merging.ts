/** Warns about empty values that merge differently than in release 0.1.0, and about a `null` that adds a key. */
import { recipeOf, type Recipe } from "../../fleet/blueprint.ts";
import { renderTree, type TreeMap } from "../../fleet/config-tree.ts";
import { mergeLayers, treeAt, type MergeNote } from "../../fleet/merge-trees.ts";
import type { Issue } from "../issue-codes.ts";
import { samePlain } from "../parse/plain-json.ts";
import type { Finding } from "../parse/schema-issues.ts";
import { locate, report, type Revision } from "../revision.ts";
import { fleets } from "../snapshot.ts";

const FINDINGS: Record<MergeNote["did"], Pick<Finding, "code" | "message" | "hint">> = {
  kept: {
    code: "rendering_changed",
    message: "this bare key keeps what an earlier layer set; release 0.1.0 removed it",
    hint: "write null to remove the key, or delete the line to keep it",
  },
  stayed_removed: {
    code: "rendering_changed",
    message: "this null leaves the key out where it is already absent; release 0.1.0 added it there",
    hint: "write a bare key or {} to add it",
  },
  added: {
    code: "null_removes_nothing",
    message: "no earlier layer has this key, so null adds it with an empty value",
    hint: "delete the line to leave the key out, or write a bare key to add it",
  },
};

/** Needs no sample agents, because they may not cover every fragment. */
export function checkMerging(revision: Revision): Issue[] {
  const issues = new Map<string, Issue>();
  for (const name of new Set(fleets(revision).map(({ spec }) => spec.blueprint))) {
    const recipe = recipeOf(revision, name);
    if (recipe === undefined) continue;
    for (const { did, origin } of variantsOf(recipe).flatMap((applies) => notesOf(recipe, applies))) {
      const located = locate(revision, "Blueprint", origin.blueprint);
      const key = JSON.stringify([did, origin]);
      if (located === undefined || issues.has(key)) continue;
      issues.set(key, report(located, { ...FINDINGS[did], path: origin.path, at: "key" }));
    }
  }
  return [...issues.values()];
}

/** Each variant costs a merge of all layers. */
const MAX_SINGLES = 64;

/**
 * The fragment combinations to check: the unconditional fragments alone, those plus each conditional fragment, and all
 * fragments.
 */
function variantsOf({ fragments }: Recipe): boolean[][] {
  const always = fragments.map(({ when }) => when === undefined);
  const singles = [...always.keys()].filter((index) => always[index] === false).slice(0, MAX_SINGLES);
  const all = singles.length > 1 ? [always.map(() => true)] : [];
  return [always, ...singles.map((index) => always.with(index, true)), ...all];
}

function notesOf(recipe: Recipe, applies: readonly boolean[]): MergeNote[] {
  const layers = recipe.layers(applies);
  const notes: MergeNote[] = [];
  const now = mergeLayers(layers, { onNote: (note) => notes.push(note) });
  if (notes.length === 0) return [];
  const before = mergeLayers(layers, { toggles: true });
  return notes.filter(({ did, path }) => did === "added" || !samePlain(valueAt(now, path), valueAt(before, path)));
}

/** The value is wrapped in a list, so that an absent key differs from null. */
function valueAt(tree: TreeMap, path: readonly string[]): unknown[] {
  const found = treeAt(tree, path);
  return found === undefined ? [] : [renderTree(found, ({ text }) => text)];
}
