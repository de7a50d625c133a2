/** Roles. Each includes the permissions of the ones before it. */
export const ROLES = ["viewer", "operator", "admin"] as const;
export type Role = (typeof ROLES)[number];

export const mayAct = (have: Role, need: Role): boolean => ROLES.indexOf(have) >= ROLES.indexOf(need);

/** The role that would permit a refused request. `fleet` is absent if it is unknown or hidden from the caller. */
export type MissingRole = { role: Role; scope: "global" | "fleet"; fleet?: string };
