/** Compares two snapshots. An object is identified by its kind and name, not by its file. */
import type { GitObject } from "./kinds.ts";
import { canonicalJson, compareText } from "./parse/plain-json.ts";

/** Each list is sorted, and has entries of the form `<Kind>/<name>`. */
export type Change = { added: string[]; changed: string[]; removed: string[] };

export function compareObjects(before: readonly GitObject[], after: readonly GitObject[]): Change {
  const [was, is] = [contentsOf(before), contentsOf(after)];
  return {
    added: [...is.keys()].filter((key) => !was.has(key)).toSorted(compareText),
    changed: [...is]
      .filter(([key, text]) => was.has(key) && was.get(key) !== text)
      .map(([key]) => key)
      .toSorted(compareText),
    removed: [...was.keys()].filter((key) => !is.has(key)).toSorted(compareText),
  };
}

/** Leaves out source positions, so that moving an object to another file or line does not count as a change. */
const contentsOf = (objects: readonly GitObject[]): Map<string, string> =>
  new Map(
    objects.map(({ kind, name, metadata, spec, bareKeys = [] }) => {
      const bare = bareKeys.some((layer) => Object.keys(layer).length > 0) ? bareKeys : [];
      return [`${kind}/${name}`, canonicalJson({ metadata, spec, bare })];
    }),
  );
