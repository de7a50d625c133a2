/** What the overview concludes from its sources: the setup steps and the fleet order. Pure. */
import type { Fleet, Overview } from "../../api/api-types.ts";

export type Setup = { hasHost: boolean; hasFleet: boolean };

/** Null once a fleet has a collector. An outage does not bring the steps back, because offline hosts count. */
export function setupOf({ counts, fleets }: Pick<Overview, "counts" | "fleets">): Setup | null {
  if (counts.collectors > counts.unassigned) return null;
  return { hasHost: counts.collectors + counts.updaters > 0, hasFleet: fleets > 0 };
}

/** Fleets whose name contains `search`, in the order of their problems. Those that are in sync come last. */
export function rankFleets(
  fleets: readonly Fleet[],
  search: string,
  problems: readonly { fleets: string[] }[],
): Fleet[] {
  const listed = [...new Set(problems.flatMap((it) => it.fleets))];
  const rankOf = ({ name, status }: Fleet): number =>
    listed.includes(name)
      ? listed.indexOf(name)
      : listed.length + Number(status?.state === "ok" || status?.state === "none");
  return fleets
    .filter(({ name }) => name.includes(search.trim().toLowerCase()))
    .toSorted((a, b) => rankOf(a) - rankOf(b));
}
