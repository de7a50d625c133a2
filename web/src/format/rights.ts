/** The roles of a token or session as text. */
import type { Rights } from "../../../src/domain/access/rights.ts";

export function rightsText({ role, fleetRoles = [], fleetsOnly = false }: Rights): string {
  if (fleetRoles.length === 0) return role;
  const limited = fleetRoles.map((it) => `${it.role} on ${it.fleets.join(", ")}`).join("; ");
  return fleetsOnly ? limited : `${role} globally; ${limited}`;
}
