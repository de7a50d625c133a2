/** The shape of a JSON value: its field names and types, without the values. */

/** Maps each path, such as `$.items[].name`, to the types seen there in any list element, joined by `|`. */
export type Shape = Record<string, string>;

export function shapeOf(value: unknown): Shape {
  const types = new Map<string, Set<string>>();
  const visit = (node: unknown, path: string): void => {
    const type = node === null ? "null" : Array.isArray(node) ? "array" : typeof node;
    types.set(path, (types.get(path) ?? new Set<string>()).add(type));
    if (Array.isArray(node)) for (const item of node) visit(item, `${path}[]`);
    else if (type === "object") for (const [key, item] of Object.entries(node as object)) visit(item, `${path}.${key}`);
  };
  visit(value, "$");
  return Object.fromEntries(Array.from(types, ([path, seen]) => [path, [...seen].toSorted().join("|")]));
}

/**
 * The recorded fields that are gone or have another type. A null or an empty list matches anything: whether a value is
 * present can depend on timing, and the OpenAPI comparison already checks nullability.
 */
export function shapeBreaks(recorded: Shape, now: Shape): string[] {
  return Object.entries(recorded).flatMap(([path, types]) => {
    const seen = now[path];
    if (seen === undefined) return isInObject(path, recorded, now) ? [`${path}: is gone`] : [];
    const [before, after] = [withoutNull(types), withoutNull(seen)];
    const isSame = before.length === 0 || after.every((type) => before.includes(type));
    return isSame ? [] : [`${path}: was ${types}, is ${seen}`];
  });
}

const withoutNull = (types: string): string[] => types.split("|").filter((type) => type !== "null");

/**
 * Whether the parent of `path` is still an object. Keys may contain dots, so the parent is the longest recorded prefix
 * of `path`.
 */
function isInObject(path: string, recorded: Shape, now: Shape): boolean {
  if (path.endsWith("[]")) return false;
  const ancestors = Object.keys(recorded).filter((it) => path.startsWith(`${it}.`) && recorded[it]?.includes("object"));
  const [parent = ""] = ancestors.toSorted((a, b) => b.length - a.length);
  return now[parent]?.includes("object") === true;
}
