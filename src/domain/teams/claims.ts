/**
 * Records which team selected which hosts first. Between teams, that order decides instead of priority. It is kept as
 * selectors, so that it also covers hosts that connect later.
 */
import { byPriority } from "../fleet/fleet-order.ts";
import { conditionsOf, isSatisfiable, type Condition } from "../fleet/selector.ts";
import type { Claim, Fleet, GitObject, Inventory } from "../gitops/kinds.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { fleets, inventories } from "../gitops/snapshot.ts";
import { SHARED, UNOWNED } from "./ownership.ts";

type OwnerOf = (object: GitObject) => string;

/** Beyond this, a fleet keeps its oldest claims and the one of its present selector. */
const MAX_CLAIMS = 16;

/**
 * The applied objects with today's owners. Fleets from before teams are ranked by priority, and their inventories still
 * apply to every host, so no host moves.
 */
export function withOwners(objects: readonly GitObject[], ownerOf: OwnerOf): GitObject[] {
  const order = fleets({ objects: [...objects] }).toSorted(byPriority);
  const ranks = new Map(order.map((fleet, at) => [fleet, at + 1]));
  return objects.map((object): GitObject => {
    if (object.kind === "Inventory" && object.team !== undefined) return { ...object, team: ownerOf(object) };
    if (object.kind !== "Fleet") return object;
    const claims = object.claims ?? [{ rank: ranks.get(object) ?? 0, conditions: conditionsOf(object.spec.selector) }];
    return { ...object, team: ownerOf(object), claims };
  });
}

/** The objects of a revision with their owners and claims. `applied` is the result of `withOwners`. */
export function withClaims(objects: readonly GitObject[], applied: GitObject[], ownerOf: OwnerOf): GitObject[] {
  const before = fleets({ objects: applied });
  const entryRanks = entryRanksOf(inventories({ objects: applied }));
  const ranks = [...before.flatMap(({ claims = [] }) => claims.map(({ rank }) => rank)), ...entryRanks.values()];
  const entryRank = ranks.reduce((highest, rank) => Math.max(highest, rank), 0) + 1;
  const order = fleets({ objects: [...objects] }).toSorted(byPriority);
  const byName = new Map(order.map((fleet) => [fleet.name, fleet]));
  // A team keeps its hosts when it renames, splits or narrows a fleet.
  const replaced = before.filter((old) => keyOf(old) !== keyOf(byName.get(old.name)));
  const former = new Map(before.map((fleet) => [fleet.name, fleet]));
  const claimsOf = (fleet: Fleet, team: string): Claim[] => {
    const donors = [former.get(fleet.name), ...replaced.filter((old) => old.team === team)];
    const own = { rank: entryRank + 1 + order.indexOf(fleet), conditions: conditionsOf(fleet.spec.selector) };
    return inherit(
      donors.flatMap((donor) => donor?.claims ?? []),
      own,
    );
  };
  return objects.map((object): GitObject => {
    const team = ownerOf(object);
    if (object.kind === "Fleet") return { ...object, team, claims: claimsOf(object, team) };
    if (object.kind !== "Inventory" || team === SHARED || team === UNOWNED) return object;
    const rankOf = (host: string): number => entryRanks.get(host.toLowerCase()) ?? entryRank;
    return { ...object, team, entryRanks: object.spec.entries.map(({ host }) => rankOf(host)) };
  });
}

const keyOf = (fleet: Fleet | undefined): string => canonicalJson(fleet?.spec.selector ?? null);

const entryRanksOf = (all: readonly Inventory[]): Map<string, number> =>
  new Map(
    all.flatMap(({ spec, entryRanks }) =>
      spec.entries.map(({ host }, at) => [host.toLowerCase(), entryRanks?.[at] ?? 0] as const),
    ),
  );

/** An earlier claim applies only to the hosts that the fleet still selects. */
function inherit(earlier: readonly Claim[], own: Claim): Claim[] {
  const kept: Claim[] = [];
  for (const { rank, conditions } of [...earlier.toSorted((a, b) => a.rank - b.rank), own]) {
    const both = new Map(
      [...conditions, ...own.conditions].map((one): [string, Condition] => [canonicalJson(one), one]),
    );
    const isCovered = kept.some((older) => older.conditions.every((one) => both.has(canonicalJson(one))));
    if (!isCovered && isSatisfiable([...both.values()])) kept.push({ rank, conditions: [...both.values()] });
  }
  return kept.length <= MAX_CLAIMS ? kept : [...kept.slice(0, MAX_CLAIMS - 1), ...kept.slice(-1)];
}

/** The object as it would be without teams. */
export function withoutClaims(object: GitObject): GitObject {
  if (object.team === undefined) return object;
  const { team: _team, claims: _claims, entryRanks: _entryRanks, ...plain } = object;
  return plain;
}
