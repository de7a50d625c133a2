/** Names for imported objects. */
import { ImportRefused } from "./refused.ts";

const MAX_CHARS = 63;

/** Converts `text` to a valid DNS label. */
export const nameOf = (text: string): string =>
  (text.toLowerCase().match(/[a-z\d]+/g) ?? ["imported"]).join("-").slice(0, MAX_CHARS).replace(/-$/, "");

/**
 * Names files after their base names. If two collide, as in `web/config.yaml` and `db/config.yaml`, folder names are
 * prepended.
 */
export function namesOfFiles(paths: readonly string[]): string[] {
  const parts = paths.map((path) => path.replace(/\.\w+$/, "").split(/[\\/]/));
  const longest = Math.max(...parts.map(({ length }) => length));
  for (let count = 1; count <= longest; count++) {
    const names = parts.map((path) => nameOf(path.slice(-count).join("-")));
    if (new Set(names).size === names.length) return names;
  }
  throw new ImportRefused("two of the files would get the same name. Pass each file once, or rename one.");
}

type Place = { name: string; namespace: string; key: string; kind: string; file: string };

/**
 * Names configurations after their Kubernetes objects. If names collide, the namespace, kind, key or file is appended.
 */
export function namesOfObjects(places: readonly Place[]): string[] {
  return places.map((place) => {
    let alike = places.filter(({ name }) => name === place.name);
    const words = [place.name];
    for (const field of ["namespace", "kind", "key", "file"] as const) {
      const same = alike.filter((other) => other[field] === place[field]);
      if (same.length < alike.length) {
        const paths = [...new Set(alike.map((other) => other[field]))];
        words.push(
          field === "file"
            ? (namesOfFiles(paths)[paths.indexOf(place.file)] ?? "")
            : place[field].replace(/\.ya?ml$/, ""),
        );
      }
      alike = same;
    }
    return nameOf(words.join("-"));
  });
}
