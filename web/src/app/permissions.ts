/** What the signed-in user may do and see. The server enforces the same rules. */
import type { Me } from "../api/api-types.ts";

const isWithin = (patterns: readonly string[], fleet: string | null): boolean =>
  fleet !== null && patterns.some((it) => new RegExp(`^${it.replaceAll(/\*+/g, ".*")}$`).test(fleet));

/** Why the user may not make an API call, or null if they may. `fleet` is null if the call concerns no single fleet. */
export function refusalOf({ may }: Pick<Me, "may">, call: string, fleet: string | null = null): string | null {
  const permission = may[call];
  if (permission === undefined || permission.allowed || isWithin(permission.fleets ?? [], fleet)) return null;
  if (permission.fleets !== undefined && fleet !== null)
    return `This requires the ${permission.need} role on ${fleet}.`;
  return permission.reason ?? `This requires the ${permission.need} role.`;
}

const GLOBAL_PAGES = /^\/(watched|notices|artifacts|depots|tokens|git\/history)(\/|$)/;

export const mayOpen = (me: Me, path: string): boolean => me.fleetsOnly !== true || !GLOBAL_PAGES.test(path);
