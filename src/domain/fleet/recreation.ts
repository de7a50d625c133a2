/** A fleet's name returns to Git after its deletion. Is that the same fleet, or a new one? */
import { isRedefined } from "../commit/fleet-inputs.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, type Objects } from "../gitops/snapshot.ts";

export type ReturnFacts = {
  name: string;
  head: Objects;
  /** The deleted fleet's last snapshot, and its last known good one. */
  earlier: readonly Objects[];
  /** The fleet gets a connected host that has been in no other fleet since, except under a new name of this one. */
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
