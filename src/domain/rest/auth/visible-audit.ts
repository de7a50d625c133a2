/** What a reader who is limited to some fleets gets of the details of an audit entry about one of them. */
import { isWithin, type FleetLimit } from "../../fleet/fleet-patterns.ts";

type Detail = Record<string, unknown>;

/** A client's address concerns the server. The evidence of a restore and a rejected link can name another fleet's host. */
const HIDDEN = new Set(["address", "evidence", "collector"]);
/** Their `from` is the fleet that hosts came from. */
const MOVES = new Set(["freeze.carry", "fleet.gates_weakened"]);

export function visibleDetail(limit: FleetLimit, { action, detail }: { action: string; detail: Detail }): Detail {
  if (limit === null) return detail;
  const isForeign = (key: string, value: unknown): boolean =>
    key === "from" && MOVES.has(action) && !isWithin(limit, String(value));
  return Object.fromEntries(
    Object.entries(detail).filter(([key, value]) => !HIDDEN.has(key) && !isForeign(key, value)),
  );
}
