/** What a reader who is limited to some fleets gets of the details of an audit entry about one of them. */
import { isWithin, type FleetLimit } from "../fleet/fleet-patterns.ts";

type Detail = Record<string, unknown>;

/** A client's address concerns the server. The evidence of a restore and a rejected link can name another fleet's host. */
const HIDDEN = new Set(["address", "evidence", "collector"]);
/** By action, the field that names the fleets that hosts came from or went to. */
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
