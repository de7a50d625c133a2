/** "Did you mean" suggestions for mistyped names. */
import { editDistance } from "../domain/edit-distance.ts";

/** Up to three names, nearest first, that start with `text` or differ from it in at most a third of its length. */
export function nearest(text: string, names: Iterable<string>): string[] {
  const most = Math.max(1, Math.floor(text.length / 3));
  return Array.from(names, (name) => ({ name, far: editDistance(text.toLowerCase(), name.toLowerCase()) }))
    .filter(({ name, far }) => far <= most || (text.length >= 3 && name.toLowerCase().startsWith(text.toLowerCase())))
    .toSorted((a, b) => a.far - b.far)
    .slice(0, 3)
    .map(({ name }) => name);
}

/** ` Did you mean a or b?`, or nothing. */
export const didYouMean = (text: string, names: Iterable<string>): string => {
  const near = nearest(text, names);
  return near.length === 0 ? "" : ` Did you mean ${near.join(" or ")}?`;
};
