/** Which of several matching fleets gets a host. */
import type { Fleet } from "../gitops/kinds.ts";
import { compareText } from "../gitops/parse/plain-json.ts";
import { isWithin } from "./fleet-patterns.ts";

export const byPriority = (a: Fleet, b: Fleet): number =>
  b.spec.priority - a.spec.priority || compareText(a.name, b.name);

export const yieldsTo = (fleet: Fleet, other: Fleet): boolean => isWithin(fleet.spec.yieldsTo ?? [], other.name);

/**
 * The team that gets a host if fleets of several teams select it. The team that selected it first wins, unless its
 * fleet yields to a fleet with a higher priority. `matching` is sorted by priority.
 */
export function winningTeam(matching: readonly Fleet[], rankOf: (team: Fleet["team"]) => number): Fleet["team"] {
  const best = Array.from(Map.groupBy(matching, ({ team }) => team).values()).flatMap((own) => own.slice(0, 1));
  if (best.length <= 1) return best[0]?.team;
  return best
    .toSorted((a, b) => rankOf(a.team) - rankOf(b.team) || byPriority(a, b))
    .reduce((holder, next) => (byPriority(next, holder) < 0 && yieldsTo(holder, next) ? next : holder)).team;
}
