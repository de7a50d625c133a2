/** Filters the details of an audit entry for a reader whose role is limited to some fleets. */
import { isWithin, type FleetLimit } from "../fleet/fleet-patterns.ts";

type Detail = Record<string, unknown>;

/**
 * A client's address is server-level data. A restore's `evidence` and a rejected link's `collector` can name a host of
 * another fleet.
 */
const HIDDEN = new Set(["address", "evidence", "collector"]);
/** For each action, the detail field that names the fleets that hosts moved from or to. */
const FLEET_FIELDS: Readonly<Record<string, string>> = {
  "freeze.carry": "from",
  "fleet.gates_weakened": "from",
  "fleet.version.drop": "movedTo",
};

export function visibleDetail(limit: FleetLimit, { action, detail }: { action: string; detail: Detail }): Detail {
  if (limit === null) return detail;
  const isForeign = (key: string, value: unknown): boolean =>
    key === FLEET_FIELDS[action] && [value].flat().some((fleet) => !isWithin(limit, String(fleet)));
  return Object.fromEntries(
    Object.entries(detail).filter(([key, value]) => !HIDDEN.has(key) && !isForeign(key, value)),
  );
}
