/** Checks references between objects: missing objects, `extends` cycles and duplicate names. */
import { chainOf, MAX_CHAIN } from "../chain.ts";
import type { Issue } from "../issue-codes.ts";
import { KINDS, type Kind } from "../kinds.ts";
import { compareText } from "../parse/plain-json.ts";
import type { Source } from "../parse/read-objects.ts";
import { referencesOf } from "../references.ts";
import { hintFor, locatedOf, report, type Revision } from "../revision.ts";
import { isDefault } from "../snapshot.ts";
import type { Path } from "../parse/yaml-convert.ts";

/** Reports a duplicate kind and name at the second object, naming both positions. */
export function findDuplicates(sources: readonly Source[]): Issue[] {
  const first = new Map<string, Source>();
  return sources.flatMap((source) => {
    const { kind, name } = source;
    if (name === undefined || !KINDS.some((known) => known === kind)) return [];
    const before = first.get(`${kind}/${name}`);
    if (before === undefined) {
      first.set(`${kind}/${name}`, source);
      return [];
    }
    const at = before.document.valueAt(["metadata", "name"]);
    const message = `${kind} ${name} is already defined in ${before.file}:${at.line}`;
    return [report(source, { code: "duplicate_object", path: ["metadata", "name"], at: "value", message })];
  });
}

export function checkReferences(revision: Revision): Issue[] {
  return [...checkFleets(revision), ...checkChains(revision)];
}

function checkFleets(revision: Revision): Issue[] {
  return locatedOf(revision, "Fleet").flatMap((located) =>
    referencesOf(located.object).flatMap(({ kind, name, path }) => check(revision, located, kind, name, path)),
  );
}

function check(revision: Revision, source: Source, kind: Kind, name: string | undefined, path: Path): Issue[] {
  if (name === undefined || isDefault({ kind, name }) || revision.declared.has(`${kind}/${name}`)) return [];
  const message = `${kind} ${name} does not exist`;
  return [report(source, { code: "unknown_reference", path, at: "value", message, ...hintFor(revision, kind, name) })];
}

/**
 * A cycle is reported once, at its first member. A chain that is too long is reported where it exceeds the limit.
 * Descendants get no issue.
 */
function checkChains(revision: Revision): Issue[] {
  const seen = new Set<string>();
  return locatedOf(revision, "Blueprint").flatMap((located) => {
    const { name, spec } = located.object;
    const path = ["spec", "extends"];
    const direct = check(revision, located, "Blueprint", spec.extends, path);
    const chain = chainOf(revision, name);
    if (direct.length > 0 || chain.ok || chain.because === "missing") return direct;
    const message =
      chain.because === "circle" ? circleText(chain.members, name, seen) : lengthText(revision, spec.extends);
    return message === undefined ? [] : [report(located, { code: "extends_cycle", path, at: "value", message })];
  });
}

function circleText(members: readonly string[], name: string, seen: Set<string>): string | undefined {
  const circle = members.toSorted(compareText).join(" ");
  if (!members.includes(name) || seen.has(circle)) return undefined;
  seen.add(circle);
  return `the blueprints extend each other: ${[...members, name].join(" extends ")}`;
}

const lengthText = (revision: Revision, parent: string | undefined): string | undefined =>
  parent !== undefined && chainOf(revision, parent).ok
    ? `the extends chain is longer than ${MAX_CHAIN} blueprints: the chain of ${parent} already has ${MAX_CHAIN}`
    : undefined;
