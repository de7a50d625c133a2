/** Sets of fleets, given as names or as patterns in which `*` stands for any characters. */

/** Null means unlimited: it covers every fleet, and everything that belongs to no fleet. */
export type FleetLimit = readonly string[] | null;

export const isWithin = (limit: FleetLimit, fleet: string | null): boolean =>
  limit === null || (fleet !== null && limit.some((pattern) => matchesPattern(pattern, fleet)));

/** Whether a name or pattern of one list lies within the other list. */
export const overlaps = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((it) => isWithin(b, it)) || b.some((it) => isWithin(a, it));

/** Not a regular expression, which would backtrack on a pattern with many stars. */
function matchesPattern(pattern: string, name: string): boolean {
  const [first = "", ...middle] = pattern.split("*");
  const last = middle.pop();
  if (last === undefined) return name === first;
  let from = first.length;
  for (const part of middle) {
    const at = name.indexOf(part, from);
    if (at < 0) return false;
    from = at + part.length;
  }
  return name.startsWith(first) && name.slice(from).endsWith(last);
}
