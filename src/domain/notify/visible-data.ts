/** Removes details about other fleets from a notification's data, for a user who may see only some fleets. */
import { isWithin, type FleetLimit } from "../fleet/fleet-patterns.ts";
import type { NotificationData } from "./kinds.ts";

type Data = Record<string, unknown>;

export function visibleData(limit: FleetLimit, { kind, data }: { kind: string; data: Data }): Data {
  if (limit === null) return data;
  switch (kind) {
    // The first error can be in another team's file, and the evidence can name another team's host.
    case "invalid_revision":
      return { commit: data["commit"], errors: data["errors"], first: null };
    case "restore_detected":
      return { fleet: data["fleet"], evidence: "the details require a global role" };
    case "gates_weakened":
      return ownGates(limit, data as NotificationData["gates_weakened"]);
    default:
      return data;
  }
}

function ownGates(limit: FleetLimit, { commit, author, gates: all, fleets }: NotificationData["gates_weakened"]): Data {
  const gates = all.filter(({ fleet }) => isWithin(limit, fleet));
  if (fleets === undefined) return { commit, author, count: gates.length, gates };
  const own = Object.entries(fleets).filter(([fleet]) => isWithin(limit, fleet));
  const count = own.reduce((sum, [, each]) => sum + each, 0);
  return { commit, author, count, gates, fleets: Object.fromEntries(own) };
}
