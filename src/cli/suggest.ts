/** What somebody may have meant. */

/** The names that differ from `text` in at most a third of it, the nearest first; at most three. */
export function nearest(text: string, names: Iterable<string>): string[] {
  const most = Math.max(1, Math.floor(text.length / 3));
  return Array.from(names, (name) => ({ name, far: distance(text.toLowerCase(), name.toLowerCase()) }))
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

/** Letters to insert, remove or exchange; two that changed places count once. */
function distance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const isSame = a[i - 1] === b[j - 1];
      const at = (up: number, left: number): number => rows[i - up]?.[j - left] ?? Infinity;
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? at(2, 2) + 1 : Infinity;
      row.push(Math.min(at(1, 0) + 1, (row[j - 1] ?? Infinity) + 1, at(1, 1) + (isSame ? 0 : 1), swapped));
    }
    rows.push(row);
  }
  return rows[a.length]?.[b.length] ?? Infinity;
}
