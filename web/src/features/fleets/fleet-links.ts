/** URLs that the fleet pages link to. */

export const fleetPath = (name: string): string => `/fleets/${encodeURIComponent(name)}`;

export const agentsLink = (filter: Record<string, string>): string => `/agents?${new URLSearchParams(filter)}`;

/** Links to the host list, filtered to a fleet's collectors so that it matches the fleet's counts. */
export const collectorsLink = (fleet: string, filter: Record<string, string> = {}): string =>
  agentsLink({ kind: "collector", fleet, ...filter });

/** The host list cannot filter for collectors that report no version. */
export const versionLink = (fleet: string, version: string): string | undefined =>
  version === "unknown" ? undefined : collectorsLink(fleet, { version });
