/** References between the objects of a snapshot. */
import type { GitObject, Kind } from "./kinds.ts";
import { findObject, type Objects } from "./snapshot.ts";
import { isWithin, type FleetLimit } from "../fleet/fleet-patterns.ts";

type Name = { kind: Kind; name: string };
type Reference = Name & { path: string[] };

/** The objects that `object` refers to. Missing and built-in objects are omitted. */
export const usesOf = (snapshot: Objects, object: GitObject): GitObject[] =>
  referencesOf(object).flatMap(({ kind, name }) => findObject(snapshot, kind, name) ?? []);

export const usersOf = (snapshot: Objects, { kind, name }: Name): GitObject[] =>
  snapshot.objects.filter((object) => referencesOf(object).some((it) => it.kind === kind && it.name === name));

/** The fleets within `limit`, with their blueprints, policies and executors. */
export function objectsOfFleets(snapshot: Objects, limit: FleetLimit): GitObject[] {
  const found = new Set(snapshot.objects.filter(({ kind, name }) => kind === "Fleet" && isWithin(limit, name)));
  for (const object of found) for (const used of usesOf(snapshot, object)) if (used.kind !== "Fleet") found.add(used);
  return snapshot.objects.filter((object) => found.has(object));
}

export function referencesOf(object: GitObject): Reference[] {
  const named = (kind: Kind, name: string | undefined, ...field: string[]): Reference[] =>
    name === undefined ? [] : [{ kind, name, path: ["spec", ...field] }];
  switch (object.kind) {
    case "Fleet":
      return [
        ...named("Blueprint", object.spec.blueprint, "blueprint"),
        ...named("RolloutPolicy", object.spec.rolloutPolicy, "rolloutPolicy"),
        ...named("Executor", object.spec.update.executor, "update", "executor"),
        ...named("Fleet", object.spec.follows?.fleet, "follows", "fleet"),
      ];
    case "Blueprint":
      return named("Blueprint", object.spec.extends, "extends");
    case "RolloutPolicy":
    case "Executor":
    case "Inventory":
      return [];
    default:
      return object satisfies never;
  }
}
