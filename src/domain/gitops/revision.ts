/** A revision under validation: its valid objects, and the names of the invalid ones. */
import { closest } from "../config/closest.ts";
import type { Issue } from "./issue-codes.ts";
import type { Kind, ObjectOf } from "./kinds.ts";
import { issueAt, type Located, type Source } from "./parse/read-objects.ts";
import type { Finding } from "./parse/schema-issues.ts";
import type { Objects } from "./snapshot.ts";

export type Revision = Objects & {
  located: readonly Located[];
  byKind: ReadonlyMap<string, readonly Located[]>;
  byName: ReadonlyMap<string, Located>;
  /**
   * `<kind>/<name>` of every declared object. Invalid objects are included, so references to them cause no second
   * issue.
   */
  declared: ReadonlySet<string>;
};
export type LocatedOf<K extends Kind> = Source & { object: ObjectOf<K> };

/** Builds a revision. If two objects have the same kind and name, the first wins. */
export function createRevision(located: readonly Located[], sources: readonly Source[]): Revision {
  const byKind = new Map<string, Located[]>();
  const byName = new Map<string, Located>();
  for (const it of located) {
    const { kind, name } = it.object;
    const same = byKind.get(kind);
    if (same === undefined) byKind.set(kind, [it]);
    else same.push(it);
    const key = `${kind}/${name}`;
    if (!byName.has(key)) byName.set(key, it);
  }
  const names = sources.flatMap(({ kind, name }) => (name === undefined ? [] : [`${kind}/${name}`]));
  return { objects: located.map(({ object }) => object), located, byKind, byName, declared: new Set(names) };
}

export const locatedOf = <K extends Kind>(revision: Revision, kind: K): LocatedOf<K>[] =>
  (revision.byKind.get(kind) ?? []).filter(
    (located): located is LocatedOf<K> & Located => located.object.kind === kind,
  );

export const locate = (revision: Revision, kind: Kind, name: string): Located | undefined =>
  revision.byName.get(`${kind}/${name}`);

export const report = (source: Source, finding: Finding): Issue => issueAt(source, finding);

/** A "did you mean" hint from the declared names of this kind. */
export function hintFor(revision: Revision, kind: Kind, name: string): { hint?: string } {
  const prefix = `${kind}/`;
  const known = [...revision.declared].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  const near = closest(name, known);
  return near === undefined ? {} : { hint: `did you mean ${near}?` };
}
