/** Describes what a refused caller lacks: a higher role, a global role, or a role on a fleet. */
import type { DetailOf } from "../errors.ts";
import { rightsText, type Rights } from "./rights.ts";
import type { Role } from "./roles.ts";

/**
 * Where a request needs its role. `any`: on any one fleet. `affected`: on the fleets that it affects, which are not known
 * yet. `hidden`: on a fleet that the caller must not learn of.
 */
export type Place = "global" | "any" | "affected" | "hidden" | { fleet: string };

const PLACES = {
  global: "globally (a fleet role does not count)",
  any: "on at least one fleet",
  affected: "on the fleets that it affects",
  hidden: "on another fleet that it affects",
} as const;

export function missingRole(rights: Rights, need: Role, place: Place): DetailOf<"forbidden"> {
  const facts = { need, have: rightsText(rights) };
  if ((rights.fleetRoles ?? []).length === 0) return { ...facts, missing: { role: need, scope: "global" } };
  if (typeof place === "object")
    return { ...facts, where: `on fleet ${place.fleet}`, missing: { role: need, scope: "fleet", ...place } };
  return { ...facts, where: PLACES[place], missing: { role: need, scope: place === "global" ? "global" : "fleet" } };
}
