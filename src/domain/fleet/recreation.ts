/** A fleet's name returns to Git after its deletion. Is that the same fleet, or a new one? */
import { isRedefined } from "../commit/fleet-inputs.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, fleets, type Objects } from "../gitops/snapshot.ts";

export type ReturnFacts = {
  name: string;
  head: Objects;
  /** The deleted fleet's last snapshot, and its last known good one. */
  earlier: readonly Objects[];
  /** The fleet gets a connected host that has been in no other fleet since, except by a rename that is now undone. */
  hasFormerHost: boolean;
};
/** `new_in_place`: a new fleet for the same kind of host, which the deleted fleet's stops still protect. */
export type Identity = "same" | "new_in_place" | "new";

export function identifyFleet({ name, head, earlier, hasFormerHost }: ReturnFacts): Identity {
  const fleetIn = (snapshot: Objects) => findObject(snapshot, "Fleet", name);
  const selectorIn = (snapshot: Objects): string => canonicalJson(fleetIn(snapshot)?.spec.selector ?? null);
  const [was, is] = [earlier[0] && fleetIn(earlier[0])?.team, fleetIn(head)?.team];
  if (was !== undefined && is !== undefined && was !== is) return "new";
  const inPlace = earlier.filter((snapshot) => selectorIn(snapshot) === selectorIn(head));
  if (hasFormerHost || inPlace.some((snapshot) => !isRedefined(snapshot, head, name))) return "same";
  return inPlace.length > 0 ? "new_in_place" : "new";
}

/** Pairs each fleet whose selector has changed with the added fleet that has its former selector, if any. */
export function findRenames(before: Objects, head: Objects): [name: string, heir: string][] {
  const [was, is] = [selectorsOf(before), selectorsOf(head)];
  const added = new Map([...is].flatMap(([name, selector]) => (was.has(name) ? [] : [[selector, name]])));
  return [...was].flatMap(([name, selector]) => {
    const heir = added.get(selector);
    return heir === undefined || (is.get(name) ?? selector) === selector ? [] : [[name, heir]];
  });
}

const selectorsOf = (snapshot: Objects): Map<string, string> =>
  new Map(fleets(snapshot).map(({ name, spec }) => [name, canonicalJson(spec.selector)]));

type Named = { name: string; firstN: number; formerNames: Record<string, number> };

/** Whether a renamed fleet returns to its name, which another fleet had meanwhile. `homes`: the last fleets of its hosts. */
export const isTakenBack = ({ name, firstN }: Named, homes: readonly Named[], head: Objects): boolean =>
  homes.every((home) => home.name !== name) &&
  homes.some((home) => {
    const last = home.formerNames[name] ?? 0;
    return last > 0 && last < firstN && findObject(head, "Fleet", home.name) === undefined;
  });
