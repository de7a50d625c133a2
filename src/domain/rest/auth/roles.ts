/** Roles. Each includes the permissions of the ones before it. */
export const ROLES = ["viewer", "operator", "admin"] as const;
export type Role = (typeof ROLES)[number];

export const mayAct = (have: Role, need: Role): boolean => ROLES.indexOf(have) >= ROLES.indexOf(need);
