/** What a plan may show to a user with fleet roles, who can send any files and so select any host. */
import type { FleetAgent } from "../fleet/agent.ts";
import { isWithin } from "../fleet/fleet-patterns.ts";
import { fleets as fleetsOf, type Objects } from "../gitops/snapshot.ts";
import type { PlanRisks } from "../api-schemas/plan.ts";
import { definitionOf, indexOf } from "./object-index.ts";

/** The hosts of these fleets, and unassigned hosts that can join no other fleet. */
export const visibleHosts = <T extends FleetAgent>(
  fleets: readonly string[],
  agents: readonly T[],
  planned: ReadonlyMap<string, string | null>,
): T[] =>
  agents.filter(({ uid, credentialFleets }) => {
    const fleet = planned.get(uid) ?? null;
    if (fleet !== null) return isWithin(fleets, fleet);
    return Boolean(credentialFleets?.length) && credentialFleets?.every((it) => isWithin(fleets, it)) === true;
  });

/** Hosts that come from another fleet are only counted. */
export const visibleRisks = (
  fleets: readonly string[],
  { moves, gates }: PlanRisks,
  hosts: ReadonlySet<string>,
): PlanRisks => ({
  moves: moves
    .filter(({ from, to }) => isWithin(fleets, from) || isWithin(fleets, to))
    .map((move) => ({ ...move, examples: move.examples.filter(({ host }) => hosts.has(host)) })),
  gates: gates.filter(({ fromFleet }) => isWithin(fleets, fromFleet)),
});

/** The number of other fleets that are added, removed or defined differently. */
export function countHiddenFleets(fleets: readonly string[], before: Objects, after: Objects): number {
  const definitionsIn = (snapshot: Objects): Map<string, string> => {
    const find = indexOf(snapshot.objects);
    const others = fleetsOf(snapshot).filter(({ name }) => !isWithin(fleets, name));
    return new Map(others.map((fleet) => [fleet.name, definitionOf(find, [fleet])]));
  };
  const [was, is] = [definitionsIn(before), definitionsIn(after)];
  return [...new Set([...was.keys(), ...is.keys()])].filter((name) => was.get(name) !== is.get(name)).length;
}
