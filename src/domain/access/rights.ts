/** What a token or session may do: a global role, roles for some fleets, or both. The highest role that applies counts. */
import type { FleetLimit } from "../fleet/fleet-patterns.ts";
import { mayAct, type Role } from "./roles.ts";

export type FleetRole = { role: Role; fleets: string[] };
/** Released clients and servers require a `role`, so `fleetsOnly` marks the lack of a global one. */
export type Rights = { role: Role; fleetRoles?: FleetRole[]; fleetsOnly?: boolean };

export const rightsFrom = (global: Role | undefined, fleetRoles: FleetRole[] = []): Rights => ({
  role: global ?? "viewer",
  ...(fleetRoles.length > 0 && { fleetRoles }),
  ...(global === undefined && { fleetsOnly: true }),
});

const globalRole = ({ role, fleetsOnly }: Rights): Role | undefined => (fleetsOnly === true ? undefined : role);

/** Copies the rights fields out of a token, session or principal. */
export const rightsOf = (holder: Rights): Rights => rightsFrom(globalRole(holder), holder.fleetRoles);

/** The fleets on which `rights` grant at least the role `need`. Null means all fleets. */
export function fleetsWith(rights: Rights, need: Role): FleetLimit {
  const global = globalRole(rights);
  if (global !== undefined && mayAct(global, need)) return null;
  return (rights.fleetRoles ?? []).flatMap(({ role, fleets }) => (mayAct(role, need) ? fleets : []));
}

/** Formats rights for messages, for example `viewer` or `viewer globally; operator on web, web-*`. */
export function rightsText(rights: Rights): string {
  const limited = (rights.fleetRoles ?? []).map(({ role, fleets }) => `${role} on ${fleets.join(", ")}`);
  if (rights.fleetsOnly === true) return limited.join("; ");
  return limited.length === 0 ? rights.role : [`${rights.role} globally`, ...limited].join("; ");
}
