/** A snapshot: every object of the last applied revision. */
import { type Fleet, type GitObject, type Inventory, type Kind, type ObjectOf, type RolloutPolicy } from "./kinds.ts";
import { rolloutPolicySpec } from "./kinds/rollout-policy.ts";
import { canonicalJson } from "./parse/plain-json.ts";

export type Snapshot = { commit: string; generation: number; author: string; subject: string; objects: GitObject[] };
/** The part of a snapshot that fleet decisions need. A revision under validation has no generation yet. */
export type Objects = Pick<Snapshot, "objects">;

export const objectsOf = <K extends Kind>(snapshot: Objects, kind: K): ObjectOf<K>[] =>
  snapshot.objects.filter((object): object is ObjectOf<K> => object.kind === kind);

export const findObject = <K extends Kind>(snapshot: Objects, kind: K, name: string): ObjectOf<K> | undefined =>
  snapshot.objects.find((object): object is ObjectOf<K> => object.kind === kind && object.name === name);

export const fleets = (snapshot: Objects): Fleet[] => objectsOf(snapshot, "Fleet");
export const inventories = (snapshot: Objects): Inventory[] => objectsOf(snapshot, "Inventory");

/**
 * Replaces each blueprint with an equal instance from `known`, if there is one. Compiled templates and renderings are
 * cached by instance, so an unchanged blueprint is not rendered again after a commit.
 */
export function shareBlueprints({ objects }: Objects, known: readonly Objects[]): Objects {
  const same = new Map(known.flatMap((one) => objectsOf(one, "Blueprint")).map((one) => [canonicalJson(one), one]));
  return { objects: objects.map((one) => (one.kind === "Blueprint" ? (same.get(canonicalJson(one)) ?? one) : one)) };
}

/**
 * Chooses the objects for a commit that is applied again after a force-push. Objects that release 0.1.0 stored are
 * kept: they may be a fleet's last known good state, and if parsing them again changed the rendering, catch-up would
 * spread that change without waves.
 */
export function objectsToReapply(stored: GitObject[], validated: GitObject[]): GitObject[] {
  const isOld = stored.some(({ kind, bareKeys }) => kind === "Blueprint" && bareKeys === undefined);
  // If the same commit yields different objects, gitops.path has changed.
  const namesOf = (objects: GitObject[]): string =>
    canonicalJson(objects.map(({ kind, name, source }) => [kind, name, source]));
  return isOld && namesOf(stored) === namesOf(validated) ? stored : validated;
}

/** The gate needs 15 minutes to compare the canary's rates with its past. */
export const BUILT_IN_SPEC = { waves: [{ name: "canary", upTo: 1, bake: "15m" }] };
/** The policy for a fleet that names none. */
export const DEFAULT_POLICY: RolloutPolicy["spec"] = rolloutPolicySpec.parse(BUILT_IN_SPEC);
/** Names that need no object in the repository. */
export const BUILT_IN = { policy: "default", executor: "updater" } as const;

/** Whether fleets use the object of this kind and name without naming it. */
export const isDefault = ({ kind, name }: { kind: Kind; name: string }): boolean =>
  (kind === "RolloutPolicy" && name === BUILT_IN.policy) || (kind === "Executor" && name === BUILT_IN.executor);

/** The policy of a fleet; a repository may define `default` itself. */
export function policyOf(snapshot: Objects, fleet: Fleet): { name: string; spec: RolloutPolicy["spec"] } {
  const name = fleet.spec.rolloutPolicy ?? BUILT_IN.policy;
  return { name, spec: findObject(snapshot, "RolloutPolicy", name)?.spec ?? DEFAULT_POLICY };
}
